/**
 * The contract for carrying frames between two processes: nodes listen, and clients and other nodes dial.
 *
 * A frame is an opaque byte array that arrives whole, in order, and at most once. The handshake, requests
 * and replication are written against this contract, so TCP, TLS and memory are interchangeable layers.
 *
 * **Gotchas**: a sent frame may still be lost with its connection; only a reply proves that it arrived. A
 * received frame is a view on a larger, shared buffer: copy it if you keep it for long, and never
 * transfer its `ArrayBuffer`.
 */
import type * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Address from "./Address.ts"
import { local, type Proof } from "./Proof.ts"
import type { DestinationFor } from "./pure/Framing.ts"

/**
 * The connection has ended. Frames that got no reply may or may not have arrived.
 *
 * - `Ended`: the other side closed it gracefully, after a complete frame.
 * - `Closed`: this side closed it.
 * - `Broken`: any other cause, described in `detail`.
 *
 * @category errors
 */
export class ConnectionLost extends Schema.TaggedError<ConnectionLost>()("ConnectionLost", {
  remote: Schema.String,
  reason: Schema.Literals(["Ended", "Closed", "Broken"]),
  detail: Schema.String
}) {
  override get message() {
    return `the connection to ${this.remote} has ended: ${this.detail}`
  }
}

/**
 * Decodes a frame's 4-byte length prefix as printable ASCII, to recognize a server of a text protocol such as
 * HTTP.
 */
const prefixAsText = (prefix: number): string | undefined => {
  const codes = [24, 16, 8, 0].map((shift) => (prefix >>> shift) & 0xff)
  return codes.every((code) => code > 0x1f && code < 0x7f)
    ? String.fromCharCode(...codes)
    : undefined
}

/**
 * Names both kinds of key, so that users do not give a client the cloud key, with which it could pose as a
 * node.
 */
const keyHint = "a node has the cloud key, a client a key of its own"

/** The start of the TLS alert with which a TLS port answers plaintext, read as a length prefix. */
const tlsAlertPrefix = 0x15030300

/**
 * The other side announced a frame over the limit. The connection is aborted without buffering the frame.
 *
 * @category errors
 */
export class FrameTooLarge extends Schema.TaggedError<FrameTooLarge>()("FrameTooLarge", {
  remote: Schema.String,
  bytes: Schema.Number,
  maxBytes: Schema.Number
}) {
  override get message() {
    const text = prefixAsText(this.bytes)
    if (text !== undefined)
      return `${this.remote} is ${text === "HTTP" ? "a web server, not a node" : `not a node: its answer begins with "${text}"`}; look for the port on which a node listens`
    if (this.bytes === tlsAlertPrefix)
      return `${this.remote} takes encrypted connections only; if a node listens there, set DISTRI_KEY: ${keyHint}`
    return `${this.remote} announced a frame of ${this.bytes} bytes, over the limit of ${this.maxBytes}`
  }
}

/**
 * No connection could be established, so nothing was sent.
 *
 * @category errors
 */
export class DialFailed extends Schema.TaggedError<DialFailed>()("DialFailed", {
  address: Address.Address,
  reason: Schema.String,
  /**
   * The host refused the connection, so nothing listens there. If unset, a listener may exist but be
   * unreachable.
   */
  isRefused: Schema.optionalKey(Schema.Boolean),
  /** A process answered with another key or another protocol. Dialling again does not help. */
  isMismatch: Schema.optionalKey(Schema.Boolean)
}) {
  override get message() {
    return `cannot connect to ${this.address}: ${this.reason}`
  }
}

/**
 * The listener could not be started. `detail` describes the remedy.
 *
 * @category errors
 */
export class ListenFailed extends Schema.TaggedError<ListenFailed>()("ListenFailed", {
  address: Address.Address,
  reason: Schema.Literals(["AddressInUse", "NotLoopback", "NotSupported", "Other"]),
  detail: Schema.String
}) {
  override get message() {
    return `cannot listen on ${this.address}: ${this.detail}`
  }
}

