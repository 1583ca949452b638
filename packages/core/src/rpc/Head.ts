/**
 * What a request and its answer say beside their bodies.
 */
import { RpcError } from "./RpcError.ts"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import { invariant } from "../invariant.ts"
import * as Bytes from "./internal/headBytes.ts"

/** Names and keys: a refusal repeats them, and must fit into a head itself. */
export const nameMaxLength = 256
/** The parameters of one request, in UTF-16 units. What is larger belongs into the data. */
export const paramsMaxLength = 16_384

const Name = Schema.String.check(Schema.isMaxLength(nameMaxLength))
const Count = Schema.Number.check(
  Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
)

/**
 * What all requests to a service have in common. Keep one for each service: it remembers how it is
 * written.
 *
 * `mode`: the form of the body. `bytes`: the caller's own. `typed`: the schema's in `SchemaBinary`,
 * which every release reads. `compact`: the schema's in `CompactCodec`. `tolerant`: in `TolerantCodec`, for a
 * node with other schemas. The answer has the same form.
 *
 * `fingerprint`: of the schemas. In the modes `bytes` and `tolerant` only the `Flow`, if the call streams. So a
 * node of an earlier release refuses every stream, and gets no frame that it does not know.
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
 * - `size`: length of the body. `remainingMs`: time left, since clocks differ.
 * - `seen`: the highest version of the database's `log` that the caller knows of.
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
 * A node's load when it answered: requests that run and wait, mean handler time of the service
 * asked for (0: unknown), and the version of which log its database has. Versions of two logs do
 * not compare: a cloud that was started anew begins with another log.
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
 * `outcome`: `success` and `failure` have a body, the encoded result or typed error; `refused` has
 * a `refusal`, and the `Shape` of the service as its body if the fingerprint differs. `open`: the handler of a
 * stream starts, and another reply will end it.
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
 * How one protocol writes and reads heads. They are put into `Bytes.room` from `at`, and the result is
 * where they end. They are taken from `Bytes.open`; what is none throws `Bytes.malformed`.
 */
export interface Heads {
  readonly putRequest: (at: number, head: RequestHead) => number
  readonly takeRequest: () => RequestHead
  readonly putReply: (at: number, head: ReplyHead) => number
  readonly takeReply: () => ReplyHead
  /**
   * How much of a large body comes with the head of its reply. None since protocol 2: parts of their own are
   * written where they belong as they come.
   */
  readonly hasFirstChunkInReply: boolean
}

export const codec = <S extends Schema.Codec<unknown, unknown>>(schema: S) => {
  const binary = SchemaBinary.toCodec(schema) as unknown as Schema.Codec<S["Type"], Uint8Array>
  return {
    encode: Schema.encodeSync(binary),
    decode: Schema.decodeUnknownResult(binary)
  }
}

const known = <A>(decoded: Result.Result<A, { readonly message: string }>): A =>
  Result.isSuccess(decoded) ? decoded.success : Bytes.malformed(decoded.failure.message)

const { idempotencyKey: Key, target: _, ...counts } = RequestHead.fields
const oldRequest = codec(
  Schema.Struct({
    ...Target.fields,
    ...counts,
    mode: Schema.Literals(["typed", "bytes"]),
    idempotencyKey: Schema.optionalKey(Key.members[0])
  })
)
const oldReply = codec(ReplyHead)

