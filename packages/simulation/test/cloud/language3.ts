/**
 * Adds what needs language 3 of the log to a simulated cloud (SIM12): two clients call mutations
 * (`mutations.ts`), and the first also builds indexes (`builds.ts`).
 *
 * Each state that a leader adopts is compared with the one that a follower computes from the same entry (FN61).
 *
 * They begin at a time that the seed draws.
 */
import { Client } from "@distri/core/Client"
import { Database } from "@distri/database/node/Database"
import type { Disk } from "@distri/log/storage/Disk"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as EffectRandom from "effect/Random"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { differenceOf, OnAdopted } from "../../../harness/adoption.ts"
import { faultsOf } from "../../src/program/Options.ts"
import * as Sim from "../../src/Sim.ts"
import { Random } from "../../src/random/Random.ts"
import * as Builds from "./builds.ts"
import { type CloudRun, foundedMs, nodeOf } from "./cloud.ts"
import * as Mutations from "./mutations.ts"

type Options<Input, Output> = Sim.Options<Input, Output, Disk>

const callers = 2
const buildEveryMs = 5_000

const drawPlan = ({ seconds, seed }: CloudRun) => {
  const random = new Random(seed, "language 3")
  const fromMs = random.pick([0, random.between(0, 500 * seconds)])
  const firstBuildMs = Math.max(fromMs, foundedMs) + random.between(0, 2_000)
  /** Builds begin only at these times, while there are faults. */
  const buildsMs = Array.from(
    { length: Math.ceil((1_000 * seconds - firstBuildMs) / buildEveryMs) },
    (_, at) => firstBuildMs + at * buildEveryMs
  )
  return { fromMs, buildsMs, isBusy: random.chance(0.25) }
}

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)
const sleepUntil = (atMs: number) =>
  Effect.flatMap(nowMs, (ms) => Effect.sleep(Math.max(0, atMs - ms)))

export const withLanguage3 = <Input, Output>(
  options: Options<Input, Output>,
  run: CloudRun,
  overrides?: Partial<ReturnType<typeof drawPlan>>
): Options<Input, Output> => {
  const { buildsMs, fromMs, isBusy } = { ...drawPlan(run), ...overrides }
  const results = new Map<string, Mutations.Results>()
  const differences: Array<string> = []
  const comparing = Layer.succeed(OnAdopted, (...adoption) => {
    const difference = differenceOf(...adoption)
    if (difference !== undefined) differences.push(difference)
  })
  const node = nodeOf(run, RpcGroup.make(Mutations.Count, Mutations.Peek))

  const building = Effect.gen(function* () {
    const round = yield* Builds.makeRound()
    for (const atMs of buildsMs) if (atMs > (yield* nowMs)) yield* round(sleepUntil(atMs))
  })
  const program = ({ name, nodes, number, untilEnd }: Sim.Client<Input, Output>) => {
    results.set(name, { answers: [], peeks: [] })
    const rest = Effect.flatMap(EffectRandom.nextIntBetween(0, isBusy ? 400 : 4_000), Effect.sleep)
    const mutating = untilEnd(
      Effect.andThen(Mutations.makeBurst(name, nodes, results.get(name)!), rest)
    )
    return Effect.all([mutating, number === 0 ? building : Effect.void], { concurrency: 2 }).pipe(
      Effect.provide(Client.layer({ seeds: nodes })),
      Effect.delay(fromMs)
    )
  }

  const findMiscount = (world: Sim.World<Input, Output>) =>
    findInNodes(world, (state) =>
      Mutations.findMiscount(
        state,
        [...results.values()].flatMap(({ answers }) => answers)
      )
    )
  return {
    ...options,
    node: (one) => Layer.provide(node(one), [Mutations.handlers, comparing]),
    client: (client) =>
      client.number < callers
        ? Effect.all([options.client(client), program(client)], { concurrency: 2 })
        : options.client(client),
    check: [
      ...(options.check ?? []),
      Sim.invariant("AdoptedState", () => differences.splice(0)[0]),
      Sim.invariant(
        "ReadCommitted",
        () => Mutations.findUncommittedRead([...results.values()]),
        "end"
      ),
      Sim.invariant("Once", findMiscount, "end"),
      Sim.invariant("IndexEqualsScan", (world) => findInNodes(world, findWrongIndex))
    ]
  }
}

const findInNodes = <Input, Output>(
  world: Sim.World<Input, Output>,
  find: (state: State, node: object) => string | undefined
) => {
  for (const [name, services] of world.running()) {
    const problem = find(Context.get(services, Database).host!.current(), services)
    if (problem !== undefined) return `${name}: ${problem}`
  }
  return undefined
}

/** The indexes that each life of a node had at its last check. A node is checked once for each build. */
const checked = new WeakMap<object, string>()

const findWrongIndex = ({ collections }: State, node: object) => {
  const items = Tree.get(collections, Builds.Items.collection)
  const names = items?.indexes.map(({ name }) => name).join()
  if (items === undefined || checked.get(node) === names) return undefined
  checked.set(node, names!)
  return items.indexes.map((index) => Builds.findWrongEntry(items, index)).find(Boolean)
}

/** A build is over in a moment, so drawn faults would seldom meet one. Moves the next fault to each. */
export const withFaultsInBuilds = <Input, Output>(
  options: Options<Input, Output>,
  run: CloudRun
): Options<Input, Output> => {
  // In a list that was saved from such a run, they have been moved already.
  if (Array.isArray(run.faults)) return options
  const random = new Random(run.seed, "faults in builds")
  const faults = faultsOf(options as never)
  const moved = new Map(
    drawPlan(run).buildsMs.map((atMs) => [
      faults.find(({ at }) => at > atMs && at < Math.min(atMs + buildEveryMs, 1_000 * run.seconds))
        ?.at,
      Math.ceil(atMs + random.between(0, random.pick([20, 200])))
    ])
  )
  return {
    ...options,
    faults: faults.map((fault) => ({
      ...fault,
      at: Math.min(fault.at, moved.get(fault.at) ?? Infinity)
    }))
  }
}
