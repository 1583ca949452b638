/**
 * The first frame in each direction: who speaks, and in which versions.
 *
 * Its form is frozen: JSON, at most 4 KiB, within 5 seconds. So any two releases can at least tell
 * each other that they do not fit (CL20).
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { NodeId } from "./UpdateInfo.ts"
import type { Connection } from "../transport/Transport.ts"
import { VersionMismatch } from "./RpcError.ts"

/**
 * The protocols this release speaks. A connection uses the newest that both sides know. The first
 * release knows only 1, which differs in the heads of requests and in the form of typed bodies.
 */
export const protocol = { min: 1, max: 2 }
/** This release, for people: it is shown, never compared. */
export const release = "0.0.0"

const helloMaxBytes = 4096

/** What a node takes at once from one connection: requests, and the bytes of their bodies. */
const ConnectionLimits = Schema.Struct({
  requests: Schema.Number.check(Schema.isGreaterThan(0)),
  bytes: Schema.Number.check(Schema.isGreaterThan(0))
})
/** @category models */
export type ConnectionLimits = typeof ConnectionLimits.Type

/** Of a node that does not say: what the first release takes. */
const limitsUnsaid: ConnectionLimits = { requests: 256, bytes: 64 * 1024 * 1024 }

/**
 * `cluster`: the name of the cloud. A caller without one takes any; a node always has one. `node`:
 * present when the caller is itself a node. `limits`: what a node takes; a client waits with more.
 * `tellsPart`: the node tells this caller only of the services that it may call. `seen`: see
 * `RefusedNames`. `relay`: the caller is a peer, and wants its frames passed to the other peer of this session.
 *
 * @category schemas
 * @since 0.1.0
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
  relay: Schema.optionalKey(Schema.String)
})
/** @category models */
export type Hello = typeof Hello.Type

/**
 * The other side does not speak this protocol at all, or said nothing for 5 seconds.
 *
 * @category errors
 * @since 0.1.0
 */
export class HandshakeFailed extends Schema.TaggedError<HandshakeFailed>()("HandshakeFailed", {
  remote: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return `${this.remote} is no node of a cloud, or no client: ${this.issue}`
  }
}

/**
 * Why a node takes no connection of a caller. `name`: the cloud refuses this name. `passes`: it may take
 * one later.
 */
const Why = Schema.Struct({
  reason: Schema.String,
  name: Schema.optionalKey(Schema.String),
  passes: Schema.optionalKey(Schema.Boolean)
})
/** @category models */
export type Why = typeof Why.Type

/**
 * The node takes no connection of this process: of its name, of its key, or now.
 *
 * @category errors
 * @since 0.1.0
 */
export class HelloRefused extends Schema.TaggedError<HelloRefused>()("HelloRefused", {
  remote: Schema.String,
  ...Why.fields
}) {
  override get message() {
    return `${this.remote} takes no connection of this process: ${this.reason}`
  }
}

/** The first release knows only `refused`. */
const Refused = Schema.Struct({ refused: VersionMismatch, why: Schema.optionalKey(Why) })
const FirstFrame = Schema.fromJsonString(Schema.toCodecJson(Schema.Union([Refused, Hello])))
const encode = Schema.encodeSync(FirstFrame as unknown as Schema.Codec<unknown, string>)
const decode = Schema.decodeEffect(FirstFrame)

const send = (connection: Connection, value: typeof FirstFrame.Type) =>
  connection.send(new TextEncoder().encode(encode(value)))

/**
 * Says why the caller is not served, in the place of a hello.
 *
 * @category combinators
 */
export const refuse = (connection: Connection, why: Why): Effect.Effect<void> => {
  const refused = new VersionMismatch({
    what: "access",
    ours: `refused it: ${why.reason}`,
    theirs: "none"
  })
  return Effect.ignore(send(connection, { refused, why }))
}

/** What came of a greeting. @category models */
export interface Greeting {
  readonly theirs: Hello
  readonly limits: ConnectionLimits
  readonly protocol: number
  readonly rest: ReadonlyArray<Uint8Array>
}

