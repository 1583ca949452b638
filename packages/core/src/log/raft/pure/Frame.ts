/**
 * Encodes and decodes the frames that carry Raft messages between nodes. Each frame starts with the log id.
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
  const name = nameOf(log)
  const frames: Array<Uint8Array> = []
  let parts: Array<Uint8Array> = []
  let bytes = 1 + name.length
  const finish = () => {
    if (parts.length > 0) frames.push(join(name, parts, bytes))
    parts = []
    bytes = 1 + name.length
  }
  for (const message of messages) {
    const part = encodeMessage(message)
    if (bytes + 4 + part.length > maxBytes) finish()
    parts.push(part)
    bytes += 4 + part.length
  }
  finish()
  return frames
}

/** A frame without messages, used as a ping. */
export const empty = (log: string): Uint8Array => {
  const name = nameOf(log)
  return join(name, [], 1 + name.length)
}

const slab = new Slab()

/** Caches the last encoded log id, because all frames of a node carry the same one. */
let last = { log: "", name: new Uint8Array() }

const nameOf = (log: string): Uint8Array => {
  if (log !== last.log) last = { log, name: new TextEncoder().encode(log) }
  return last.name
}

const logOf = (name: Uint8Array): string => {
  let isLast = name.length === last.name.length
  for (let at = 0; isLast && at < name.length; at += 1) isLast = name[at] === last.name[at]
  return isLast ? last.log : new TextDecoder().decode(name)
}

const join = (name: Uint8Array, parts: ReadonlyArray<Uint8Array>, bytes: number): Uint8Array => {
  const frame = slab.take(bytes)
  const view = new DataView(frame.buffer, frame.byteOffset)
  frame[0] = name.length
  frame.set(name, 1)
  let at = 1 + name.length
  for (const part of parts) {
    view.setUint32(at, part.length)
    frame.set(part, at + 4)
    at += 4 + part.length
  }
  return frame
}

/** Returns an `issue` for a malformed frame. Never throws. */
export const decode = (bytes: Uint8Array): Frame | { readonly issue: string } => {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const nameLength = bytes[0]
  if (nameLength === undefined || bytes.length < 1 + nameLength)
    return { issue: "the log id is cut short" }
  const log = logOf(bytes.subarray(1, 1 + nameLength))
  const messages: Array<Message> = []
  for (let at = 1 + nameLength; at < bytes.length;) {
    if (at + 4 > bytes.length) return { issue: "a length is cut short" }
    const end = at + 4 + view.getUint32(at)
    if (end > bytes.length) return { issue: "a message is cut short" }
    const message = decodeMessage(bytes.subarray(at + 4, end))
    if (message._tag === "Malformed") return { issue: message.problem }
    messages.push(message)
    at = end
  }
  return { log, messages }
}
