/** Assembles a client. The members for the database are an argument, so that a page need not load them. */
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { StatsService } from "../../cloud/PublicServices.ts"
import type { Stats } from "../../cloud/Stats.ts"
import { Halt } from "../../Halt.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable } from "../../nodes/NodeTable.ts"
import { Placement } from "../../nodes/Placement.ts"
import { checkKey } from "../../Options.ts"
import { warnOfClientLayers } from "../../rpc/internal/rpcFeatures.ts"
import * as Tracing from "../../rpc/Tracing.ts"
import * as Address from "../../transport/Address.ts"
import { type Transport, transportOf } from "../../transport/Transport.ts"
import type { CallError } from "../CallError.ts"
import type { Client, FullClient } from "../Client.ts"
import * as ByName from "./byName.ts"
import * as ByType from "./byType.ts"
import { makeRunCall, type RunCall, withDurations } from "./call.ts"
import { checkLayerOptions } from "./clientOptions.ts"
import { keepWarm } from "./keepWarm.ts"
import * as Live from "./live.ts"
import { makeRunAsNode } from "./nodeLink.ts"
import type { Call, CallDetailed } from "./remoteDocuments.ts"

export type Options = Parameters<typeof Client.layer>[0]
export type DatabaseMembers = Pick<FullClient, "documents" | "transaction" | "collection">
export type CallMembers = Omit<FullClient, keyof DatabaseMembers>

export type MakeDatabase<A> = (
  call: Call,
  callDetailed: CallDetailed
) => Effect.Effect<A, never, ConnectionPool | NodeTable | SecureRandom.SecureRandom | Scope.Scope>

export const layer = <I, A>(
  provide: <R>(
    client: Effect.Effect<CallMembers & A, never, R>
  ) => Layer.Layer<I, never, Exclude<R, Scope.Scope>>,
  options: Options,
  makeDatabase: MakeDatabase<A>
): Layer.Layer<I, Address.InvalidAddress, Transport | SecureRandom.SecureRandom> => {
  // A JavaScript caller may omit `options`. `Address.seeds` then reports the missing seeds.
  const { cluster, placement = Placement.layer, seeds, timeCalls = false, warm = 2 } = options ?? {}
  const hello = cluster === undefined ? {} : { cluster }
  const poolLayer = Layer.unwrap(
    Effect.gen(function* () {
      checkKey("Client.layer", options, yield* transportOf("a Client"))
      checkLayerOptions(options)
      yield* warnOfClientLayers(yield* Effect.context<never>())
      return ConnectionPool.layer({
        seeds: yield* Effect.fromResult(Address.seeds(seeds)),
        hello
      })
    })
  )
  const makeClient = Effect.gen(function* () {
    const runUntimedCall = yield* makeRunCall
    const runCall = timeCalls ? withDurations(runUntimedCall, yield* NodeTable) : runUntimedCall
    return yield* make(warm, runCall, yield* makeRunAsNode(runCall), makeDatabase)
  })
  // `Layer.fresh`, so that two clients in one program do not share connections or node tables.
  return provide(makeClient).pipe(
    Layer.provide([poolLayer, placement]),
    Layer.provide(NodeTable.layer),
    Layer.provide(Halt.layer),
    Tracing.detach,
    Layer.fresh
  )
}

export const make = Effect.fnUntraced(function* <A>(
  warmConnections: number,
  runCall: RunCall,
  runAsNode: RunCall,
  makeDatabase: MakeDatabase<A>
) {
  const pool = yield* ConnectionPool
  const table = yield* NodeTable

  const nodeRegistered = Latch.makeUnsafe(false)
  if (warmConnections > 0) yield* keepWarm(pool, table, warmConnections, nodeRegistered)

  const { callDetailed, call, stream, upload } = ByType.make(
    runCall,
    runAsNode,
    yield* Effect.context<never>()
  )
  const statsOf = (address: Address.Address) =>
    Effect.result(call(StatsService, undefined, { node: address, timeout: "5 seconds" }))

  const database = yield* makeDatabase(call, callDetailed)

  // Slow subscribers get the latest value only.
  const nodes = Stream.buffer(SubscriptionRef.changes(table.nodes), {
    capacity: 1,
    strategy: "sliding"
  })

  const members: CallMembers = {
    call,
    stream,
    upload,
    ...(yield* Live.make({ stream, nodes })),
    ...ByName.make(runCall),
    collectStats: Effect.flatMap(pool.addresses, (addresses) =>
      Effect.forEach(
        addresses,
        (address) => Effect.map(statsOf(address), (stats) => ({ address, stats })),
        { concurrency: "unbounded" }
      )
    ).pipe(Effect.map((results) => deduplicateByNode(results, pool.nodeAt))),
    registerNode: (address) =>
      Address.checked(address).pipe(
        Effect.flatMap(pool.register),
        Effect.andThen(nodeRegistered.open)
      ),
    nodes
  }
  return { ...members, ...database }
})

interface StatsResult {
  readonly address: string
  readonly stats: Result.Result<Stats, CallError>
}

/**
 * Keeps one result per node, since a node may be known under several addresses, some of them outdated.
 * Prefers a success, and among successes the address that the node advertises.
 */
const deduplicateByNode = (
  results: ReadonlyArray<StatsResult>,
  nodeAt: ConnectionPool["Service"]["nodeAt"]
): ReadonlyMap<string, StatsResult["stats"]> => {
  const rank = ({ address, stats }: StatsResult) =>
    Result.isFailure(stats) ? 0 : stats.success.address === address ? 2 : 1
  const best = new Map<string, StatsResult>()
  for (const result of results) {
    const { address, stats } = result
    const node = Result.isSuccess(stats) ? stats.success.node : (nodeAt(address) ?? address)
    const other = best.get(node)
    if (other === undefined || rank(result) > rank(other)) best.set(node, result)
  }
  return new Map(Array.from(best.values(), ({ address, stats }) => [address, stats]))
}
