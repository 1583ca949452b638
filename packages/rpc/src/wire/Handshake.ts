/**
 * Exchanges the first frame in each direction, the hello, which identifies the sender and its protocol
 * versions.
 *
 * The format is frozen: JSON, at most 4 KiB, sent within 5 seconds. Any two releases can therefore at least
 * report that they are incompatible (CL20).
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { release } from "./release.ts"
import { NodeId } from "./UpdateInfo.ts"
import type { Connection } from "../transport/Transport.ts"
import { VersionMismatch } from "../request/RpcError.ts"

/** The protocol versions that this release supports. The ranges of two sides must overlap. */
export const protocol = { min: 2, max: 2 }
/**
 * The oldest release that this one talks to (CL28). Earlier ones have the same protocol, but would skip triggers,
 * bounds and holds.
 */
export const oldestRelease = "0.6.0"

const helloMaxBytes = 4096

/** How many requests, and how many body bytes, one connection may have in flight on a node. */
const ConnectionLimits = Schema.Struct({
  requests: Schema.Number.check(Schema.isGreaterThan(0)),
  bytes: Schema.Number.check(Schema.isGreaterThan(0))
})
export type ConnectionLimits = typeof ConnectionLimits.Type

/** Assumed if a hello has no `limits`, as that of a client. */
const defaultLimits: ConnectionLimits = { requests: 256, bytes: 64 * 1024 * 1024 }

/**
 * The first frame that each side sends.
 *
 * - `distri`: a constant that identifies the frame as Distri's. It is not the protocol version.
 * - `cluster`: the name of the cloud. Nodes always send it. A client that omits it accepts any cloud.
 * - `node`: the sender's id, if the sender is a node.
 * - `limits`: the node's per-connection limits. The client queues requests beyond them.
 * - `tellsPart`: if true, the node filters its UpdateInfo reports to the services that this caller may call.
 * - `seen`: the sending node's log id and database version, sent only if its own copy of the deny list does
 *   not name it. If the receiver's copy denied the sender at or before that version, the entry is stale, and
 *   the receiver ignores it. See `DenyList`.
 * - `relay`: the id of a relayed connection between two peers. The sender asks the node to forward its frames
 *   to the other peer.
 * - `operator`: the sender is a tool of the operator. The node believes it only from a holder of the cloud key.
 * - `client`: the name of the client key that the sender stands for. Only a node without a key believes it.
 */
export const Hello = Schema.Struct({
  distri: Schema.Literal(1),
  protocol: Schema.Struct({ min: Schema.Number, max: Schema.Number }),
  release: Schema.String,
  cluster: Schema.optionalKey(Schema.String),
  node: Schema.optionalKey(NodeId),
  limits: Schema.optionalKey(ConnectionLimits),
  tellsPart: Schema.optionalKey(Schema.Boolean),
  seen: Schema.optionalKey(Schema.Struct({ log: Schema.String, version: Schema.Number })),
  relay: Schema.optionalKey(Schema.String),
  operator: Schema.optionalKey(Schema.Boolean),
  client: Schema.optionalKey(Schema.String)
})
export type Hello = typeof Hello.Type

/** The other side sent an invalid hello, or no hello within 5 seconds. */
export class HandshakeFailed extends Schema.TaggedError<HandshakeFailed>()("HandshakeFailed", {
  remote: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `handshake with ${this.remote} failed: ${this.issue}`
  }
}

/**
 * Why a node rejects a connection. `name` is the caller's name, if it is on the deny list. `passes` means
 * transient: a later attempt may succeed.
 */
const Rejection = Schema.Struct({
  reason: Schema.String,
  name: Schema.optionalKey(Schema.String),
  passes: Schema.optionalKey(Schema.Boolean)
})
export type Rejection = typeof Rejection.Type

/**
 * The node rejected the connection because of this process's name or key, or because the node has reached its
 * connection limit.
 */
export class HelloRefused extends Schema.TaggedError<HelloRefused>()("HelloRefused", {
  remote: Schema.String,
  ...Rejection.fields
}) {
  override get message() {
    return `${this.remote} rejected the connection: ${this.reason}`
  }
}

/**
 * Sent instead of a hello. If the versions or clouds are incompatible, the frame has only `refused`. For any
 * other rejection it has `why`, and `refused` repeats the reason.
 */
const RejectionFrame = Schema.Struct({
  refused: VersionMismatch,
  why: Schema.optionalKey(Rejection)
})
const FirstFrame = Schema.fromJsonString(Schema.toCodecJson(Schema.Union([RejectionFrame, Hello])))
const encode = Schema.encodeSync(FirstFrame as unknown as Schema.Codec<unknown, string>)
const decode = Schema.decodeEffect(FirstFrame)

const send = (connection: Connection, value: typeof FirstFrame.Type) =>
  connection.send(new TextEncoder().encode(encode(value)))

/** Sends a rejection instead of a hello. */
export const reject = (connection: Connection, why: Rejection): Effect.Effect<void> => {
  const refused = new VersionMismatch({
    what: "access",
    ours: `refused it: ${why.reason}`,
    theirs: "none"
  })
  return Effect.ignore(send(connection, { refused, why }))
}

/**
 * The result of a handshake: the other side's hello and `limits`, and the
 * `earlyFrames` that arrived together with the hello.
 */
export interface Negotiated {
  readonly remoteHello: Hello
  readonly limits: ConnectionLimits
  readonly earlyFrames: ReadonlyArray<Uint8Array>
}

/** What a caller says about itself. */
export type Introduction = Pick<Hello, "client" | "cluster" | "node" | "operator">

type OwnHelloFields = Omit<Hello, "distri" | "protocol" | "release">

