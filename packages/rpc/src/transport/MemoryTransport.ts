/**
 * A transport inside one process, for tests and for a cloud in one program.
 *
 * It uses the same framing and limits as TCP, on in-memory sockets. Each `MemoryNetwork` is isolated: its
 * addresses are reachable only through its own transports.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Queue from "effect/Queue"
import * as Socket from "effect/socket/Socket"
import * as Acceptor from "./Acceptor.ts"
import * as Address from "./Address.ts"
import * as ByteSocket from "./ByteSocket.ts"
import * as FramedSocket from "./FramedSocket.ts"
import * as MemorySocket from "./MemorySocket.ts"
import { local, type Proof } from "./Proof.ts"
import { DialFailed, ListenFailed, type Listener, Transport } from "./Transport.ts"
import * as TransportLimits from "./TransportLimits.ts"

interface IncomingSocket {
  readonly proof: Proof
  readonly socket: Socket.Socket
  readonly remote: string
}

interface ListenerState {
  readonly backlog: Queue.Queue<IncomingSocket>
  /** For each open connection, the effect that resets it. */
  readonly resets: Set<Effect.Effect<void>>
}

type Listeners = Map<Address.Address, ListenerState>

/**
 * Test controls for the in-memory network.
 *
 * @category services
 */
export class MemoryNetwork extends Context.Service<
  MemoryNetwork,
  {
    /** Resets every open connection of the listener at `address`. */
    readonly cut: (address: Address.Address) => Effect.Effect<void>

    /** Connects a raw socket, for sending malformed data. The returned `cut` resets only this socket. */
    readonly connect: (
      address: Address.Address
    ) => Effect.Effect<
      { readonly socket: Socket.Socket; readonly cut: Effect.Effect<void> },
      DialFailed
    >

    /** Returns a transport whose outgoing connections are authenticated as `proof`. */
    readonly as: (proof: Proof) => Transport["Service"]
  }
>()("@distri/core/transport/MemoryTransport/MemoryNetwork") {}

const make = Effect.gen(function* () {
  const limits = yield* TransportLimits.current
  const listeners: Listeners = new Map()
  const listen = makeListen(listeners, limits)
  const connectAs = makeConnect(listeners)
  const as = (proof: Proof): Transport["Service"] => ({
    ...Transport.make({
      dial: Effect.fnUntraced(function* (address) {
        const { socket } = yield* connectAs(address, proof)
        return yield* FramedSocket.make(ByteSocket.fromSocket(socket), {
          remote: address,
          limits
        }).pipe(Effect.mapError((error) => new DialFailed({ address, reason: error.message })))
      }),
      listen
    }),
    ownProof: proof
  })
  const network = MemoryNetwork.of({
    as,
    connect: (address) => connectAs(address, local),
    cut: (address) =>
      Effect.suspend(() => Effect.all(listeners.get(address)?.resets ?? [], { discard: true }))
  })
  return Context.make(Transport, as(local)).pipe(Context.add(MemoryNetwork, network))
})

const makeConnect = (listeners: Listeners) => {
  let connectionCount = 0
  return Effect.fnUntraced(function* (address: Address.Address, proof: Proof) {
    const listener = listeners.get(address)
    if (listener === undefined) {
      return yield* new DialFailed({ address, reason: "nothing listens there", isRefused: true })
    }
    const pair = yield* MemorySocket.makePair
    listener.resets.add(pair.reset)
    yield* Queue.offer(listener.backlog, {
      proof,
      socket: withCloseCallback(pair.right, () => listener.resets.delete(pair.reset)),
      remote: `memory:${++connectionCount}`
    })
    return { socket: pair.left, cut: pair.reset }
  })
}

const firstEphemeralPort = 49152

const makeListen = (
  listeners: Listeners,
  limits: TransportLimits.TransportLimits
): Transport["Service"]["listen"] => {
  let nextPort = firstEphemeralPort
  const withFreePort = (requested: Address.Address): Address.Address => {
    const address = Address.withPort(requested, nextPort++)
    return listeners.has(address) ? withFreePort(requested) : address
  }

  return Effect.fnUntraced(function* (requested) {
    if (listeners.has(requested)) {
      return yield* new ListenFailed({
        address: requested,
        reason: "AddressInUse",
        detail: "another listener has it; close that one or choose another port"
      })
    }
    const address = Address.parts(requested).port === 0 ? withFreePort(requested) : requested
    const backlog = yield* Queue.unbounded<IncomingSocket>()
    const acceptor = yield* Acceptor.make(limits)
    yield* Effect.acquireRelease(
      Effect.sync(() => listeners.set(address, { backlog, resets: new Set() })),
      () => {
        listeners.delete(address)
        return Effect.flatMap(
          Queue.clear(backlog),
          Effect.forEach(({ socket }) => Acceptor.refuse(ByteSocket.fromSocket(socket)))
        )
      }
    )
    const run: Listener["run"] = (handler) =>
      Queue.take(backlog).pipe(
        Effect.flatMap(({ proof, remote, socket }) => {
          const open = Effect.map(ByteSocket.fromSocket(socket), (opened) => ({ ...opened, proof }))
          return acceptor.accept(open, remote, handler)
        }),
        Effect.forever,
        Effect.ensuring(acceptor.closeAll)
      )
    return { address, run }
  })
}

const withCloseCallback = (socket: Socket.Socket, onClose: () => void): Socket.Socket =>
  Socket.make({
    reader: Effect.tap(socket.reader, () => Effect.addFinalizer(() => Effect.sync(onClose))),
    writer: socket.writer
  })

/**
 * A new `MemoryNetwork` and a transport in it. As in a cloud without TLS, the transport does not authenticate
 * its connections: their proof is `Local`.
 *
 * @category layers
 */
export const layer: Layer.Layer<Transport | MemoryNetwork> = Layer.effectContext(make)

/**
 * A transport in the `MemoryNetwork` whose outgoing connections are authenticated as `proof`.
 *
 * @category layers
 */
export const layerAs = (proof: Proof): Layer.Layer<Transport, never, MemoryNetwork> =>
  Layer.effect(
    Transport,
    Effect.map(MemoryNetwork, ({ as }) => as(proof))
  )
