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

export interface Frame {
  /** The log id. */
  readonly log: string
  readonly messages: ReadonlyArray<Message>
}

const idLengthBytes = 1
const messageLengthBytes = 4

/** Packs `messages` in order into frames of at most `maxBytes`. A larger message gets its own frame. */
export const encode = (
  logId: string,
  messages: ReadonlyArray<Message>,
  maxBytes: number
): ReadonlyArray<Uint8Array> => {
  const idBytes = encodeLogId(logId)
  const frames: Array<Uint8Array> = []
  const headerLength = idLengthBytes + idBytes.length
  let encodedMessages: Array<Uint8Array> = []
  let frameLength = headerLength
  const flush = () => {
    if (encodedMessages.length > 0) frames.push(buildFrame(idBytes, encodedMessages, frameLength))
    encodedMessages = []
    frameLength = headerLength
  }
  for (const message of messages) {
    const encoded = encodeMessage(message)
    if (frameLength + messageLengthBytes + encoded.length > maxBytes) flush()
    encodedMessages.push(encoded)
    frameLength += messageLengthBytes + encoded.length
  }
  flush()
  return frames
}

/** A frame without messages, used as a ping. */
export const empty = (logId: string): Uint8Array => {
  const idBytes = encodeLogId(logId)
  return buildFrame(idBytes, [], idLengthBytes + idBytes.length)
}

/** Allocates small frames from a shared buffer, which is faster than one buffer each. */
const slab = new Slab()

/** Caches the last encoded log id, because all frames of a node carry the same one. */
let idCache = { logId: "", idBytes: new Uint8Array() }

const encodeLogId = (logId: string): Uint8Array => {
  if (logId !== idCache.logId) idCache = { logId, idBytes: new TextEncoder().encode(logId) }
  return idCache.idBytes
}

const decodeLogId = (idBytes: Uint8Array): string => {
  let isCached = idBytes.length === idCache.idBytes.length
  for (let position = 0; isCached && position < idBytes.length; position += 1)
    isCached = idBytes[position] === idCache.idBytes[position]
  return isCached ? idCache.logId : new TextDecoder().decode(idBytes)
}

const buildFrame = (
  idBytes: Uint8Array,
  encodedMessages: ReadonlyArray<Uint8Array>,
  frameLength: number
): Uint8Array => {
  const frame = slab.allocate(frameLength)
  const view = new DataView(frame.buffer, frame.byteOffset)
  frame[0] = idBytes.length
  frame.set(idBytes, idLengthBytes)
  let position = idLengthBytes + idBytes.length
  for (const encoded of encodedMessages) {
    view.setUint32(position, encoded.length)
    frame.set(encoded, position + messageLengthBytes)
    position += messageLengthBytes + encoded.length
  }
  return frame
}

/** Returns an `issue` for a malformed frame. Never throws. */
export const decode = (bytes: Uint8Array): Frame | { readonly issue: string } => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const idLength = bytes[0]
  if (idLength === undefined || bytes.length < idLengthBytes + idLength)
    return { issue: "the log id is truncated" }
  const log = decodeLogId(bytes.subarray(idLengthBytes, idLengthBytes + idLength))
  const messages: Array<Message> = []
  for (let position = idLengthBytes + idLength; position < bytes.length;) {
    if (position + messageLengthBytes > bytes.length) return { issue: "a length is truncated" }
    const end = position + messageLengthBytes + view.getUint32(position)
    if (end > bytes.length) return { issue: "a message is truncated" }
    const message = decodeMessage(bytes.subarray(position + messageLengthBytes, end))
    if (message._tag === "Malformed") return { issue: message.problem }
    messages.push(message)
    position = end
  }
  return { log, messages }
}
