/**
 * The wire format of request and reply heads. `headBytes.ts` encodes their numbers and strings.
 *
 * ```
 *   request   target | size | remainingMs | seen | log | has key u8 | key | trailers
 *   target    length u16be | mode and flags u8 | service | fingerprint | params
 *   trailers  trace | user | headers | party | generated    each is optional
 *   trace     tag u8 | traceparent
 *   user      tag u8 | JSON
 *   headers   tag u8 | count u16be | names and values
 *   party     tag u8 | text
 *   generated tag u8
 *   reply     outcome u8 | size | load | refusal: length u16be, SchemaBinary
 *   load      inFlight | queued | meanMs | version | log
 * ```
 *
 * A reader ignores unknown trailing fields, so a later release can add fields. All requests to a service
 * share one target: the writer encodes it once, and the reader caches recently decoded targets.
 */
import * as Schema from "effect/Schema"
import type { Mutable } from "effect/Types"
import type { Claims } from "../request/Claims.ts"
import { binaryCodec, getOrThrowMalformed } from "./binaryCodec.ts"
import * as Bytes from "./headBytes.ts"
import { WireError } from "./wireError.ts"
import type { RpcError } from "../request/RpcError.ts"

/** Limits service names and idempotency keys. Errors quote them, and must fit in a head (64 KiB). */
export const nameMaxLength = 256
/**
 * Limits the total length of `Target.params` (the strings of `sendDataWithParams`), in UTF-16 units. Larger
 * values belong in the body.
 */
export const paramsMaxLength = 16_384

const NonNegative = Schema.Number.check(
  Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })
)

/**
 * The part of the head that all requests to a service share. Reuse one object per service: the first
 * write of a target caches the bytes in `encoded`.
 *
 * `mode` is the encoding of both the request body and the reply body:
 * - `bytes`: the caller's raw bytes.
 * - `typed`: `SchemaBinary`.
 * - `compact`: `CompactCodec`.
 * - `tolerant`: `TolerantCodec`, for a node whose schemas differ from the caller's.
 *
 * `fingerprint` is a hash of the service's schemas. The modes `bytes` and `tolerant` need no hash, so in
 * these modes a streaming call sends its `StreamKind` (`codec/values/Parts.ts`) in this field.
 */
export interface Target {
  readonly service: string
  readonly mode: (typeof modes)[number]
  readonly params?: ReadonlyArray<string>
  readonly fingerprint?: string
  encoded?: Uint8Array
}

/**
 * - `size`: the length of the body.
 * - `remainingMs`: the time until the deadline. It is relative because clocks differ between machines.
 * - `seen`: the highest database version that the caller has seen. `log`: the id of that version's log.
 * - `traceparent`: the caller's span (`Tracing.ts`).
 * - `party`: whose share the request counts against (`Party.ts`). Without it, that of `user`.
 * - `isKeyGenerated`: Distri chose `idempotencyKey` (`GeneratedKey.ts`).
 */
export interface RequestHead extends Claims {
  readonly target: Target
  readonly size: number
  readonly remainingMs: number
  readonly idempotencyKey: string | undefined
  readonly log: string
  readonly seen: number
  readonly traceparent?: string | undefined
  readonly party?: string | undefined
  readonly isKeyGenerated?: boolean | undefined
}

/**
 * A node's load at the time of a reply: running and queued requests, the mean handler time of the requested
 * service (0 if unknown), and the node's log id and database version. Versions from different logs are not
 * comparable. A cloud that restarts from scratch has a new log.
 */
export const LoadHead = Schema.Struct({
  inFlight: NonNegative,
  queued: NonNegative,
  meanMs: NonNegative,
  log: Schema.String,
  version: NonNegative
})
export type LoadHead = typeof LoadHead.Type

/**
 * The meaning of `outcome`:
 * - `success`, `failure`: the body is the encoded result or typed error.
 * - `refused`: `refusal` is the error. After a fingerprint mismatch, the body describes the node's schemas
 *   (`codec/Shape.ts`).
 * - `open`: the handler of a streaming call is starting. A second reply ends the call.
 */
export interface ReplyHead {
  readonly outcome: (typeof outcomes)[number]
  readonly size: number
  readonly load: LoadHead
  readonly refusal?: RpcError
}

/** A mode is sent as its index here, in the low two bits of the flags, so the order must not change. */
const modes = ["typed", "bytes", "compact", "tolerant"] as const
const modeMask = 3
const fingerprintFlag = 4
const paramsFlag = 8

/** Overwrites the start of `Bytes.buffer`, so call it before writing any part of the frame. */
const encodeTarget = ({ fingerprint, mode, params, service }: Target): Uint8Array => {
  const { buffer } = Bytes
  buffer[0] =
    modes.indexOf(mode) |
    (fingerprint === undefined ? 0 : fingerprintFlag) |
    (params === undefined ? 0 : paramsFlag)
  let position = Bytes.writeText(1, service)
  if (fingerprint !== undefined) position = Bytes.writeText(position, fingerprint)
  if (params !== undefined) {
    position = Bytes.writeLength(position, params.length)
    for (const param of params) position = Bytes.writeText(position, param)
  }
  return buffer.slice(0, position)
}

