/**
 * Checks that a healthy majority serves (SIM11). Beside its workload, every client writes twice a second and
 * keeps one watch open. Neither may stand still while no fault touches that client and a majority of the
 * voters, whatever happens to the other nodes.
 */
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import * as Collection from "@distri/database/collection/Collection"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Sim from "../../src/Sim.ts"
import { isExpected } from "./outcomes.ts"

/** Covers the slowest recovery: a connection that died in silence is closed after 11 s, and dialled again. */
export const progressWithinMs = 15_000
/** Two recoveries add up if the node to which a client has just turned fails too. */
export const amidFailuresWithinMs = 2 * progressWithinMs

class Beats extends Collection.make("beats", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int })
}) {}

/** When a client last had a write acknowledged, and last got a change from its watch. */
interface Progress {
  writeMs: number
  watchMs: number
  /** The nodes that it reached without a fault at the last check, and when it last lost one. */
  reached: ReadonlyArray<string>
  lostMs: number
  /** When each running node was found to have started, or was last found without a vote during a stall. */
  upMs: ReadonlyMap<string, number>
  /** During a stall, how many voters each node counts, and when that number last fell. */
  readonly counts: Map<string, { readonly voters: number; readonly sinceMs: number }>
}

export const withLiveness = <Input, Output, Extra>(
  options: Sim.Options<Input, Output, Extra>
): Sim.Options<Input, Output, Extra> => {
  const progress = new Map<string, Progress>()
  return {
    ...options,
    client: (client) =>
      Effect.suspend(() => {
        const own: Progress = {
          writeMs: 0,
          watchMs: 0,
          reached: [],
          lostMs: 0,
          upMs: new Map(),
          counts: new Map()
        }
        progress.set(client.name, own)
        const probing = Effect.provide(
          probe(client.name, own),
          Client.layer({ seeds: client.nodes })
        )
        return Effect.raceFirst(options.client(client), probing)
      }),
    check: [...(options.check ?? []), Sim.invariant("Live", (world) => findStall(world, progress))]
  }
}

const probe = Effect.fnUntraced(function* (name: string, progress: Progress) {
  const beats = (yield* Client).collection(Beats)
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const again = Schedule.spaced("500 millis")
  yield* Effect.retry(beats.create, { while: isExpected, schedule: again })
  const write = beats.update(name, { inc: { count: 1 } }, { upsert: true, timeout: "3 seconds" })
  const writing = write.pipe(
    Effect.andThen(Effect.sync(() => (progress.writeMs = nowMs()))),
    Effect.catchIf(isExpected, () => Effect.void),
    Effect.repeat(again)
  )
  // A watch that fails has told its caller, who starts another. Only silence goes unnoticed.
  const watching = beats.watch().pipe(
    Stream.runForEach((event) =>
      Effect.sync(() => event.kind !== "ready" && (progress.watchMs = nowMs()))
    ),
    Effect.ignore,
    Effect.repeat(again)
  )
  yield* Effect.raceFirst(writing, watching)
})

const findStall = (
  world: Sim.World<unknown, unknown>,
  progress: ReadonlyMap<string, Progress>
): string | undefined => {
  const running = Array.from(world.running().keys())
  let allStats: Map<string, ReturnType<typeof statsOf>> | undefined
  const readStats = () =>
    (allStats ??= new Map(running.map((node) => [node, statsOf(world, node)])))
  for (const [client, own] of progress) {
    const reached = running.filter((node) => world.healthyForMs([client, node]) > 0)
    if (own.reached.some((node) => !reached.includes(node))) own.lostMs = world.nowMs
    own.reached = reached
    const { lostMs, watchMs, writeMs } = own
    // Reading the stats at every check would be slow.
    const isStalling = world.nowMs - Math.min(writeMs, watchMs) > progressWithinMs / 3
    const stats = isStalling ? readStats() : new Map()
    const upMs = (node: string) =>
      isStalling && !votes(stats.get(node)!) ? undefined : own.upMs.get(node)
    if (!isStalling) own.counts.clear()
    for (const [node, { voters }] of stats) {
      const { sinceMs = 0, voters: before = 0 } = own.counts.get(node) ?? {}
      const hasShrunk = voters.length < before
      own.counts.set(node, { voters: voters.length, sinceMs: hasShrunk ? world.nowMs : sinceMs })
    }
    own.upMs = new Map(running.map((node) => [node, upMs(node) ?? world.nowMs]))
    const limitMs =
      world.nowMs - lostMs > progressWithinMs ? progressWithinMs : amidFailuresWithinMs
    const isLate = (atMs: number) => world.nowMs - atMs > limitMs
    if (!isLate(writeMs) && !isLate(watchMs)) continue
    const majority = healthyMajority(world, client, limitMs, own.upMs)
    if (majority === undefined) continue
    // Two of four voters are no majority. They become one when the others remove a third.
    if (majority.some((node) => !isLate(own.counts.get(node)?.sinceMs ?? 0))) continue
    const what = isLate(writeMs)
      ? `no write of ${client} succeeded`
      : `the watch of ${client} stood still`
    return `${what} for ${limitMs / 1000} s, although no fault touched it or the voters ${majority.join(", ")}`
  }
  return undefined
}

const statsOf = (world: Sim.World<unknown, unknown>, node: string) =>
  Effect.runSync(Context.get(world.running().get(node)!, CloudNode).stats)

const votes = ({ role }: ReturnType<typeof statsOf>) => role === "leader" || role === "voter"

/** A majority of the voters that, together with `client`, was free of faults for `forMs`. */
const healthyMajority = (
  world: Sim.World<unknown, unknown>,
  client: string,
  forMs: number,
  upMs: Progress["upMs"]
) => {
  const isHealthy = (nodes: ReadonlyArray<string>) => world.healthyForMs([client, ...nodes]) > forMs
  // A node that has lost its state is no voter, although the others may still list its name.
  const voters = Array.from(world.running().keys())
    .filter((name) => isHealthy([name]))
    .map((name) => statsOf(world, name))
    .filter(votes)
    // Without a disk, a node starts without a vote, and only a leader can give it one.
    .filter(
      ({ durability, node }) => durability !== "memory" || world.nowMs - upMs.get(node)! > forMs
    )
  const groups = voters.reduce<ReadonlyArray<typeof voters>>(
    (found, voter) => [...found, ...found.map((group) => [...group, voter])],
    [[]]
  )
  // During a change of the members, the group must be a majority in the view of each of its nodes.
  const isMajority = (group: typeof voters) =>
    group.length > 0 &&
    group.every(
      (one) => 2 * group.filter(({ node }) => one.voters.includes(node)).length > one.voters.length
    )
  return groups
    .filter(isMajority)
    .map((group) => group.map(({ node }): string => node))
    .find(isHealthy)
}
