/**
 * Collects the statistics of a cloud's nodes.
 */
import { type Address, Client, Stats } from "distri"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"

export type Reports = ReadonlyMap<string, Stats.Stats>

/**
 * Returns the stats of all nodes that respond. Uses a separate client, so that the load does not delay it.
 */
export const reports = (seeds: ReadonlyArray<Address.Address>) =>
  Effect.gen(function* () {
    const client = yield* Client
    const all = yield* client.collectStats
    const answered = new Map<string, Stats.Stats>()
    for (const [address, stats] of all) {
      if (Result.isSuccess(stats)) answered.set(address, stats.success)
    }
    return answered as Reports
  }).pipe(Effect.provide(Client.layer({ seeds })))

/** Each node's completed tasks, and the mean time its handlers took. */
export interface Work {
  readonly shares: ReadonlyMap<string, number>
  readonly completionMs: number
}

/** The work done between two reports. The counters of a node that has died are lost. */
export const workSince = (before: Reports, after: Reports): Work => {
  const shares = new Map<string, number>()
  let completed = 0
  let taskTimeMs = 0
  for (const [address, stats] of after) {
    const old = before.get(address)
    const share = stats.completed - (old?.completed ?? 0)
    shares.set(address, share)
    completed += share
    taskTimeMs += stats.taskTimeMs - (old?.taskTimeMs ?? 0)
  }
  return { shares, completionMs: completed === 0 ? 0 : taskTimeMs / completed }
}

export const render = (all: Reports): string => [...all.values()].map(Stats.render).join("\n\n")