/**
 * A callback for received frames. If it returns an effect, reading pauses until that effect completes.
 *
 * @category models
 */
export type FrameHandler<E> = (
  frames: Arr.NonEmptyReadonlyArray<Uint8Array>
) => Effect.Effect<void, E> | undefined

/**
 * Both directions of one connection. Any number of fibers may send; one at a time receives.
 * `TransportLimits.ts` defines the limits and timeouts named below.
 *
 * @category models
 */
export interface Connection {
  /** A label for the other side in logs and errors. It is not authenticated. */
  readonly remote: string

  /**
   * The authenticated identity of the other side. If absent, it counts as `Local`: unauthenticated, and on
   * this machine.
   */
  readonly proof?: Proof

  /**
   * Queues one frame, `head` followed by `body`, to be written at the end of the event loop tick.
   * Suspends while the queue is full (`OutgoingMaxBytes`).
   * Frames are queued in call order, and an interrupted call queues nothing. The connection takes ownership
   * of both arrays: do not change them.
   *
   * One frame has 1 to `FrameMaxBytes` bytes. Sending another size is a bug of the caller.
   */
  readonly send: (head: Uint8Array, body?: Uint8Array) => Effect.Effect<void, ConnectionLost>

  /**
   * An optional synchronous fast path of `send`. Queues the first `headBytes` of `head`, then `body`. If
   * that is only a part of `head`, the part is copied, and the caller may reuse `head` at once.
   * Returns `false` if it queued nothing; then use `send`.
   * Pass `"now"` for the last frame of a tick, to write it without waiting for the tick to end.
   */
  readonly offer?: (head: Uint8Array, headBytes: number, body: Uint8Array, flush?: "now") => boolean

  /**
   * Only within one process: queues an object, which the other side receives in the place of a frame, with a copy
   * of its body. Returns `false` if it queued nothing.
   *
   * @internal
   */
  readonly pass?: (message: {
    readonly body: Uint8Array
    readonly [field: string]: unknown
  }) => boolean

  /**
   * Lowers the size limit for the next frame only, to protect against an unauthenticated sender. Call it
   * before receiving that frame. If a transport omits this, the normal limit applies.
   */
  readonly limitNext?: (bytes: number) => void

  /**
   * Registers a callback that supplies destination buffers for large frames, which saves a copy. Of a frame
   * that gets such a buffer, only the fixed RPC prefix is delivered. If a transport omits this, all frames
   * are delivered whole.
   */
  readonly placeLarge?: (destinationFor: DestinationFor) => void

  /**
   * Waits for the next frames, whole and in order. While no fiber is receiving, the connection does not
   * read from the network, so it does not notice a disconnect either. Interruption loses no frames.
   */
  readonly receive: Effect.Effect<
    Arr.NonEmptyReadonlyArray<Uint8Array>,
    ConnectionLost | FrameTooLarge
  >

  /**
   * Passes all frames to `onFrames` as they arrive, without waking a fiber for each read. Do not call
   * `receive` meanwhile. Fails when `onFrames` fails or the connection ends. If a transport omits this, the
   * function `consume` below calls `receive` in a loop.
   */
  readonly consume?: <E = never>(
    onFrames: FrameHandler<E>
  ) => Effect.Effect<never, ConnectionLost | FrameTooLarge | E>

  /**
   * Closes gracefully: writes the queued frames, half-closes, waits for the other side to close, and
   * releases the socket. Takes at most `CloseTimeout`. Pending sends and receives fail with `Closed`.
   * Idempotent.
   */
  readonly close: Effect.Effect<void>

  /** Aborts without waiting for queued frames or the other side. If a transport omits this, use `close`. */
  readonly cut?: Effect.Effect<void>
}

/** Passes all frames of `connection` to `onFrames`, whether or not its transport implements `consume`. */
export const consume = <E = never>(
  connection: Connection,
  onFrames: FrameHandler<E>
): Effect.Effect<never, ConnectionLost | FrameTooLarge | E> =>
  connection.consume?.(onFrames) ??
  Effect.forever(
    Effect.flatMap(connection.receive, (frames) => onFrames(frames) ?? Effect.void),
    { disableYield: true }
  )

