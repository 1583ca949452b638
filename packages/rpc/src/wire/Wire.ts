/**
 * The frames that a client and a node exchange after the handshake. This is a wire format.
 *
 * ```
 *   kind u8 | request id u32be | head length u16be | head | body
 *
 *   client                                     node
 *   Request (head, body up to 64 KiB)   -->
 *                                       <--    Proceed      admits a larger body; Chunks may precede it
 *   Chunk ...                           -->
 *                                       <--    Reply (head, first part of the body), Chunk ...
 *   Items, Credit, End                  <->                 items and flow control of a stream: `Duplex.ts`
 *   Interrupt                           -->                 cancels a request
 *   Probe                               -->                 asks for the node's load
 *                                       <--    Load         the answer to Probe; runs no service handler
 *                                       <--    Node         the report (UpdateInfo) of any node
 *                                       <--    Alive        heartbeat: report unchanged; since protocol 2
 *   Log (body)                          -->                 between nodes: Raft messages
 *   Node                                -->                 between nodes: the sender's own report
 *   Alive                               -->                 between nodes: the sender's heartbeat
 * ```
 *
 * The first three fields are the prefix. `Head.ts` has the heads of requests and replies. Those of Probe and Load
 * use `SchemaBinary`, and those of Items and Credit are numbers (`headBytes.ts`). Bodies are raw bytes. The
 * `encode` functions build the prefix and head, and the caller sends the body after them.
 */
import { Equivalence as bytesEqual } from "effect/Bytes"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import { UpdateInfo } from "./UpdateInfo.ts"
import { invariant } from "../base/invariant.ts"
import { crc32 } from "../base/crc32.ts"
import { headCodec, LoadHead, type ReplyHead, type RequestHead } from "./Head.ts"
import * as HeadBytes from "./headBytes.ts"
import type { Amount } from "./pure/Window.ts"
import type { FrameHandler } from "../transport/Transport.ts"
import { binaryCodec } from "./binaryCodec.ts"

export * from "./Head.ts"

export type Message =
  | {
      readonly _tag: "Request"
      readonly id: number
      readonly head: RequestHead
      readonly body: Uint8Array
    }
  | { readonly _tag: "Proceed"; readonly id: number }
  | { readonly _tag: "Chunk"; readonly id: number; readonly body: Uint8Array }
  | {
      readonly _tag: "Reply"
      readonly id: number
      readonly head: ReplyHead
      readonly body: Uint8Array
    }
  | { readonly _tag: "Interrupt"; readonly id: number }
  | { readonly _tag: "Probe"; readonly id: number; readonly service: string }
  | { readonly _tag: "Load"; readonly id: number; readonly head: LoadHead }
  | { readonly _tag: "Node"; readonly info: UpdateInfo; readonly ageMs: number }
  | { readonly _tag: "Log"; readonly body: Uint8Array }
  | { readonly _tag: "Alive" }
  | StreamMessage

export type StreamMessage =
  | {
      readonly _tag: "Items"
      readonly id: number
      /** The number of items in `body`. */
      readonly items: number
      readonly body: Uint8Array
    }
  | { readonly _tag: "Credit"; readonly id: number; readonly items: number; readonly bytes: number }
  | { readonly _tag: "End"; readonly id: number }

/** The other side violated the protocol. The connection closes. */
export class MalformedFrame extends Schema.TaggedError<MalformedFrame>()("MalformedFrame", {
  issue: Schema.String
}) {
  override get message() {
    return `received a malformed frame: ${this.issue}`
  }
}

export const failMalformed = (issue: string) => Effect.fail(new MalformedFrame({ issue }))

/** A frame's kind byte is its position in this list, counted from 1. So new kinds go at the end. */
const kinds = [
  "Request",
  "Proceed",
  "Chunk",
  "Reply",
  "Interrupt",
  "Probe",
  "Load",
  "Node",
  "Log",
  "Alive",
  "Items",
  "Credit",
  "End"
] as const
const requestKind = kinds.indexOf("Request") + 1
const replyKind = kinds.indexOf("Reply") + 1
const chunkKind = kinds.indexOf("Chunk") + 1
const prefixBytes = 7
const headMaxBytes = 0xffff
const ageMaxMs = 0xffffffff
const empty = new Uint8Array()

