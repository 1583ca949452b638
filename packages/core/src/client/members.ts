/** Assembles a client. The members that few pages use are an argument, so that a page need not load them. */
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { Halt } from "@distri/rpc/base/Halt"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Placement } from "@distri/rpc/nodes/Placement"
import { warnOfClientLayers } from "@distri/rpc/service/rpcFeatures"
import * as Tracing from "@distri/rpc/wire/Tracing"
import * as Address from "@distri/rpc/transport/Address"
import { type Transport, transportOf } from "@distri/rpc/transport/Transport"
import { makeRunCall, type RunCall, withDurations } from "@distri/rpc/calls/call"
import { keepWarm } from "@distri/rpc/calls/keepWarm"
import type {
  ClientOptions,
  FullClient,
  LiveQueries,
  MakeOthers
} from "./protocol/ClientMembers.ts"
import * as ByType from "./byType.ts"
import { checkLayerOptions } from "./clientOptions.ts"
import * as Live from "./live/live.ts"
import { makeRunAsNode } from "./nodeLink.ts"

export type Options = ClientOptions
export type LightMembers = Pick<
  FullClient,
  "call" | "stream" | "upload" | "nodes" | keyof LiveQueries
>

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
