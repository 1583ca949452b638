/**
 * Establishes connections between two peers that have exchanged addresses through the cloud. Both peers
 * run the same steps.
 *
 * Each peer dials all addresses of the other, so a direct connection needs only one of them to be
 * reachable. If there is no connection after a second, both dial the relay, a node that forwards their
 * frames. A peer dials the relay at once if its option `direct` is off, or if the other has no addresses.
 *
 * On every route, the other end's key is verified before any data is sent (PT1). On a direct route, the
 * dialling end then sends `session`, the random id by which the listener finds the matching attempt.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Handshake from "@distri/rpc/wire/Handshake"
import * as Address from "@distri/rpc/transport/Address"
import { type Connection, DialFailed, Transport } from "@distri/rpc/transport/Transport"
import { textOf, utf8 } from "../bytes.ts"
import type { Path, PeerOptions } from "../Operations.ts"
import { IdentityMismatch, type PeerUnreachable } from "../PeerError.ts"
import type { PeerId } from "@distri/rpc/transport/PeerId"
import { PeerTransport } from "../PeerPlatform.ts"
import { addressesMax, type ConnectRequest, pairedFrame } from "../Protocol.ts"
import { isRoutable } from "../pure/isRoutable.ts"

const relayDelay = "1 second"
const openTimeout = "10 seconds"
/** The size limit of the first frame on a direct connection, which holds only `session`. */
const sessionFrameBytesMax = 64

/** An attempt to connect two peers, as one of them sees it. */
export interface ConnectAttempt {
  /** The random id of the attempt, named as on the wire. Unrelated to a write session. */
  readonly session: string
  readonly peer: PeerId
  /** The `"caller"` asked for the connection. Both sides dial. */
  readonly side: "caller" | "callee"
  /** Runs for each connection that is authenticated as `peer`. The connection is closed afterwards. */
  readonly onConnection: (connection: Connection, path: Path) => Effect.Effect<void, Error>
}

export type Rendezvous = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* ({
  advertise,
  direct = true,
  listen = "0.0.0.0:0"
}: PeerOptions) {
  const peerTransport = yield* PeerTransport
  const nodeTransport = yield* Transport
  const listenAddress = yield* Effect.fromResult(Address.parse(listen))
  const pendingAttempts = new Map<string, ConnectAttempt>()

  const accept = Effect.fnUntraced(function* (connection: Connection) {
    if (connection.proof?._tag !== "Client") return
    connection.limitNext?.(sessionFrameBytesMax)
    const [session, afterSession] = yield* Effect.timeout(readTextFrame(connection), openTimeout)
    const attempt = pendingAttempts.get(session)
    if (attempt !== undefined)
      yield* attempt.onConnection(yield* verifyPeer(afterSession, attempt), "direct")
  })
  const listOwnAddresses = direct
    ? yield* startListener(listenAddress, advertise, accept)
    : () => []

  const dial = Effect.fnUntraced(function* (attempt: ConnectAttempt, address: Address.Address) {
    const connection = yield* verifyPeer(yield* peerTransport.dial(address), attempt)
    yield* connection.send(utf8(attempt.session))
    yield* attempt.onConnection(connection, "direct")
  }, Effect.scoped)

  const dialRelay = Effect.fnUntraced(function* (attempt: ConnectAttempt, relay: Address.Address) {
    const openTunnel = Effect.flatMap(
      joinRelay(nodeTransport, relay, attempt.session),
      (relayConnection) => peerTransport.tunnel(relayConnection, attempt.side)
    )
    yield* attempt.onConnection(
      yield* verifyPeer(yield* Effect.timeout(openTunnel, openTimeout), attempt),
      "relayed"
    )
  }, Effect.scoped)

  /**
   * A loopback address is dialled only if this peer listens on loopback too, as when all peers run on one
   * machine.
   */
  const mayDial = (address: Address.Address) =>
    direct &&
    (isRoutable(address) || (Address.isLoopback(address) && Address.isLoopback(listenAddress)))

  /**
   * Accepts connections from the other peer until the scope closes. Returns a function that dials the
   * other peer on all routes and, once all have ended, returns the reason for each failure.
   */
  const register = Effect.fnUntraced(function* (original: ConnectAttempt) {
    const connected = Latch.makeUnsafe(false)
    const attempt: ConnectAttempt = {
      ...original,
      onConnection: (...args) => Effect.andThen(connected.open, original.onConnection(...args))
    }
    yield* Effect.acquireRelease(
      Effect.sync(() => pendingAttempts.set(attempt.session, attempt)),
      () => Effect.sync(() => pendingAttempts.delete(attempt.session))
    )
    return ({
      addresses: remoteAddresses,
      relay
    }: Pick<ConnectRequest, "addresses" | "relay">): Effect.Effect<PeerUnreachable["tried"]> => {
      const mayConnectDirectly = direct && remoteAddresses.length > 0
      const dialRelayUnlessConnected = Effect.timeoutOrElse(connected.await, {
        duration: mayConnectDirectly ? relayDelay : 0,
        orElse: () => dialRelay(attempt, relay)
      })
      const routes = [
        ...remoteAddresses
          .filter(mayDial)
          .map((address) => collectFailure(address, dial(attempt, address))),
        collectFailure(`relay ${relay}`, dialRelayUnlessConnected)
      ]
      return Effect.map(Effect.all(routes, { concurrency: "unbounded" }), Arr.flatten)
    }
  })

  return { addresses: listOwnAddresses, register }
})