type Ours = Pick<Hello, "cluster" | "limits" | "node" | "relay" | "seen" | "tellsPart">

const helloOf = (ours: Ours): Hello => ({ distri: 1, protocol, release, ...ours })

/**
 * Sends our hello and reads that of the node. Frames that came with it are returned, undecoded.
 *
 * `protocol` is the one that both use from now on. Fails with `VersionMismatch` when the two cannot
 * talk; the other side is told why first.
 */
export const exchange = Effect.fnUntraced(
  function* (connection: Connection, ours: Ours) {
    const hello = helloOf(ours)
    yield* send(connection, hello)
    return yield* receive(connection, hello)
  },
  (effect, connection) => inTime(effect, connection)
)

/**
 * The node's side: reads the hello of a caller, and answers with ours, or with why there is none.
 *
 * `refusal` says that of a caller with which we can talk.
 */
export const answer = Effect.fnUntraced(
  function* (connection: Connection, ours: Ours, refusal: (theirs: Hello) => Why | undefined) {
    const hello = helloOf(ours)
    const greeting = yield* receive(connection, hello)
    const why = refusal(greeting.theirs)
    if (why !== undefined) {
      yield* refuse(connection, why)
      return yield* new HelloRefused({ remote: connection.remote, ...why })
    }
    yield* send(connection, hello)
    return greeting
  },
  (effect, connection) =>
    Effect.tapErrorTag(inTime(effect, connection), "HandshakeFailed", ({ issue }) =>
      refuse(connection, { reason: issue })
    )
)

/** Reads the other hello. The other side is told why if the two cannot talk. */
const receive = Effect.fnUntraced(function* (connection: Connection, ours: Hello) {
  connection.limitNext?.(helloMaxBytes)
  const [first, ...rest] = yield* connection.receive
  const theirs = yield* read(connection.remote, first)
  if ("refused" in theirs) return yield* refusedBy(connection, theirs)
  const mismatch = compare(ours, theirs)
  if (mismatch !== undefined) {
    yield* Effect.ignore(send(connection, { refused: mismatch }))
    return yield* mismatch
  }
  const { limits = limitsUnsaid } = theirs
  const greeting: Greeting = {
    theirs,
    limits,
    protocol: Math.min(protocol.max, theirs.protocol.max),
    rest
  }
  return greeting
})

const refusedBy = (
  { remote }: Connection,
  { refused: { ours, theirs, what }, why }: typeof Refused.Type
) =>
  Effect.fail(
    why === undefined
      ? new VersionMismatch({ what, ours: theirs, theirs: ours })
      : new HelloRefused({ remote, ...why })
  )

const inTime = <A, E>(effect: Effect.Effect<A, E>, { remote }: Connection) =>
  Effect.timeoutOrElse(effect, {
    duration: "5 seconds",
    orElse: () => Effect.fail(new HandshakeFailed({ remote, issue: "it said nothing for 5 s" }))
  })

const read = (remote: string, frame: Uint8Array) =>
  frame.length > helloMaxBytes
    ? Effect.fail(
        new HandshakeFailed({ remote, issue: `its first frame has ${frame.length} bytes` })
      )
    : decode(new TextDecoder().decode(frame)).pipe(
        Effect.mapError(() => new HandshakeFailed({ remote, issue: "its first frame is no hello" }))
      )

const compare = (ours: Hello, theirs: Hello): VersionMismatch | undefined => {
  if (ours.protocol.max < theirs.protocol.min || theirs.protocol.max < ours.protocol.min) {
    return new VersionMismatch({ what: "protocol", ours: spoken(ours), theirs: spoken(theirs) })
  }
  if (
    ours.cluster !== undefined &&
    theirs.cluster !== undefined &&
    ours.cluster !== theirs.cluster
  ) {
    return new VersionMismatch({ what: "cloud", ours: ours.cluster, theirs: theirs.cluster })
  }
  return undefined
}

const spoken = ({ protocol: { max, min }, release }: Hello) =>
  `${min === max ? min : `${min} to ${max}`} (release ${release})`
