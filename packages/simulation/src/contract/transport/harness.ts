/** Fixtures shared by the transport contract tests. */
import * as Address from "@distri/rpc/transport/Address"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import type * as Scope from "effect/Scope"
import * as assert from "./assert.ts"

export interface RawPeer {
  readonly write: (bytes: Uint8Array) => Effect.Effect<void>
  readonly end: Effect.Effect<void>
  /** A reset, as when the process was killed. */
  readonly cut: Effect.Effect<void>
  /** All bytes received until the other side closes or resets the connection. */
  readonly rest: Effect.Effect<Uint8Array>
}

/** Opens sockets without framing to the listeners of the transport under test, to send invalid bytes. */
export class RawNetwork extends Context.Service<
  RawNetwork,
  { readonly connect: (address: Address.Address) => Effect.Effect<RawPeer, never, Scope.Scope> }
>()("@distri/simulation/contract/RawNetwork") {}

export const anyPort = Address.Address.make("127.0.0.1:0")

export type Test = (
  title: string,
  body: Effect.Effect<void, unknown, Transport | RawNetwork | Scope.Scope>,
  limits?: Layer.Layer<never>
) => void

/** `length` bytes that differ from their neighbours and from those of another length. */
export const pattern = (length: number): Uint8Array => {
  const bytes = new Uint8Array(length)
  for (let index = 0; index < length; index++) bytes[index] = index * 31 + length
  return bytes
}

export const bulk = pattern(256 * 1024)

export const assertSameFrames = (
  actual: ReadonlyArray<Uint8Array>,
  expected: ReadonlyArray<Uint8Array>
) => {
  assert.sameItems(
    actual.map((frame) => frame.length),
    expected.map((frame) => frame.length)
  )
  for (const [index, frame] of actual.entries()) {
    const other = expected[index]!
    // A plain loop, because frames have megabytes.
    let same = 0
    while (same < frame.length && frame[same] === other[same]) same++
    assert.ok(same === frame.length, `frame ${index} differs`)
  }
}

export const start = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.forkScoped(effect, { startImmediately: true })

export const turns = (count: number) => Effect.repeat(Effect.yieldNow, { times: count })

export const echo = (connection: Connection) =>
  Effect.gen(function* () {
    while (true) {
      for (const frame of yield* connection.receive) yield* connection.send(frame)
    }
  })

export const receiveCount = Effect.fnUntraced(function* (connection: Connection, count: number) {
  const received: Array<Uint8Array> = []
  while (received.length < count) received.push(...(yield* connection.receive))
  return received
})

export const listen = Effect.fnUntraced(function* <E, R>(
  handler: (connection: Connection) => Effect.Effect<void, E, R>
) {
  const transport = yield* Transport
  const listener = yield* transport.listen(anyPort)
  yield* start(listener.run(handler))
  return listener
})

export const dial = ({ address }: { readonly address: Address.Address }) =>
  Effect.flatMap(Transport, (transport) => transport.dial(address))

export const dialTo = <E>(handler: (connection: Connection) => Effect.Effect<void, E>) =>
  Effect.flatMap(listen(handler), dial)

/** A listener whose connections are held open and handed to the test. */
export const listenQueue = Effect.gen(function* () {
  const connections = yield* Queue.unbounded<Connection>()
  const listener = yield* listen((connection) =>
    Effect.andThen(Queue.offer(connections, connection), Effect.never)
  )
  return { address: listener.address, connections }
})

export const pair = Effect.gen(function* () {
  const listener = yield* listenQueue
  return yield* joined(listener)
})

/** A dialed connection and its other end. They close together, since each close waits for the other. */
export const joined = Effect.fnUntraced(function* (listener: {
  readonly address: Address.Address
  readonly connections: Queue.Queue<Connection>
}) {
  const client = yield* dial(listener)
  const server = yield* Queue.take(listener.connections)
  yield* Effect.addFinalizer(() =>
    Effect.all([client.close, server.close], { concurrency: "unbounded" })
  )
  return [client, server] as const
})

export const rawTo = Effect.gen(function* () {
  const raw = yield* RawNetwork
  const listener = yield* listenQueue
  const peer = yield* raw.connect(listener.address)
  return [peer, yield* Queue.take(listener.connections)] as const
})
