/** Three nodes with disks import the unfinished runs at the same time, and lose power while they do. */
import { Client, CloudNode } from "@distri/core"
import { Random, Sim } from "@distri/simulation"
import { Cause, Clock, Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { ClusterDistri } from "../../src/index.ts"
import { eventually } from "../cloud.ts"
import { Notes } from "../runners.ts"
import { drawStop, leaseMs, nodes } from "../simulation/plan.ts"
import { finishAll, unfinished } from "./outcome.ts"
import { makeProgram } from "./program.ts"
import { documentsIn, leftovers, load } from "./stored.ts"

/** The workflows start after the last crash, which could otherwise make a step run twice. */
const [importAtMs, workAtMs] = [20_000, 26_000]

const elapsedMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)
const sleepUntil = (atMs: number) =>
  Effect.flatMap(elapsedMs, (ms) => Effect.sleep(Math.max(0, atMs - ms)))

/** Without faults, runs are converted from 150 to 250 ms after the start. The second crashes hit the recovery. */
const drawCrashes = (random: Random) =>
  [() => random.integer(160, 240), () => random.integer(2050, 2600)].flatMap((drawMs) =>
    random
      .sample(nodes, random.integer(1, nodes.length))
      .map((node) => drawStop(random, node, importAtMs + drawMs(), 1))
  )

/** `partialImports` counts the crashes of a node on which only some of the runs were converted. */
export const run = Effect.fnUntraced(function* (seed: number) {
  const program = makeProgram()
  const problems: Array<string> = []
  let [isLoaded, isDone, partialImports] = [false, false, 0]

  const isPartial = new Map<string, boolean>()
  const watch = (name: string) =>
    Effect.zipWith(leftovers, documentsIn("runs"), (left, runs) =>
      isPartial.set(name, left > 0 && runs > 0)
    ).pipe(Effect.delay(10), Effect.forever)

  const work = Effect.fnUntraced(function* (name: string) {
    const isFirst = name === nodes[0]
    if (isPartial.get(name) === true) partialImports++
    isPartial.delete(name)
    if (isFirst && !isLoaded) {
      yield* Effect.forEach(unfinished, load)
      isLoaded = true
    }
    yield* sleepUntil(importAtMs)
    const sharding = { shardsPerGroup: 3 }
    const runner = yield* Effect.raceFirst(
      Layer.build(ClusterDistri.layer({ lease: leaseMs, sharding })),
      watch(name)
    )
    isPartial.delete(name)
    yield* sleepUntil(workAtMs)
    yield* Effect.provideContext(Layer.build(program.layer), runner)
    if (!isFirst) return
    const operator = Client.layer({ seeds: [(yield* CloudNode).address], operator: true })
    const finish = Effect.provide(finishAll(program.starts), operator)
    yield* Effect.timeout(Effect.provideContext(finish, runner), "1 minute")
    isDone = true
  })

  const report = yield* Sim.run({
    seed,
    nodes: nodes.length,
    clients: 1,
    duration: "3 minutes",
    livenessPhase: 1,
    hardware: Sim.disksThatSyncWithin(10),
    network: { delayMaxMs: 10, resendMs: 200 },
    faults: drawCrashes(new Random(seed, "import")),
    node: ({ address, name, others }) =>
      work(name).pipe(
        Effect.catchCause((cause) => Effect.sync(() => problems.push(Cause.pretty(cause)))),
        Effect.forkScoped,
        Layer.effectDiscard,
        Layer.provideMerge(
          CloudNode.layer(RpcGroup.make(), {
            listen: address,
            seeds: others,
            data: "/data",
            collections: [Notes]
          })
        )
      ),
    client: () => eventually(Effect.void, () => isDone || problems.length > 0),
    check: [Sim.invariant("WF45", () => problems[0])]
  })
  return { report, isDone, partialImports }
})
