/**
 * Defines and encodes the head (the metadata before the body) of a request and of a reply.
 *
 * ```
 *   protocol 1   SchemaBinary of the head's schema
 *   protocol 2   request   target | size | remainingMs | seen | log | has key u8 | key
 *                target    length u16be | mode and flags u8 | service | fingerprint | params
 *                reply     outcome u8 | size | load | refusal: length u16be, SchemaBinary
 *                load      inFlight | queued | meanMs | version | log
 * ```
 *
 * Both protocols ignore unknown trailing fields, so a later release can add fields. All requests to a service
 * share one target: the writer encodes it once, and the reader caches recently decoded targets.
 */
import { RpcError } from "./RpcError.ts"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import { invariant } from "../invariant.ts"
import * as Bytes from "./internal/headBytes.ts"

/** Limits service names and idempotency keys. Errors quote them, and an error must fit in a head (64 KiB). */
export const nameMaxLength = 256
/**
 * Limits the total length of `Target.params` (the strings of `sendDataWithParams`), in UTF-16 units. Larger
 * values belong in the body.
 */
export const paramsMaxLength = 16_384

const Name = Schema.String.check(Schema.isMaxLength(nameMaxLength))
const Count = Schema.Number.check(
  Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
)

/**
 * The part of the head that all requests to a service share. Reuse one object per service, because it caches
 * its encoding in `written`.
 *
 * `mode` is the encoding of both the request body and the reply body:
 * - `bytes`: the caller's raw bytes.
 * - `typed`: `SchemaBinary`, which every release reads.
 * - `compact`: `CompactCodec`.
 * - `tolerant`: `TolerantCodec`, for a node whose schemas differ from the caller's.
 *
 * `fingerprint` is a hash of the service's schemas. The modes `bytes` and `tolerant` need none, but a
 * streaming call puts its `Flow` (`codec/Parts.ts`) there. A node of a release without streams sees a wrong
 * fingerprint and rejects the call, so it never receives a stream frame that it cannot decode.
 *
 * @category schemas
 */
export const Target = Schema.Struct({
  service: Name,
  mode: Schema.Literals(["typed", "bytes", "compact", "tolerant"]),
  params: Schema.optionalKey(Schema.Array(Schema.String)),
  fingerprint: Schema.optionalKey(Name)
})
/** @category models */
export type Target = typeof Target.Type & { written?: Uint8Array }

/**
 * - `size`: the length of the body.
 * - `remainingMs`: the time until the deadline. It is relative because clocks differ between machines.
 * - `seen`: the highest database version that the caller has seen. `log`: the id of that version's Raft log.
 *
 * @category schemas
 */
export const RequestHead = Schema.Struct({
  target: Target,
  size: Count,
  remainingMs: Count,
  idempotencyKey: Schema.UndefinedOr(Name),
  log: Name,
  seen: Count
})
/** @category models */
export interface RequestHead extends Omit<typeof RequestHead.Type, "target"> {
  readonly target: Target
}

/**
 * A node's load at the time of a reply: running and queued requests, the mean handler time of the requested
 * service (0 if unknown), and the node's log id and database version. Versions from different logs are not
 * comparable. A cloud that restarts from scratch has a new log.
 *
 * @category schemas
 */
export const LoadHead = Schema.Struct({
  inFlight: Count,
  queued: Count,
  meanMs: Count,
  log: Schema.String,
  version: Count
})
/** @category models */
export type LoadHead = typeof LoadHead.Type

/**
 * The meaning of `outcome`:
 * - `success`, `failure`: the body is the encoded result or typed error.
 * - `refused`: `refusal` is the error. After a fingerprint mismatch, the body describes the node's schemas
 *   (`codec/Shape.ts`).
 * - `open`: the handler of a streaming call is starting. A second reply ends the call.
 *
 * @category schemas
 */
export const ReplyHead = Schema.Struct({
  outcome: Schema.Literals(["success", "failure", "refused", "open"]),
  size: Count,
  load: LoadHead,
  refusal: Schema.optionalKey(RpcError)
})
/** @category models */
export type ReplyHead = typeof ReplyHead.Type

/**
 * The head codec of one protocol version. `put` functions write to `Bytes.buffer` at `at` and return the end
 * offset. `take` functions read the range passed to `Bytes.open`, and throw if the head is malformed.
 */
export interface Heads {
  readonly putRequest: (at: number, head: RequestHead) => number
  readonly takeRequest: () => RequestHead
  readonly putReply: (at: number, head: ReplyHead) => number
  readonly takeReply: () => ReplyHead
  /**
   * Whether the Reply frame (`Wire.ts`) carries the first chunk of a large body. False since protocol 2,
   * because the transport can read separate Chunk frames directly into the body's buffer.
   */
  readonly hasFirstChunkInReply: boolean
}

export const binaryCodec = <S extends Schema.Codec<unknown, unknown>>(schema: S) => {
  const binary = SchemaBinary.toCodec(schema) as unknown as Schema.Codec<S["Type"], Uint8Array>
  return {
    encode: Schema.encodeSync(binary),
    decode: Schema.decodeUnknownResult(binary)
  }
}

const getOrThrowMalformed = <A>(decoded: Result.Result<A, { readonly message: string }>): A =>
  Result.isSuccess(decoded) ? decoded.success : Bytes.throwMalformed(decoded.failure.message)

