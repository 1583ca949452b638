/**
 * The heads of requests and replies, as each protocol writes them.
 *
 * ```
 *   protocol 1   SchemaBinary of the head's schema
 *   protocol 2   request   target | size | remainingMs | seen | log | has key u8 | key
 *                target    length u16be | mode and what follows u8 | service | fingerprint | params
 *                reply     outcome u8 | size | load | refusal: length u16be, SchemaBinary
 *                load      inFlight | queued | meanMs | version | log
 * ```
 *
 * Both leave alone what is behind the last part that they know, so a later release may add parts.
 * The target is the same for all requests of a service: it is made once, and who reads remembers those
 * it has seen.
 */
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaBinary from "effect/encoding/SchemaBinary"
import { Refusal } from "../RpcError.ts"
import { invariant } from "../../invariant.ts"
import { chunkBytes } from "../Body.ts"
import { nameMaxLength, ReplyHead, RequestHead, Target } from "../Head.ts"
import * as Bytes from "./headBytes.ts"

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
  readonly bytesWithReply: number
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
  bytesWithReply: chunkBytes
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

const refusals = codec(Refusal)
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
  bytesWithReply: 0
}

/** The heads of a connection, by the protocol that its two sides agreed upon. */
export const of = (protocol: number): Heads => (protocol === 1 ? first : second)