const probeCodec = binaryCodec(Schema.Struct({ service: Schema.String }))
const loadCodec = binaryCodec(LoadHead)
const infoCodec = binaryCodec(UpdateInfo)

/** The output of `writeRequest` and `writeReply`. Any `write` or `encode` function may overwrite it. */
export const headBuffer = HeadBytes.buffer

/** Writes the prefix before the head that ends at offset `end` of `headBuffer`. Returns `end`. */
const writePrefix = (kind: number, id: number, end: number): number => {
  const headLength = end - prefixBytes
  invariant(headLength <= headMaxBytes, "WI4: a head has at most 64 KiB")
  headBuffer[0] = kind
  headBuffer[1] = id >>> 24
  headBuffer[2] = id >>> 16
  headBuffer[3] = id >>> 8
  headBuffer[4] = id
  headBuffer[5] = headLength >>> 8
  headBuffer[6] = headLength
  return end
}

const encodePrefixAndHead = (kind: (typeof kinds)[number], id: number, head: Uint8Array) => {
  const bytes = headBuffer.slice(
    0,
    writePrefix(kinds.indexOf(kind) + 1, id, prefixBytes + head.length)
  )
  bytes.set(head, prefixBytes)
  return bytes
}

/** Writes the prefix and head of a request to `headBuffer`, and returns their length. */
export const writeRequest = (id: number, head: RequestHead): number =>
  writePrefix(requestKind, id, headCodec.writeRequest(prefixBytes, head))

/** Writes the prefix and head of a reply to `headBuffer`, and returns their length. */
export const writeReply = (id: number, head: ReplyHead): number =>
  writePrefix(replyKind, id, headCodec.writeReply(prefixBytes, head))

export const encodeRequest = (id: number, head: RequestHead): Uint8Array =>
  headBuffer.slice(0, writeRequest(id, head))
export const encodeReply = (id: number, head: ReplyHead): Uint8Array =>
  headBuffer.slice(0, writeReply(id, head))
export const encodeProceed = (id: number): Uint8Array => encodePrefixAndHead("Proceed", id, empty)
export const encodeChunk = (id: number): Uint8Array => encodePrefixAndHead("Chunk", id, empty)
export const encodeInterrupt = (id: number): Uint8Array =>
  encodePrefixAndHead("Interrupt", id, empty)
export const encodeProbe = (id: number, service: string): Uint8Array =>
  encodePrefixAndHead("Probe", id, probeCodec.encode({ service }))
export const encodeLoad = (id: number, head: LoadHead): Uint8Array =>
  encodePrefixAndHead("Load", id, loadCodec.encode(head))

const encodeNumbersAsHead = (
  kind: "Items" | "Credit",
  id: number,
  ...numbers: ReadonlyArray<number>
) => {
  const end = numbers.reduce((at, number) => HeadBytes.writeNumber(at, number), prefixBytes)
  return headBuffer.slice(0, writePrefix(kinds.indexOf(kind) + 1, id, end))
}
/** The encoded stream items follow as the body. */
export const encodeItems = (id: number, items: number): Uint8Array =>
  encodeNumbersAsHead("Items", id, items)
export const encodeCredit = (id: number, { bytes, items }: Amount): Uint8Array =>
  encodeNumbersAsHead("Credit", id, items, bytes)
export const encodeEnd = (id: number): Uint8Array => encodePrefixAndHead("End", id, empty)

/** A Log frame gets no reply, so it needs no id. */
const logPrefix = encodePrefixAndHead("Log", 0, empty)
/** The Raft messages follow as the body. Returns a copy, because a connection owns the arrays it sends. */
export const encodeLog = (): Uint8Array => logPrefix.slice()

export const encodeAlive = (): Uint8Array => encodePrefixAndHead("Alive", 0, empty)

const encodeInfo = memoize((info: UpdateInfo) => infoCodec.encode(info).slice())

/**
 * Encodes a node's report as the body, because it may be too large for a head. The request id field holds the
 * report's age. A node sends the same report to many clients, so the encoding is cached.
 */
