/**
 * The wire format of a Raft message: format version, tag, sender, receiver, term and the fields of that tag.
 * The caller adds the frame, with the length and the id of the log.
 *
 * Every message has exactly one encoding, and any other bytes decode to `Malformed`. Checking a message
 * against the protocol is left to `step` in `Raft.ts`.
 */
import type { App, Message } from "../Message.ts"
import type { IncarnationId } from "../IncarnationId.ts"
import type { Term } from "../LogIndex.ts"
import {
  type Decode,
  type EntryLimit,
  estimateEntriesBytes,
  readEntries,
  writeEntries
} from "./EntryCodec.ts"
import { copyToSlab } from "./copyToSlab.ts"
import type { Malformed } from "./Malformed.ts"
import { Reader } from "./Reader.ts"
import { readSnapshot, writeSnapshot } from "./SnapshotCodec.ts"
import { Writer } from "./Writer.ts"

const formatVersion = 1
/** The tag is the byte after the format version. */
const tagOffset = 1
/** The writer's initial capacity, apart from entries. It grows if needed. */
const baseCapacity = 128

/** A tag is encoded as its index in this list, so add new tags at the end. */
const tags = [
  "App",
  "AppResp",
  "Heartbeat",
  "HeartbeatResp",
  "Vote",
  "VoteResp",
  "PreVote",
  "PreVoteResp",
  "Snap",
  "TimeoutNow",
  "TransferLeader",
  "ReadIndex",
  "ReadIndexResp"
] as const satisfies ReadonlyArray<Message["_tag"]>

/** @category constructors */
export const encodeMessage = (message: Message): Uint8Array => {
  const writer = new Writer(
    baseCapacity + (message._tag === "App" ? estimateEntriesBytes(message.entries) : 0)
  )
  writer.byte(formatVersion)
  writer.byte(tags.indexOf(message._tag))
  writer.string(message.from)
  writer.string(message.to)
  writer.varint(message.term)
  writeBody(writer, message)
  return writer.finish()
}

/**
 * Never throws. The entries of an App (AppendEntries message) are views of one copy of `bytes`, so the
 * caller may reuse its buffer. The copy stays in memory as long as any of those entries does. An entry
 * longer than `limit.entryMaxBytes` (without `limit`, Raft's default) makes the message `Malformed`.
 *
 * @category constructors
 */
export const decodeMessage: Decode<Message> = (
  bytes: Uint8Array,
  limit?: EntryLimit
): Message | Malformed => {
  const isApp = bytes[tagOffset] === tags.indexOf("App")
  const reader = new Reader(isApp ? copyToSlab(bytes) : bytes)
  // After a failure, the reader returns zeros and empty values, and `finish` returns `Malformed`.
  if (reader.byte() !== formatVersion) reader.fail("unknown version")
  const tag = tags[reader.enumIndex(tags.length)]!
  const from = reader.string()
  const to = reader.string()
  const term = reader.varint()
  return reader.finish(readBody(reader, tag, from, to, term, limit))
}

const writeBody = (writer: Writer, message: Message): void => {
  switch (message._tag) {
    case "App":
      return writeApp(writer, message)
    case "AppResp":
      writer.varint(message.index)
      writer.boolean(message.hint !== undefined)
      if (message.hint === undefined) return
      writer.varint(message.hint.index)
      return writer.varint(message.hint.term)
    case "Heartbeat":
      writer.varint(message.commit)
      return writer.varint(message.read)
    case "HeartbeatResp":
      return writer.varint(message.read)
    case "Vote":
    case "PreVote":
      writer.varint(message.lastIndex)
      writer.varint(message.lastTerm)
      writer.boolean(message.transfer)
      writer.varint(message.commit)
      return writer.varint(message.commitTerm)
    case "VoteResp":
    case "PreVoteResp":
      writer.boolean(message.granted)
      writer.varint(message.commit)
      return writer.varint(message.commitTerm)
    case "Snap":
      return writeSnapshot(writer, message.snapshot)
    case "TimeoutNow":
      return
    case "TransferLeader":
      return writer.string(message.transferee)
    case "ReadIndex":
      return writer.varint(message.token)
    case "ReadIndexResp":
      writer.varint(message.token)
      return writer.varint(message.index)
  }
}

const writeApp = (writer: Writer, app: App): void => {
  writer.varint(app.prevIndex)
  writer.varint(app.prevTerm)
  writer.varint(app.commit)
  writeEntries(writer, app.entries, app.prevIndex + 1, app.prevTerm)
}

const readBody = (
  reader: Reader,
  _tag: Message["_tag"],
  from: IncarnationId,
  to: IncarnationId,
  term: Term,
  limit?: EntryLimit
): Message => {
  switch (_tag) {
    case "App":
      return readApp(reader, from, to, term, limit)
    case "AppResp":
      return { _tag, from, to, term, index: reader.varint(), hint: readHint(reader) }
    case "Heartbeat":
      return { _tag, from, to, term, commit: reader.varint(), read: reader.varint() }
    case "HeartbeatResp":
      return { _tag, from, to, term, read: reader.varint() }
    case "Vote":
    case "PreVote":
      return { _tag, from, to, term, ...readVoteRequest(reader) }
    case "VoteResp":
    case "PreVoteResp":
      return { _tag, from, to, term, granted: reader.boolean(), ...readCommitPosition(reader) }
    case "Snap":
      return { _tag, from, to, term, snapshot: readSnapshot(reader) }
    case "TimeoutNow":
      return { _tag, from, to, term }
    case "TransferLeader":
      return { _tag, from, to, term, transferee: reader.string() }
    case "ReadIndex":
      return { _tag, from, to, term, token: reader.varint() }
    case "ReadIndexResp":
      return { _tag, from, to, term, token: reader.varint(), index: reader.varint() }
  }
}

const readCommitPosition = (reader: Reader) => ({
  commit: reader.varint(),
  commitTerm: reader.varint()
})

const readApp = (
  reader: Reader,
  from: IncarnationId,
  to: IncarnationId,
  term: Term,
  limit?: EntryLimit
): App => {
  const prevIndex = reader.varint()
  const prevTerm = reader.varint()
  const commit = reader.varint()
  const entries = readEntries(reader, prevIndex + 1, prevTerm, limit)
  return { _tag: "App", from, to, term, prevIndex, prevTerm, entries, commit }
}

const readHint = (reader: Reader) =>
  reader.boolean() ? { index: reader.varint(), term: reader.varint() } : undefined

const readVoteRequest = (reader: Reader) => ({
  lastIndex: reader.varint(),
  lastTerm: reader.varint(),
  transfer: reader.boolean(),
  ...readCommitPosition(reader)
})