const { idempotencyKey: Key, target: _, ...sharedFields } = RequestHead.fields
const requestV1 = binaryCodec(
  Schema.Struct({
    ...Target.fields,
    ...sharedFields,
    mode: Schema.Literals(["typed", "bytes"]),
    idempotencyKey: Schema.optionalKey(Key.members[0])
  })
)
const replyV1 = binaryCodec(ReplyHead)

const protocol1: Heads = {
  putRequest: (at, { idempotencyKey, target, ...rest }) => {
    const { fingerprint, mode, params, service } = target
    invariant(mode === "typed" || mode === "bytes", "WI5: protocol 1 has two forms of bodies")
    return Bytes.put(
      at,
      requestV1.encode({
        service,
        mode,
        ...(params !== undefined && { params }),
        ...(fingerprint !== undefined && { fingerprint }),
        ...(idempotencyKey !== undefined && { idempotencyKey }),
        ...rest
      })
    )
  },
  takeRequest: () => {
    const head = getOrThrowMalformed(requestV1.decode(Bytes.rest()))
    const { idempotencyKey, log, remainingMs, seen, size, ...target } = head
    return { target, size, remainingMs, log, seen, idempotencyKey }
  },
  putReply: (at, head) => Bytes.put(at, replyV1.encode(head)),
  takeReply: () => getOrThrowMalformed(replyV1.decode(Bytes.rest())),
  hasFirstChunkInReply: true
}

const modes = ["typed", "bytes", "compact", "tolerant"] as const
const fingerprintFlag = 4
const paramsFlag = 8

const encodeTarget = ({ fingerprint, mode, params, service }: Target): Uint8Array => {
  const { buffer } = Bytes
  buffer[0] =
    modes.indexOf(mode) |
    (fingerprint === undefined ? 0 : fingerprintFlag) |
    (params === undefined ? 0 : paramsFlag)
  let at = Bytes.putText(1, service)
  if (fingerprint !== undefined) at = Bytes.putText(at, fingerprint)
  if (params !== undefined) {
    at = Bytes.putLength(at, params.length)
    for (const param of params) at = Bytes.putText(at, param)
  }
  return buffer.slice(0, at)
}

/** Cached, because the same few targets recur. */
const targetCache = new Bytes.DecodeCache((): Target => {
  const flags = Bytes.takeByte()
  const mode = modes[flags & 3]!
  const service = Bytes.takeText(nameMaxLength)
  const fingerprint = (flags & fingerprintFlag) === 0 ? undefined : Bytes.takeText(nameMaxLength)
  const params =
    (flags & paramsFlag) === 0
      ? undefined
      : Array.from({ length: Bytes.takeLength() }, () => Bytes.takeText(Infinity))
  return {
    service,
    mode,
    ...(fingerprint !== undefined && { fingerprint }),
    ...(params !== undefined && { params })
  }
})

const logIdCache = new Bytes.DecodeCache(() => Bytes.takeText(nameMaxLength))
/** Cached, because the log id rarely changes. */
const takeLogId = () => logIdCache.take(Bytes.peekLength() + 2)

const refusalCodec = binaryCodec(RpcError)
const noBytes = new Uint8Array()
const outcomes = ["success", "failure", "refused", "open"] as const

const protocol2: Heads = {
  putRequest: (start, { idempotencyKey, log, remainingMs, seen, size, target }) => {
    target.written ??= encodeTarget(target)
    let at = Bytes.putPrefixed(start, target.written)
    at = Bytes.putNumber(at, size)
    at = Bytes.putNumber(at, remainingMs)
    at = Bytes.putNumber(at, seen)
    at = Bytes.putText(at, log)
    Bytes.buffer[at++] = idempotencyKey === undefined ? 0 : 1
    return idempotencyKey === undefined ? at : Bytes.putText(at, idempotencyKey)
  },
  takeRequest: () => {
    const target = targetCache.take(Bytes.takeLength())
    const size = Bytes.takeNumber()
    const remainingMs = Bytes.takeNumber()
    const seen = Bytes.takeNumber()
    const log = takeLogId()
    const idempotencyKey = Bytes.takeByte() === 0 ? undefined : Bytes.takeText(nameMaxLength)
    return { target, size, remainingMs, log, seen, idempotencyKey }
  },
  putReply: (start, { load, outcome, refusal, size }) => {
    Bytes.buffer[start] = outcomes.indexOf(outcome)
    let at = Bytes.putNumber(start + 1, size)
    at = Bytes.putNumber(at, load.inFlight)
    at = Bytes.putNumber(at, load.queued)
    at = Bytes.putNumber(at, load.meanMs)
    at = Bytes.putNumber(at, load.version)
    at = Bytes.putText(at, load.log)
    return Bytes.putPrefixed(at, refusal === undefined ? noBytes : refusalCodec.encode(refusal))
  },
  takeReply: () => {
    const outcome = outcomes[Bytes.takeByte()] ?? Bytes.throwMalformed("unknown outcome")
    const size = Bytes.takeNumber()
    const inFlight = Bytes.takeNumber()
    const queued = Bytes.takeNumber()
    const meanMs = Bytes.takeNumber()
    const version = Bytes.takeNumber()
    const load = { inFlight, queued, meanMs, log: takeLogId(), version }
    const refusal = Bytes.takePrefixed()
    return refusal.length === 0
      ? { outcome, size, load }
      : { outcome, size, load, refusal: getOrThrowMalformed(refusalCodec.decode(refusal)) }
  },
  hasFirstChunkInReply: false
}

/** The head codec for a connection's negotiated protocol version. */
export const headsOf = (protocol: number): Heads => (protocol === 1 ? protocol1 : protocol2)
