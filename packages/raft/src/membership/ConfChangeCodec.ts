/**
 * Encodes and decodes a membership change as the data of a log entry. Later releases must be able to read
 * these bytes, so the first byte is the format version.
 */
import { Reader } from "../wire/Reader.ts"
import { Writer } from "../wire/Writer.ts"
import type { ConfChange, ConfChangeStep } from "./ConfChange.ts"

const formatVersion = 1
// The positions in these two lists are stored in the log, so their order must not change.
const transitions = ["Auto", "JointImplicit", "JointExplicit"] as const
const kinds = ["AddVoter", "AddLearner", "Remove"] as const

export const encodeChange = (change: ConfChange): Uint8Array => {
  const writer = new Writer(8 + 32 * change.changes.length)
  writer.byte(formatVersion)
  writer.byte(transitions.indexOf(change.transition))
  writer.varint(change.changes.length)
  for (const { kind, node } of change.changes) {
    writer.byte(kinds.indexOf(kind))
    writer.string(node)
  }
  return writer.finish()
}

/** Returns undefined if the bytes are malformed or have another format version. */
export const decodeChange = (bytes: Uint8Array): ConfChange | undefined => {
  // After an error, the reader returns zeros and empty values, so one check at the end is enough.
  const reader = new Reader(bytes)
  if (reader.byte() !== formatVersion) return undefined
  const transition = transitions[reader.enumIndex(transitions.length)]!
  const changes: Array<ConfChangeStep> = []
  // Each step takes at least 2 bytes.
  for (let remaining = reader.listLength(2); remaining > 0; remaining--) {
    changes.push({ kind: kinds[reader.enumIndex(kinds.length)]!, node: reader.string() })
  }
  return reader.remaining === 0 && reader.error === undefined ? { transition, changes } : undefined
}
