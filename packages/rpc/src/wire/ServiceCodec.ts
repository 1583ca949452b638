/**
 * The client's codec for typed calls: encodes payloads and decodes replies.
 *
 * The client first uses the compact encoding (`CompactCodec.ts`), which needs equal schemas on both ends. If
 * the node's schemas differ, the node rejects the request and returns their description, a `Shape`. From then
 * on, calls to that service on that connection use the self-describing tolerant encoding
 * (`TolerantCodec.ts`), or fail locally if the schemas are incompatible for all values.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { memoize } from "effect/Function"
import type { ClientConnection, Reply } from "./ClientConnection.ts"
import type { Decoder, Encoder } from "./Duplex.ts"
import { type BodyEncoding, codecsByMode, type DecodeError } from "./bodies.ts"
import { isSuccessExit } from "../codec/values/Parts.ts"
import { lossCheckOf, noLossCheck } from "../codec/json/jsonLoss.ts"
import { mismatchOf } from "../codec/values/ValueMismatch.ts"
import type { Target } from "./Wire.ts"
import type { Repeat } from "../request/Access.ts"
import { compare, type Difference, schemaMismatch } from "../codec/Compatibility.ts"
import * as Fingerprint from "../service/Fingerprint.ts"
import * as Parts from "../codec/values/Parts.ts"
import { InvalidPayload } from "../request/InvalidPayload.ts"
import { VersionMismatch } from "../request/RpcError.ts"
import * as Service from "../service/Service.ts"
import { ServiceError } from "../request/ServiceError.ts"
import * as Shape from "../codec/Shape.ts"
import { tolerant } from "../codec/json/TolerantCodec.ts"

export type CodecError = InvalidPayload | VersionMismatch

/** An encoded request body, with its `target` (service, encoding and schema hash) and the matching codecs. */
export interface EncodedRequest {
  readonly target: Target
  readonly body: Uint8Array
  readonly codecs: Codecs
}

/** The codecs for the reply and the stream items, which use the same encoding as the request. */
export interface Codecs {
  /** Returns the result, or fails with the service's typed error. */
  readonly decode: (reply: Reply) => Effect.Effect<unknown, unknown>
  /** Each is defined only if the service has a stream in that direction. */
  readonly input?: Encoder<CodecError> | undefined
  readonly output?: Decoder<CodecError> | undefined
}

/** The client's codec for one service. */
export interface ServiceCodec {
  readonly repeat: Repeat
  readonly user: Service.ServiceOptions["user"]
  /** A mutation prefers the leader, which runs it without conflicts (FN60). */
  readonly prefersLeader: boolean
  readonly isForNodes: boolean
  /** False for the database, whose requests each combine the work of several callers. */
  readonly carriesClaims: boolean
  /** Whether a call counts toward the node's per-connection limits. */
  readonly countsTowardLimits: boolean
  readonly streamKind: Parts.StreamKind | undefined
  /** Encodes the payload for the node at `connection`. Without a connection, uses the compact encoding. */
  readonly encode: (
    payload: unknown,
    connection?: ClientConnection
  ) => Effect.Effect<EncodedRequest, CodecError>
  readonly acceptsCompact: (connection: ClientConnection) => boolean
  /** Handles a `VersionMismatch` reply with a shape. Returns true if the request must be re-encoded. */
  readonly renegotiate: (
    connection: ClientConnection,
    rejectedRequest: EncodedRequest,
    reply: Reply
  ) => boolean
}

/** An internal option of a call, with a codec in place of its service's. */
export const option = Symbol("codec")
export interface WithCodec {
  readonly [option]?: ServiceCodec
}

/** Returns the cached codec of a service. */
export const of = memoize((service: Service.Any): ServiceCodec => {
  // An untyped caller may pass anything, such as the name of a service.
  if (!Schema.isSchema(service?.payloadSchema))
    throw new TypeError(
      `call takes a service, as in class Shout extends Service.make("Shout", { ... }) {}; to call a service by name, send the request with sendData`
    )
  Service.refuseClientMiddleware(service)
  const options = Service.optionsOf(service)
  const { always: isAlwaysServed, kind, repeat, user, waits: isLongPoll } = options
  const { streamKind } = Parts.of(service)
  /**
   * The connections to nodes whose schemas differ. Each maps to a difference with which no call can succeed,
   * or to `undefined` if none is known, in which case calls use the tolerant encoding.
   */
  const mismatched = new WeakMap<ClientConnection, Difference | undefined>()
  /** The connections to nodes that have middleware with errors which `service` lacks, as from a group. */
  const intercepted = new WeakSet<ClientConnection>()
  const encoders: Partial<Record<BodyEncoding, ReturnType<typeof makeEncoder>>> = {}
  const modeFor = (connection: ClientConnection) =>
    mismatched.has(connection) ? "tolerant" : "compact"
  return {
    repeat,
    user,
    prefersLeader: kind === "mutation",
    isForNodes: Service.callersOf(options) === "nodes",
    carriesClaims: options.access !== "database" || user !== undefined,
    streamKind,
    countsTowardLimits: !isAlwaysServed && !isLongPoll && streamKind === undefined,
    acceptsCompact: (connection) => modeFor(connection) === "compact",
    encode: (payload, connection) => {
      const incompatibility = connection && mismatched.get(connection)
      if (incompatibility !== undefined)
        return Effect.fail(schemaMismatch(service._tag, incompatibility))
      const mode = connection === undefined ? "compact" : modeFor(connection)
      const encoded = (encoders[mode] ??= makeEncoder(service, mode))(payload)
      return mode === "tolerant" && intercepted.has(connection!)
        ? Effect.map(encoded, acceptingAnyError)
        : encoded
    },
    renegotiate: (connection, { target }, { body, head }) => {
      const hasShape = head.refusal?._tag === "VersionMismatch" && body.length > 0
      if (!hasShape || target.mode !== "compact") return false
      if (mismatched.has(connection)) return true
      const shape = body.length > shapeBytesMax ? undefined : decodeShape(body)
      mismatched.set(connection, shape && findIncompatibility(service, shape))
      const known = Shape.of(service).middleware ?? []
      if (shape?.middleware?.some((key) => !known.includes(key))) intercepted.add(connection)
      return true
    }
  }
})