export const encodeNode = (
  info: UpdateInfo,
  ageMs: number
): { readonly head: Uint8Array; readonly body: Uint8Array } => ({
  head: encodePrefixAndHead("Node", Math.min(Math.round(ageMs), ageMaxMs), empty),
  body: encodeInfo(info)
})

const decodedInfos = new Map<number, { readonly body: Uint8Array; readonly info: UpdateInfo }>()
const decodedInfosMax = 256

/** Caches recent reports, because every connected node forwards the same report. */
const decodeInfo = (body: Uint8Array): Result.Result<UpdateInfo, MalformedFrame> => {
  const hash = crc32(body)
  const cached = decodedInfos.get(hash)
  if (cached !== undefined && bytesEqual(cached.body, body)) {
    return Result.succeed(cached.info)
  }
  const decoded = infoCodec.decode(body)
  if (Result.isFailure(decoded)) return malformed(decoded.failure.message)
  if (decodedInfos.size >= decodedInfosMax) decodedInfos.clear()
  decodedInfos.set(hash, { body: new Uint8Array(body), info: decoded.success })
  return Result.succeed(decoded.success)
}

/** Reads the request id from the prefix of a Chunk, which has no head. Otherwise returns 0, an unused id. */
export const chunkRequestId = (prefix: Uint8Array): number =>
  prefix[0] === chunkKind && prefix[5] === 0 && prefix[6] === 0
    ? ((prefix[1]! << 24) | (prefix[2]! << 16) | (prefix[3]! << 8) | prefix[4]!) >>> 0
    : 0

/** Reads one frame. Bodies are views of it, not copies. What `Connection.pass` has delivered is a message already. */
export const decode = (bytes: Uint8Array): Result.Result<Message, MalformedFrame> => {
  if (!ArrayBuffer.isView(bytes)) return Result.succeed(bytes)
  const kind = kinds[(bytes[0] ?? 0) - 1]
  if (kind === undefined || bytes.length < prefixBytes) return malformed("unknown kind")
  const id = ((bytes[1]! << 24) | (bytes[2]! << 16) | (bytes[3]! << 8) | bytes[4]!) >>> 0
  const headEnd = prefixBytes + ((bytes[5]! << 8) | bytes[6]!)
  if (headEnd > bytes.length) return malformed("head is truncated")
  // Faster than `subarray`, which looks up the species constructor on every call.
  const body = new Uint8Array(bytes.buffer, bytes.byteOffset + headEnd, bytes.length - headEnd)
  if (kind === "Request" || kind === "Reply" || kind === "Items" || kind === "Credit") {
    HeadBytes.setInput(bytes, prefixBytes, headEnd)
    try {
      return Result.succeed(decodeWithHeadBytes(kind, id, body))
    } catch (error) {
      return malformed(HeadBytes.issueOf(error))
    }
  }
  const head = bytes.subarray(prefixBytes, headEnd)
  switch (kind) {
    case "Probe":
      return mapDecodedHead(probeCodec.decode(head), ({ service }) => ({ _tag: kind, id, service }))
    case "Load":
      return mapDecodedHead(loadCodec.decode(head), (head) => ({ _tag: kind, id, head }))
    case "Node":
      return Result.map(decodeInfo(body), (info) => ({ _tag: kind, info, ageMs: id }))
    case "Log":
      return Result.succeed({ _tag: kind, body })
    case "Alive":
      return Result.succeed({ _tag: kind })
    case "Chunk":
      return Result.succeed({ _tag: kind, id, body })
    case "End":
    case "Proceed":
    case "Interrupt":
      return Result.succeed({ _tag: kind, id })
  }
}

/** Decodes a frame whose head was passed to `HeadBytes.setInput`. Throws if the head is malformed. */
const decodeWithHeadBytes = (
  _tag: "Request" | "Reply" | "Items" | "Credit",
  id: number,
  body: Uint8Array
): Message => {
  switch (_tag) {
    case "Request":
      return { _tag, id, head: headCodec.readRequest(), body }
    case "Reply":
      return { _tag, id, head: headCodec.readReply(), body }
    case "Items":
      return { _tag, id, items: HeadBytes.readNumber(), body }
    case "Credit":
      return { _tag, id, items: HeadBytes.readNumber(), bytes: HeadBytes.readNumber() }
  }
}