const helloOf = (fields: OwnHelloFields): Hello => ({ distri: 1, protocol, release, ...fields })

/** Sends a hello, without any check of the other side. */
export const greet = (connection: Connection, fields: OwnHelloFields) =>
  send(connection, helloOf(fields))

/**
 * The caller's side of the handshake: sends our hello, then reads the node's hello.
 *
 * If the two sides are incompatible, sends the reason to the node and fails with `VersionMismatch`.
 */
export const exchange = Effect.fnUntraced(
  function* (connection: Connection, fields: OwnHelloFields) {
    const hello = helloOf(fields)
    yield* send(connection, hello)
    return yield* negotiate(connection, hello, rejectOldRelease)
  },
  (effect, connection) => withHelloTimeout(effect, connection)
)

/**
 * The node's side of the handshake: reads the caller's hello, then sends our hello or a rejection.
 *
 * If the caller is compatible, `rejectionFor` decides whether to reject it for another reason. If its release is too
 * old, `refuseOld` answers it.
 */
export const accept = /* @__PURE__ */ Effect.fnUntraced(
  function* (
    connection: Connection,
    fields: OwnHelloFields,
    rejectionFor: (theirs: Hello) => Rejection | undefined,
    refuseOld: RefuseOld = rejectOldRelease
  ) {
    const hello = helloOf(fields)
    const negotiated = yield* negotiate(connection, hello, refuseOld)
    const why = rejectionFor(negotiated.remoteHello)
    if (why !== undefined) {
      yield* reject(connection, why)
      return yield* new HelloRefused({ remote: connection.remote, ...why })
    }
    yield* send(connection, hello)
    return negotiated
  },
  (effect, connection) =>
    Effect.tapErrorTag(withHelloTimeout(effect, connection), "HandshakeFailed", ({ issue }) =>
      reject(connection, { reason: issue })
    )
)

/** Reads the other side's hello. If the two sides are incompatible, sends the reason and fails. */
const negotiate = Effect.fnUntraced(function* (
  connection: Connection,
  ours: Hello,
  refuseOld: RefuseOld
) {
  connection.limitNext?.(helloMaxBytes)
  const [first, ...earlyFrames] = yield* connection.receive
  const theirs = yield* decodeFirstFrame(connection.remote, first)
  if ("refused" in theirs) return yield* failWithRejection(connection, theirs)
  // A node of another cloud must not be made to stop.
  if (isTooOld(theirs) && !isOtherCloud(ours, theirs)) {
    yield* refuseOld(connection, theirs)
    return yield* new VersionMismatch({
      what: "the release",
      ours: release,
      theirs: theirs.release
    })
  }
  const mismatch = findMismatch(ours, theirs)
  if (mismatch !== undefined) {
    yield* Effect.ignore(send(connection, { refused: mismatch }))
    return yield* mismatch
  }
  const { limits = defaultLimits } = theirs
  const negotiated: Negotiated = {
    remoteHello: theirs,
    limits,
    earlyFrames
  }
  return negotiated
})

const isTooOld = (hello: Hello) =>
  hello.release.localeCompare(oldestRelease, "en", { numeric: true }) < 0

/** Answers the hello of a release before `oldestRelease`. */
export type RefuseOld = (connection: Connection, theirs: Hello) => Effect.Effect<void>

export const oldReleaseReason = (theirs: Hello): string =>
  `this cloud needs Distri ${oldestRelease} or later, but the caller runs ${theirs.release}; upgrade it to ${oldestRelease} first, or stop all old nodes and start them with this release`

/** The other side would add advice of its own to a mismatch, so it gets a rejection. */
export const rejectOldRelease: RefuseOld = (connection, theirs) =>
  reject(connection, { reason: oldReleaseReason(theirs) })

/** Swaps `ours` and `theirs`, because the other side wrote them from its own point of view. */
const failWithRejection = (
  { remote }: Connection,
  { refused: { ours, theirs, what }, why }: typeof RejectionFrame.Type
) =>
  Effect.fail(
    why === undefined
      ? new VersionMismatch({ what, ours: theirs, theirs: ours })
      : new HelloRefused({ remote, ...why })
  )

const withHelloTimeout = <A, E>(effect: Effect.Effect<A, E>, { remote }: Connection) =>
  Effect.timeoutOrElse(effect, {
    duration: "5 seconds",
    orElse: () =>
      Effect.fail(new HandshakeFailed({ remote, issue: "no hello received within 5 s" }))
  })

const decodeFirstFrame = (remote: string, frame: Uint8Array) =>
  frame.length > helloMaxBytes
    ? Effect.fail(
        new HandshakeFailed({ remote, issue: `the first frame has ${frame.length} bytes` })
      )
    : decode(new TextDecoder().decode(frame)).pipe(
        Effect.mapError(
          () => new HandshakeFailed({ remote, issue: "the first frame is not a valid hello" })
        )
      )

const findMismatch = (ours: Hello, theirs: Hello): VersionMismatch | undefined => {
  if (ours.protocol.max < theirs.protocol.min || theirs.protocol.max < ours.protocol.min) {
    return new VersionMismatch({
      what: "protocol",
      ours: describeVersions(ours),
      theirs: describeVersions(theirs)
    })
  }
  return isOtherCloud(ours, theirs)
    ? new VersionMismatch({ what: "cloud", ours: ours.cluster!, theirs: theirs.cluster! })
    : undefined
}

const isOtherCloud = ({ cluster: ours }: Hello, { cluster: theirs }: Hello) =>
  ours !== undefined && theirs !== undefined && ours !== theirs

const describeVersions = ({ protocol: { max, min }, release }: Hello) =>
  `${min === max ? min : `${min} to ${max}`} (release ${release})`