/** A received shape is untrusted, so a larger one is not compared. Each value is still validated. */
const shapeBytesMax = 128 * 1024

const decodeShape = (body: Uint8Array) => Option.getOrUndefined(Shape.decode(body))

/** Finds a difference that fails all calls, whatever their values. */
const findIncompatibility = (service: Service.Any, nodeShape: Shape.Shape) =>
  Option.getOrUndefined(Option.liftThrowable(compare)(Shape.of(service), nodeShape))?.find(
    ({ severity }) => severity === "all"
  )

/** Makes an error that the caller's schema lacks a `ServiceError`, instead of a `VersionMismatch`. */
const acceptingAnyError = (request: EncodedRequest): EncodedRequest => {
  const { codecs, target } = request
  const decode: Codecs["decode"] = (reply) =>
    codecs.decode(reply).pipe(
      Effect.catchIf(
        (error) => reply.head.outcome === "failure" && error instanceof VersionMismatch,
        (error) =>
          Effect.matchEffect(tolerant(Schema.Unknown, "error").decode(reply.body), {
            onFailure: () => Effect.fail(error),
            onSuccess: (value) =>
              new ServiceError({ service: target.service, error: toJson(value) })
          })
      )
    )
  return { ...request, codecs: { ...codecs, decode } }
}

const toJson = (value: unknown): Schema.Json =>
  JSON.parse(
    JSON.stringify(value ?? null, (_, each) => (typeof each === "bigint" ? `${each}` : each))
  )

/** A reply can fail to decode even if the schema hashes are equal, because they omit refinements. */
const toVersionMismatch = ({ _tag }: Service.Any, pathRoot: string, error: DecodeError) => {
  const { path, readerType } = error._tag === "ValueMismatch" ? error : mismatchOf(pathRoot, error)
  const writerType = error._tag === "ValueMismatch" ? error.writerType : "another value"

  return schemaMismatch(_tag, { path, caller: readerType, node: writerType }, /* started */ true)
}

const makeEncoder = (service: Service.Any, mode: BodyEncoding) => {
  const parts = Parts.of(service)
  const { failure, input, output, payload, success } = codecsByMode[mode](service)
  // In tolerant mode, `fingerprint` carries the stream kind instead of the schema hash (`Target` in
  // `Head.ts`).
  const fingerprint = mode === "tolerant" ? parts.streamKind : Fingerprint.of(service)
  const target: Target = { service: service._tag, mode, ...(fingerprint && { fingerprint }) }
  const toInvalidPayload = ({ message: issue }: DecodeError) =>
    new InvalidPayload({ service: service._tag, issue })
  const orInvalidPayload = <A>(effect: Effect.Effect<A, DecodeError>) =>
    isSuccessExit(effect) ? effect : Effect.mapError(effect, toInvalidPayload)
  const orVersionMismatch = <A>(pathRoot: string, effect: Effect.Effect<A, DecodeError>) =>
    isSuccessExit(effect)
      ? effect
      : Effect.mapError(effect, (error) => toVersionMismatch(service, pathRoot, error))
  /** Wraps `encode` to reject values that would lose data in JSON. */
  const withLossCheck = <A>(
    encode: (value: A) => Effect.Effect<Uint8Array, DecodeError>,
    schema: Schema.Top
  ) => {
    const check = lossCheckOf(schema)
    return check === noLossCheck
      ? (value: A) => orInvalidPayload(encode(value))
      : (value: A) => orInvalidPayload(Effect.flatMapEager(check(value), () => encode(value)))
  }
  const codecs: Codecs = {
    decode: ({ body, head }) =>
      head.outcome === "success"
        ? orVersionMismatch("result", success.decode(body))
        : Effect.flatMap(orVersionMismatch("error", failure.decode(body)), Effect.fail),
    input: input && { ...input, encode: withLossCheck(input.encode, Schema.Array(parts.input!)) },
    output: output && { decode: (batch) => orVersionMismatch("result", output.decode(batch)) }
  }
  const encodePayload = withLossCheck(payload.encode, parts.payload)
  return (value: unknown): Effect.Effect<EncodedRequest, CodecError> => {
    const encoded = encodePayload(value)
    return isSuccessExit(encoded)
      ? Exit.succeed({ target, body: encoded.value, codecs })
      : Effect.map(encoded, (body) => ({ target, body, codecs }))
  }
}