const first: Heads = {
  putRequest: (at, { idempotencyKey, target, ...rest }) => {
    const { fingerprint, mode, params, service } = target
    invariant(mode === "typed" || mode === "bytes", "WI5: protocol 1 has two forms of bodies")
    return Bytes.put(
      at,
      oldRequest.encode({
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
    const head = known(oldRequest.decode(Bytes.rest()))
    const { idempotencyKey, log, remainingMs, seen, size, ...target } = head
    return { target, size, remainingMs, log, seen, idempotencyKey }
  },
  putReply: (at, head) => Bytes.put(at, oldReply.encode(head)),
  takeReply: () => known(oldReply.decode(Bytes.rest())),
  hasFirstChunkInReply: true
}

const modes = ["typed", "bytes", "compact", "tolerant"] as const
const hasFingerprint = 4
const hasParams = 8

const targetBytes = ({ fingerprint, mode, params, service }: Target): Uint8Array => {
  const { room } = Bytes
  room[0] =
    modes.indexOf(mode) |
    (fingerprint === undefined ? 0 : hasFingerprint) |
    (params === undefined ? 0 : hasParams)
  let at = Bytes.putText(1, service)
  if (fingerprint !== undefined) at = Bytes.putText(at, fingerprint)
  if (params !== undefined) {
    at = Bytes.putLength(at, params.length)
    for (const param of params) at = Bytes.putText(at, param)
  }
  return room.slice(0, at)
}

/** Both sides see the same few targets again and again. */
const targets = new Bytes.Repeated((): Target => {
  const has = Bytes.takeByte()
  const mode = modes[has & 3]!
  const service = Bytes.takeText(nameMaxLength)
  const fingerprint = (has & hasFingerprint) === 0 ? undefined : Bytes.takeText(nameMaxLength)
  const params =
    (has & hasParams) === 0
      ? undefined
      : Array.from({ length: Bytes.takeLength() }, () => Bytes.takeText(Infinity))
  return {
    service,
    mode,
    ...(fingerprint !== undefined && { fingerprint }),
    ...(params !== undefined && { params })
  }
})

const logs = new Bytes.Repeated(() => Bytes.takeText(nameMaxLength))
/** A node has one log for long. */
const takeLog = () => logs.take(Bytes.peekLength() + 2)

const refusals = codec(RpcError)
const none = new Uint8Array()
const outcomes = ["success", "failure", "refused", "open"] as const

const second: Heads = {
  putRequest: (start, { idempotencyKey, log, remainingMs, seen, size, target }) => {
    target.written ??= targetBytes(target)
    let at = Bytes.putPiece(start, target.written)
    at = Bytes.putNumber(at, size)
    at = Bytes.putNumber(at, remainingMs)
    at = Bytes.putNumber(at, seen)
    at = Bytes.putText(at, log)
    Bytes.room[at++] = idempotencyKey === undefined ? 0 : 1
    return idempotencyKey === undefined ? at : Bytes.putText(at, idempotencyKey)
  },
  takeRequest: () => {
    const target = targets.take(Bytes.takeLength())
    const size = Bytes.takeNumber()
    const remainingMs = Bytes.takeNumber()
    const seen = Bytes.takeNumber()
    const log = takeLog()
    const idempotencyKey = Bytes.takeByte() === 0 ? undefined : Bytes.takeText(nameMaxLength)
    return { target, size, remainingMs, log, seen, idempotencyKey }
  },
  putReply: (start, { load, outcome, refusal, size }) => {
    Bytes.room[start] = outcomes.indexOf(outcome)
    let at = Bytes.putNumber(start + 1, size)
    at = Bytes.putNumber(at, load.inFlight)
    at = Bytes.putNumber(at, load.queued)
    at = Bytes.putNumber(at, load.meanMs)
    at = Bytes.putNumber(at, load.version)
    at = Bytes.putText(at, load.log)
    return Bytes.putPiece(at, refusal === undefined ? none : refusals.encode(refusal))
  },
  takeReply: () => {
    const outcome = outcomes[Bytes.takeByte()] ?? Bytes.malformed("unknown outcome")
    const size = Bytes.takeNumber()
    const inFlight = Bytes.takeNumber()
    const queued = Bytes.takeNumber()
    const meanMs = Bytes.takeNumber()
    const version = Bytes.takeNumber()
    const load = { inFlight, queued, meanMs, log: takeLog(), version }
    const refusal = Bytes.takePiece()
    return refusal.length === 0
      ? { outcome, size, load }
      : { outcome, size, load, refusal: known(refusals.decode(refusal)) }
  },
  hasFirstChunkInReply: false
}

/** The heads of a connection, by the protocol that its two sides agreed upon. */
export const headsOf = (protocol: number): Heads => (protocol === 1 ? first : second)