/** `connection.proof`, or `Local`. */
export const proofOf = (connection: Connection): Proof => connection.proof ?? local

/** `connection.offer`. Without it nothing is queued, so the caller uses `send`. */
export const offer = (
  connection: Connection,
  head: Uint8Array,
  headBytes: number,
  body: Uint8Array,
  flush?: "now"
): boolean => connection.offer?.(head, headBytes, body, flush) === true

/** Aborts the connection if its transport can, and otherwise closes it gracefully. */
export const cut = (connection: Connection): Effect.Effect<void> =>
  connection.cut ?? connection.close

/** @category models */
export interface Listener {
  /** The bound address. If port 0 was requested, it has the assigned port. */
  readonly address: Address.Address

  /**
   * Runs `handler` for each connection, each in a fiber of its own. When a handler ends, in whatever
   * way, its connection is closed. Its failures are logged at debug level, its defects as errors;
   * neither affects the other connections. Interrupting `run` interrupts the handlers. Run it once.
   */
  readonly run: <E, R>(
    handler: (connection: Connection) => Effect.Effect<void, E, R>
  ) => Effect.Effect<never, never, R>
}

/** @category services */
export class Transport extends Context.Service<
  Transport,
  {
    /**
     * Whether the transport authenticates its connections, and so sets `Connection.proof`. If not, it may
     * dial and listen on this machine only.
     */
    readonly isProven?: boolean

    /** What a node's connections to itself prove. Default: `Node` if `isProven`, and otherwise `Local`. */
    readonly ownProof?: Proof

    /** Opens a connection, within `DialTimeout`. It is closed with the scope. */
    readonly dial: (address: Address.Address) => Effect.Effect<Connection, DialFailed, Scope.Scope>

    /** Listens until the scope closes; then all its connections are closed too. */
    readonly listen: (
      address: Address.Address
    ) => Effect.Effect<Listener, ListenFailed, Scope.Scope>
  }
>()("@distri/core/transport/Transport") {
  /**
   * Builds a transport, and restricts it to this machine unless it authenticates its connections.
   * `isLocal` decides which addresses are allowed. A transport that resolves host names can let `isLocal`
   * accept every host name, and check the resolved address itself.
   */
  static readonly make = (
    implementation: Transport["Service"],
    isLocal: (address: Address.Address) => boolean = Address.isLoopback
  ): Transport["Service"] =>
    implementation.isProven === true
      ? Transport.of(implementation)
      : Transport.of({
          dial: (address) =>
            isLocal(address)
              ? implementation.dial(address)
              : Effect.fail(new DialFailed({ address, reason: notLoopbackReason })),
          listen: (address) =>
            isLocal(address)
              ? implementation.listen(address)
              : Effect.fail(notLoopbackError(address))
        })
}

/** The `DialFailed` reason when a process without a key dials another machine. */
export const notLoopbackReason = `it is not on this machine, and without a key the other end cannot be authenticated; set DISTRI_KEY: ${keyHint}`

const loopback = Address.Address.make("127.0.0.1:0")

/** The error when a process without a key listens on an address that other machines can reach. */
export const notLoopbackError = (address: Address.Address): ListenFailed =>
  new ListenFailed({
    address,
    reason: "NotLoopback",
    detail: `other machines could reach it, and without a key they cannot be authenticated; set DISTRI_KEY to the key of the cloud, or listen on ${Address.withPort(loopback, Address.parts(address).port)}`
  })

/**
 * Gets the `Transport` service. If a JavaScript program did not provide one, dies with a message that
 * names `component` and the missing layer.
 */
export const transportOf = (
  component: string
): Effect.Effect<Transport["Service"], never, Transport> =>
  Effect.flatMap(Effect.serviceOption(Transport), (transport) =>
    transport._tag === "Some"
      ? Effect.succeed(transport.value)
      : Effect.die(
          new Error(
            `${component} needs a network: provide DistriNode.layer, of distri/node, to its layer`
          )
        )
  )
