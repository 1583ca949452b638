/** The members that a `Client` has beyond those of a `LightClient`, except for the database. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { StatsService } from "@distri/features/monitoring/StatsService"
import type { Stats } from "@distri/features/monitoring/Stats"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import * as Address from "@distri/rpc/transport/Address"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { DatabaseMembers, FullClient, Internals } from "./protocol/ClientMembers.ts"
import * as ByName from "./byName.ts"
import type { LightMembers } from "./members.ts"

export type OtherMembers = Omit<FullClient, keyof LightMembers | keyof DatabaseMembers>

export const makeOthers = Effect.fnUntraced(function* ({
  call,
  nodeRegistered,
  runCall
}: Internals) {
  const pool = yield* ConnectionPool
  const statsOf = (address: Address.Address) =>
    Effect.map(
      Effect.result(call(StatsService, undefined, { node: address, timeout: "5 seconds" })),
      (stats): StatsResult => [address, stats]
    )

  const members: OtherMembers = {
    ...ByName.make(runCall),
    collectStats: Effect.gen(function* () {
      const known = yield* pool.addresses
      const first = yield* Effect.forEach(known, statsOf, { concurrency: "unbounded" })
      // A new client knows only its seeds. They report the other nodes before their first reply.
      const discovered = [...(yield* pool.addresses)].filter((address) => !known.has(address))
      const others = yield* Effect.forEach(discovered, statsOf, { concurrency: "unbounded" })
      return deduplicateByNode([...first, ...others], pool.nodeAt)
    }),
    registerNode: (address) =>
      Address.checked(address).pipe(
        Effect.flatMap(pool.register),
        Effect.andThen(nodeRegistered.open)
      )
  }
  return members
})

type StatsResult = readonly [address: string, stats: Result.Result<Stats, CallError>]

/**
 * Keeps one result per node, since a node may be known under several addresses, some of them outdated.
 * Prefers a success, and among successes the address that the node advertises.
 */
const deduplicateByNode = (
  results: ReadonlyArray<StatsResult>,
  nodeAt: ConnectionPool["Service"]["nodeAt"]
): ReadonlyMap<string, Result.Result<Stats, CallError>> => {
  const rank = ([address, stats]: StatsResult) =>
    Result.isFailure(stats) ? 0 : stats.success.address === address ? 2 : 1
  const best = new Map<string, StatsResult>()
  for (const result of results) {
    const [address, stats] = result
    const node = Result.isSuccess(stats) ? stats.success.node : (nodeAt(address) ?? address)
    const other = best.get(node)
    if (other === undefined || rank(result) > rank(other)) best.set(node, result)
  }
  return new Map(best.values())
}