/** Starts the listener. Returns a function that lists the addresses to advertise to other peers. */
const startListener = Effect.fnUntraced(function* (
  listenAddress: Address.Address,
  advertise: PeerOptions["advertise"],
  accept: (connection: Connection) => Effect.Effect<void, Error>
) {
  const peerTransport = yield* PeerTransport
  const advertised = yield* Effect.fromResult(Address.seeds(advertise ?? []))
  const undiallable = advertised.find(
    (address) => !isRoutable(address) && !Address.isLoopback(address)
  )
  if (undiallable !== undefined)
    return yield* new Address.InvalidAddress({
      text: undiallable,
      issue: "peers dial only the IP address of a machine"
    })
  const listener = yield* peerTransport.listen(listenAddress)
  yield* Effect.forkScoped(listener.run(accept))
  return () =>
    (advertise === undefined ? peerTransport.addressesOf(listener.address) : advertised).slice(
      0,
      addressesMax
    )
})

/** Runs `dial`. Returns a list with its failure, or an empty list if it succeeds. */
const collectFailure = (route: string, dial: Effect.Effect<void, Error>) =>
  Effect.match(dial, {
    onSuccess: () => [],
    onFailure: (error) => [
      { way: route, why: error instanceof DialFailed ? error.reason : error.message }
    ]
  })

const verifyPeer = (connection: Connection, { peer }: ConnectAttempt) =>
  connection.proof?._tag === "Client" && connection.proof.id === peer
    ? Effect.succeed(connection)
    : Effect.fail(new IdentityMismatch({ peer }))

/** Connects to the relay, and waits until the other peer has connected too. */
export const joinRelay = Effect.fnUntraced(function* (
  nodeTransport: Transport["Service"],
  relay: Address.Address,
  session: string
) {
  const connection = yield* nodeTransport.dial(relay)
  const { earlyFrames } = yield* Handshake.exchange(connection, { relay: session })
  const [reply, relayConnection] = yield* readTextFrame(pushBack(connection, earlyFrames))
  return reply === pairedFrame
    ? relayConnection
    : yield* new DialFailed({ address: relay, reason: reply })
})

/** Reads the next frame as a string. Also returns a connection that delivers the frames after it. */
export const readTextFrame = (connection: Connection) =>
  Effect.map(
    connection.receive,
    ([first, ...rest]) => [textOf(first), pushBack(connection, rest)] as const
  )

/** Puts frames back, for the next `receive`. */
const pushBack = (connection: Connection, frames: ReadonlyArray<Uint8Array>): Connection => {
  if (frames.length === 0) return connection
  const buffered = [...frames]
  const receive = Effect.suspend(() => {
    const next = buffered.splice(0)
    return Arr.isArrayNonEmpty(next) ? Effect.succeed(next) : connection.receive
  })
  // The next frame is already decoded, so `limitNext` would limit the wrong frame.
  return { ...connection, receive, limitNext: () => {} }
}
