/** Assembles a client. The members that few pages use are an argument, so that a page need not load them. */
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { Halt } from "../../Halt.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable } from "../../nodes/NodeTable.ts"
import { Placement } from "../../nodes/Placement.ts"
import { warnOfClientLayers } from "../../rpc/internal/rpcFeatures.ts"
import * as Tracing from "../../rpc/Tracing.ts"
import * as Address from "../../transport/Address.ts"
import { type Transport, transportOf } from "../../transport/Transport.ts"
import type { Client, FullClient, LiveQueries } from "../Client.ts"
import * as ByType from "./byType.ts"
import { makeRunCall, type RunCall, withDurations } from "./call.ts"
import { checkLayerOptions } from "./clientOptions.ts"
import { keepWarm } from "./keepWarm.ts"
import * as Live from "./live.ts"
import { makeRunAsNode } from "./nodeLink.ts"
import type { Call, CallDetailed } from "./remoteDocuments.ts"

export type Options = Parameters<typeof Client.layer>[0]
export type LightMembers = Pick<
  FullClient,
  "call" | "stream" | "upload" | "nodes" | keyof LiveQueries
>

export type DatabaseMembers = Pick<FullClient, "documents" | "transaction" | "collection">

/** What the other members are made of. */
export interface Internals {
  readonly runCall: RunCall
  readonly call: Call
  readonly callDetailed: CallDetailed
  /** Opened when the program adds an address. */
  readonly nodeRegistered: Latch.Latch
}

export type MakeOthers<A> = (
  internals: Internals
) => Effect.Effect<A, never, ConnectionPool | NodeTable | SecureRandom.SecureRandom | Scope.Scope>

export const layer = <I, A>(
  provide: <R>(
    client: Effect.Effect<LightMembers & A, never, R>
  ) => Layer.Layer<I, never, Exclude<R, Scope.Scope>>,
  options: Options,
  makeOthers: MakeOthers<A>
): Layer.Layer<I, Address.InvalidAddress, Transport | SecureRandom.SecureRandom> => {
  // A JavaScript caller may omit `options`. `Address.seeds` then reports the missing seeds.
  const { cluster, placement = Placement.layer, seeds, timeCalls = false, warm = 2 } = options ?? {}
  const hello = {
    ...(cluster !== undefined && { cluster }),
    ...(options?.name !== undefined && { client: options.name }),
    ...(options?.operator === true && { operator: true })
  }
  const poolLayer = Layer.unwrap(
    Effect.gen(function* () {
      yield* transportOf("a Client")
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
    return yield* make(warm, runCall, yield* makeRunAsNode(runCall), makeOthers)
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
  makeOthers: MakeOthers<A>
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
  // Slow subscribers get the latest value only.
  const nodes = Stream.buffer(SubscriptionRef.changes(table.nodes), {
    capacity: 1,
    strategy: "sliding"
  })

  const members: LightMembers = {
    call,
    stream,
    upload,
    ...(yield* Live.make({ stream, nodes })),
    nodes
  }
  return { ...members, ...(yield* makeOthers({ call, callDetailed, nodeRegistered, runCall })) }
})
