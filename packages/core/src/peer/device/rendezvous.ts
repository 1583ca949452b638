/**
 * Finds the ways to the other peer of a call. Both peers do the same.
 *
 * Each dials all addresses of the other, so one that can be dialled is enough for a direct way. If there is
 * none after a second, both dial the relay. On every way the key of the other end is checked before a byte
 * is sent (PT1). The end that dialled then sends the session, which tells the listener which call it is.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Handshake from "../../rpc/Handshake.ts"
import * as Address from "../../transport/Address.ts"
import { type Connection, DialFailed, Transport } from "../../transport/Transport.ts"
import { textOf, utf8 } from "../internal/bytes.ts"
import type { Path, PeerOptions } from "../Operations.ts"
import { IdentityMismatch, type PeerUnreachable } from "../PeerError.ts"
import type { PeerId } from "../PeerId.ts"
import { PeerTransport } from "../PeerPlatform.ts"
import { addressesMax, type Call, paired } from "../Protocol.ts"
import { isRoutable } from "../pure/isRoutable.ts"

const relayAfter = "1 second"
/** For a way to open. */
const openMax = "10 seconds"

/** A call as one of its peers sees it. */
export interface Meeting {
  readonly session: string
  readonly peer: PeerId
  readonly side: "caller" | "callee"
  /** Runs for each connection that has the right peer at its other end. It is closed afterwards. */
  readonly use: (connection: Connection, path: Path) => Effect.Effect<void, Error>
}

export type Rendezvous = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* ({
  advertise,
  direct = true,
  listen = "0.0.0.0:0"
}: PeerOptions) {
  const transport = yield* PeerTransport
  const cloud = yield* Transport
  const home = yield* Effect.fromResult(Address.parse(listen))
  const expected = new Map<string, Meeting>()

  const accept = Effect.fnUntraced(function* (connection: Connection) {
    if (connection.proof?._tag !== "Client") return
    connection.limitNext?.(64)
    const [session, rest] = yield* Effect.timeout(firstText(connection), openMax)
    const meeting = expected.get(session)
    if (meeting !== undefined) yield* meeting.use(yield* checked(rest, meeting), "direct")
  })
  const addresses = direct ? yield* listening(home, advertise, accept) : () => []

  const dial = Effect.fnUntraced(function* (meeting: Meeting, address: Address.Address) {
    const connection = yield* checked(yield* transport.dial(address), meeting)
    yield* connection.send(utf8(meeting.session))
    yield* meeting.use(connection, "direct")
  }, Effect.scoped)

  const dialRelay = Effect.fnUntraced(function* (meeting: Meeting, relay: Address.Address) {
    const opening = Effect.flatMap(pair(cloud, relay, meeting.session), (carrier) =>
      transport.tunnel(carrier, meeting.side)
    )
    yield* meeting.use(yield* checked(yield* Effect.timeout(opening, openMax), meeting), "relayed")
  }, Effect.scoped)

  /** The other peer's loopback is this one's only if all peers are on one machine. */
  const mayDial = (address: Address.Address) =>
    direct && (isRoutable(address) || (Address.isLoopback(address) && Address.isLoopback(home)))

  /**
   * Lets the other peer dial this one until the scope closes. Returns the function that dials the other
   * peer, and that says why each way failed once all have ended.
   */
  const expect = Effect.fnUntraced(function* (given: Meeting) {
    const met = Latch.makeUnsafe(false)
    const meeting: Meeting = {
      ...given,
      use: (...way) => Effect.andThen(met.open, given.use(...way))
    }
    yield* Effect.acquireRelease(
      Effect.sync(() => expected.set(meeting.session, meeting)),
      () => Effect.sync(() => expected.delete(meeting.session))
    )
    return ({
      addresses: theirs,
      relay
    }: Pick<Call, "addresses" | "relay">): Effect.Effect<PeerUnreachable["tried"]> => {
      const relayed = Effect.timeoutOrElse(met.await, {
        duration: direct && theirs.length > 0 ? relayAfter : 0,
        orElse: () => dialRelay(meeting, relay)
      })
      const ways = [
        ...theirs.filter(mayDial).map((address) => failureOf(address, dial(meeting, address))),
        failureOf(`relay ${relay}`, relayed)
      ]
      return Effect.map(Effect.all(ways, { concurrency: "unbounded" }), Arr.flatten)
    }
  })

  return { addresses, expect }
})

/** Listens, and returns what gives the addresses for other peers. */
const listening = Effect.fnUntraced(function* (
  home: Address.Address,
  advertise: PeerOptions["advertise"],
  accept: (connection: Connection) => Effect.Effect<void, Error>
) {
  const transport = yield* PeerTransport
  const advertised = yield* Effect.fromResult(Address.seeds(advertise ?? []))
  const text = advertised.find((address) => !isRoutable(address) && !Address.isLoopback(address))
  if (text !== undefined)
    return yield* new Address.InvalidAddress({
      text,
      issue: "peers dial only the IP address of a machine"
    })
  const listener = yield* transport.listen(home)
  yield* Effect.forkScoped(listener.run(accept))
  return () =>
    (advertise === undefined ? transport.addressesOf(listener.address) : advertised).slice(
      0,
      addressesMax
    )
})

const failureOf = (way: string, attempt: Effect.Effect<void, Error>) =>
  Effect.match(attempt, {
    onSuccess: () => [],
    onFailure: (error) => [{ way, why: error instanceof DialFailed ? error.reason : error.message }]
  })

const checked = (connection: Connection, { peer }: Meeting) =>
  connection.proof?._tag === "Client" && connection.proof.id === peer
    ? Effect.succeed(connection)
    : Effect.fail(new IdentityMismatch({ peer }))

/** Connects to the relay, and waits until the other peer has come. */
export const pair = Effect.fnUntraced(function* (
  cloud: Transport["Service"],
  relay: Address.Address,
  session: string
) {
  const connection = yield* cloud.dial(relay)
  const { rest } = yield* Handshake.exchange(connection, { relay: session })
  const [verdict, carrier] = yield* firstText(unread(connection, rest))
  return verdict === paired ? carrier : yield* new DialFailed({ address: relay, reason: verdict })
})

/** The next frame as text, and the connection after it. */
export const firstText = (connection: Connection) =>
  Effect.map(
    connection.receive,
    ([first, ...rest]) => [textOf(first), unread(connection, rest)] as const
  )

/** Puts frames back, for the next `receive`. */
const unread = (connection: Connection, frames: ReadonlyArray<Uint8Array>): Connection => {
  if (frames.length === 0) return connection
  const waiting = [...frames]
  const receive = Effect.suspend(() => {
    const next = waiting.splice(0)
    return Arr.isArrayNonEmpty(next) ? Effect.succeed(next) : connection.receive
  })
  // A limit would hit the frame after these.
  return { ...connection, receive, limitNext: () => {} }
}
