/**
 * Encodes and decodes the frames that carry Raft messages between nodes. Each frame starts with the id of
 * the log, so that a node can ignore the messages of another log. The wire format:
 *
 * ```
 *   length u8 | log id | (length u32be | message) ...
 * ```
 */
import type { Message } from "@distri/raft/Message"
import { decodeMessage, encodeMessage } from "@distri/raft/wire/MessageCodec"
import { Slab } from "@distri/raft/wire/Slab"

/** @category models */
export interface Frame {
  readonly log: string
  readonly messages: ReadonlyArray<Message>
}

/** Packs `messages` in order into frames of at most `maxBytes`. A larger message gets its own frame. */
export const encode = (
  log: string,
  messages: ReadonlyArray<Message>,
  maxBytes: number
): ReadonlyArray<Uint8Array> => {
  const idBytes = encodeLogId(log)
  const frames: Array<Uint8Array> = []
  let parts: Array<Uint8Array> = []
  let bytes = 1 + idBytes.length
  const flush = () => {
    if (parts.length > 0) frames.push(buildFrame(idBytes, parts, bytes))
    parts = []
    bytes = 1 + idBytes.length
  }
  for (const message of messages) {
    const part = encodeMessage(message)
    if (bytes + 4 + part.length > maxBytes) flush()
    parts.push(part)
    bytes += 4 + part.length
  }
  flush()
  return frames
}

/** A frame without messages, used as a ping. */
export const empty = (log: string): Uint8Array => {
  const idBytes = encodeLogId(log)
  return buildFrame(idBytes, [], 1 + idBytes.length)
}

/** Allocates small frames from a shared buffer, which is faster than one buffer each. */
const slab = new Slab()

/** Caches the last encoded log id, because all frames of a node carry the same one. */
let cached = { log: "", idBytes: new Uint8Array() }

const encodeLogId = (log: string): Uint8Array => {
  if (log !== cached.log) cached = { log, idBytes: new TextEncoder().encode(log) }
  return cached.idBytes
}

const decodeLogId = (idBytes: Uint8Array): string => {
  let isCached = idBytes.length === cached.idBytes.length
  for (let position = 0; isCached && position < idBytes.length; position += 1)
    isCached = idBytes[position] === cached.idBytes[position]
  return isCached ? cached.log : new TextDecoder().decode(idBytes)
}

const buildFrame = (
  idBytes: Uint8Array,
  parts: ReadonlyArray<Uint8Array>,
  bytes: number
): Uint8Array => {
  const frame = slab.allocate(bytes)
  const view = new DataView(frame.buffer, frame.byteOffset)
  frame[0] = idBytes.length
  frame.set(idBytes, 1)
  let position = 1 + idBytes.length
  for (const part of parts) {
    view.setUint32(position, part.length)
    frame.set(part, position + 4)
    position += 4 + part.length
  }
  return frame
}

/** Returns an `issue` for a malformed frame. Never throws. */
export const decode = (bytes: Uint8Array): Frame | { readonly issue: string } => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const idLength = bytes[0]
  if (idLength === undefined || bytes.length < 1 + idLength)
    return { issue: "the log id is truncated" }
  const log = decodeLogId(bytes.subarray(1, 1 + idLength))
  const messages: Array<Message> = []
  for (let position = 1 + idLength; position < bytes.length;) {
    if (position + 4 > bytes.length) return { issue: "a length is truncated" }
    const end = position + 4 + view.getUint32(position)
    if (end > bytes.length) return { issue: "a message is truncated" }
    const message = decodeMessage(bytes.subarray(position + 4, end))
    if (message._tag === "Malformed") return { issue: message.problem }
    messages.push(message)
    position = end
  }
  return { log, messages }
}