/** Cached, because the same few targets recur. */
const targetCache = new Bytes.DecodeCache((): Target => {
  const flags = Bytes.readByte()
  const mode = modes[flags & modeMask]!
  const service = Bytes.readText(nameMaxLength)
  const fingerprint = (flags & fingerprintFlag) === 0 ? undefined : Bytes.readText(nameMaxLength)
  const params =
    (flags & paramsFlag) === 0
      ? undefined
      : Array.from({ length: Bytes.readLength() }, () => Bytes.readText(Infinity))
  return {
    service,
    mode,
    ...(fingerprint !== undefined && { fingerprint }),
    ...(params !== undefined && { params })
  }
})

const logIdCache = new Bytes.DecodeCache(() => Bytes.readText(nameMaxLength))
/** Cached, because the log id rarely changes. The 2 bytes are the text's length prefix. */
const readLogId = () => logIdCache.read(Bytes.peekLength() + 2)

const refusalCodec = binaryCodec(WireError)
const noBytes = new Uint8Array()
/** An outcome is sent as its index here, so the order must not change. */
const outcomes = ["success", "failure", "refused", "open"] as const

/** The byte before a `traceparent`, which distinguishes it from the trailing fields of later releases. */
const traceparentTag = 0x54
const userTag = 0x55
const headersTag = 0x48
const partyTag = 0x50
const generatedTag = 0x47

const writeTagged = (position: number, tag: number, text: string | undefined): number => {
  if (text === undefined) return position
  Bytes.buffer[position] = tag
  return Bytes.writeText(position + 1, text)
}

const writeTrailers = (start: number, head: RequestHead) => {
  const { headers, isKeyGenerated, party, traceparent, user } = head
  let position = writeTagged(writeTagged(start, traceparentTag, traceparent), userTag, user)
  if (headers !== undefined) {
    const entries = Object.entries(headers)
    Bytes.buffer[position] = headersTag
    position = Bytes.writeLength(position + 1, entries.length)
    for (const [name, value] of entries)
      position = Bytes.writeText(Bytes.writeText(position, name), value)
  }
  position = writeTagged(position, partyTag, party)
  if (isKeyGenerated) Bytes.buffer[position++] = generatedTag
  return position
}

const readHeaders = () => {
  const entries: Array<[string, string]> = []
  for (let left = Bytes.readLength(); left > 0; left--)
    entries.push([Bytes.readText(Infinity), Bytes.readText(Infinity)])
  return Object.fromEntries(entries)
}

/**
 * `write` functions write to `Bytes.buffer` at `start` and return the end offset. `read` functions read the range
 * passed to `Bytes.setInput`, and throw if the head is malformed.
 */
export const headCodec = {
  writeRequest: (start: number, head: RequestHead): number => {
    const { idempotencyKey, log, remainingMs, seen, size, target } = head
    target.encoded ??= encodeTarget(target)
    let position = Bytes.writePrefixed(start, target.encoded)
    position = Bytes.writeNumber(position, size)
    position = Bytes.writeNumber(position, remainingMs)
    position = Bytes.writeNumber(position, seen)
    position = Bytes.writeText(position, log)
    Bytes.buffer[position++] = idempotencyKey === undefined ? 0 : 1
    if (idempotencyKey !== undefined) position = Bytes.writeText(position, idempotencyKey)
    return writeTrailers(position, head)
  },
  readRequest: (): RequestHead => {
    const target = targetCache.read(Bytes.readLength())
    const size = Bytes.readNumber()
    const remainingMs = Bytes.readNumber()
    const seen = Bytes.readNumber()
    const log = readLogId()
    const idempotencyKey = Bytes.readByte() === 0 ? undefined : Bytes.readText(nameMaxLength)
    const head: Mutable<RequestHead> = { target, size, remainingMs, log, seen, idempotencyKey }
    if (Bytes.readTag(traceparentTag)) head.traceparent = Bytes.readText(Infinity)
    if (Bytes.readTag(userTag)) head.user = Bytes.readText(Infinity)
    if (Bytes.readTag(headersTag)) head.headers = readHeaders()
    if (Bytes.readTag(partyTag)) head.party = Bytes.readText(Infinity)
    if (Bytes.readTag(generatedTag)) head.isKeyGenerated = true
    return head
  },
  writeReply: (start: number, { load, outcome, refusal, size }: ReplyHead): number => {
    Bytes.buffer[start] = outcomes.indexOf(outcome)
    let position = Bytes.writeNumber(start + 1, size)
    position = Bytes.writeNumber(position, load.inFlight)
    position = Bytes.writeNumber(position, load.queued)
    position = Bytes.writeNumber(position, load.meanMs)
    position = Bytes.writeNumber(position, load.version)
    position = Bytes.writeText(position, load.log)
    const refusalBytes = refusal === undefined ? noBytes : refusalCodec.encode(refusal)
    return Bytes.writePrefixed(position, refusalBytes)
  },
  readReply: (): ReplyHead => {
    const outcome = outcomes[Bytes.readByte()] ?? Bytes.throwMalformed("unknown outcome")
    const size = Bytes.readNumber()
    const inFlight = Bytes.readNumber()
    const queued = Bytes.readNumber()
    const meanMs = Bytes.readNumber()
    const version = Bytes.readNumber()
    const load = { inFlight, queued, meanMs, log: readLogId(), version }
    const refusal = Bytes.readPrefixed()
    return refusal.length === 0
      ? { outcome, size, load }
      : { outcome, size, load, refusal: getOrThrowMalformed(refusalCodec.decode(refusal)) }
  }
}