const malformed = (issue: string) => Result.fail(new MalformedFrame({ issue }))

const mapDecodedHead = <A>(
  decoded: Result.Result<A, { readonly message: string }>,
  f: (head: A) => Message
): Result.Result<Message, MalformedFrame> =>
  Result.isSuccess(decoded)
    ? Result.succeed(f(decoded.success))
    : malformed(decoded.failure.message)

/** A body up to this size is sent in the same frame as its head. */
export const inlineMaxBytes = 64 * 1024
/** A larger body is sent in chunks of this size. Only the last chunk may be smaller. */
export const chunkBytes = 256 * 1024

export const chunks = (body: Uint8Array): ReadonlyArray<Uint8Array> => {
  const parts: Array<Uint8Array> = []
  for (let at = 0; at < body.length; at += chunkBytes) {
    parts.push(body.subarray(at, at + chunkBytes))
  }
  return parts
}

const { Buffer } = globalThis as {
  readonly Buffer?: { readonly allocUnsafeSlow: (bytes: number) => Uint8Array }
}

/** Skips zero-filling on Node.js. This is safe: a body is returned only after every byte is written. */
const allocate = (bytes: number) =>
  Buffer === undefined
    ? new Uint8Array(bytes)
    : new Uint8Array(Buffer.allocUnsafeSlow(bytes).buffer)

/**
 * Reassembles a chunked body. The whole buffer is allocated with the first chunk. The OS commits pages only
 * as they are written, so announcing a large body without sending it costs no memory.
 */
export class BodyAssembler {
  readonly size: number
  #received = 0
  #body: Uint8Array | undefined
  /** The size of the chunk that the transport is reading directly into `#body`, or 0. */
  #directBytes = 0

  constructor(size: number) {
    this.size = size
  }

  get #nextChunkBytes(): number {
    return Math.min(this.size - this.#received, chunkBytes)
  }

  /**
   * Returns the buffer for the transport to read the next chunk into, or `undefined` if `bytes` is not that
   * chunk's size.
   */
  bufferForChunk(bytes: number): Uint8Array | undefined {
    if (bytes !== this.#nextChunkBytes) return undefined
    this.#directBytes = bytes
    this.#body ??= allocate(this.size)
    return this.#body.subarray(this.#received, this.#received + bytes)
  }

  /**
   * Adds a chunk, and returns the body once it is complete. After `bufferForChunk`, an empty `chunk` signals
   * that the transport has filled the buffer. Chunks must have exactly the expected size, so that the other
   * side cannot send an unbounded number of tiny or empty ones.
   */
  add(chunk: Uint8Array): Uint8Array | "Incomplete" | "WrongSize" {
    if (chunk.length === 0 && this.#directBytes > 0) {
      this.#received += this.#directBytes
      this.#directBytes = 0
      return this.#received === this.size ? this.#body! : "Incomplete"
    }
    if (chunk.length !== this.#nextChunkBytes) return "WrongSize"
    const at = this.#received
    this.#received += chunk.length
    // A body of one chunk needs no copy.
    if (chunk.length === this.size) return chunk
    this.#body ??= allocate(this.size)
    this.#body.set(chunk, at)
    return this.#received === this.size ? this.#body : "Incomplete"
  }
}

/** Handles frames in order. If `handle` returns an effect, the effect completes before the next frame. */
export const handleInOrder = <E>(
  handle: (frame: Uint8Array) => Effect.Effect<void, E> | undefined
) => {
  const handleFrom = (
    frames: ReadonlyArray<Uint8Array>,
    start: number
  ): ReturnType<FrameHandler<E>> => {
    for (let at = start; at < frames.length; at++) {
      const followUp = handle(frames[at]!)
      if (followUp !== undefined)
        return Effect.andThen(
          followUp,
          Effect.suspend(() => handleFrom(frames, at + 1) ?? Effect.void)
        )
    }
    return undefined
  }
  return (frames: ReadonlyArray<Uint8Array>) => handleFrom(frames, 0)
}
