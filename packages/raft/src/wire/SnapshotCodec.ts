/** Encodes and decodes snapshot metadata. Messages and disk records contain it, so the layout is fixed. */
import { compareIds, type IncarnationId } from "../IncarnationId.ts"
import type { Configuration } from "../membership/Configuration.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"
import type { Reader } from "./Reader.ts"
import type { Writer } from "./Writer.ts"

export const writeSnapshot = (writer: Writer, snapshot: SnapshotMeta): void => {
  writer.varint(snapshot.index)
  writer.varint(snapshot.term)
  writer.varint(snapshot.time)
  writeConfiguration(writer, snapshot.configuration)
  writer.string(snapshot.reference)
  writer.varint(snapshot.bytes)
  writer.string(snapshot.digest)
}

export const readSnapshot = (reader: Reader): SnapshotMeta => ({
  index: reader.varint(),
  term: reader.varint(),
  time: reader.varint(),
  configuration: readConfiguration(reader),
  reference: reader.string(),
  bytes: reader.varint(),
  digest: reader.string()
})

export const writeConfiguration = (writer: Writer, configuration: Configuration): void => {
  writeIds(writer, configuration.voters)
  writeIds(writer, configuration.votersOutgoing)
  writeIds(writer, configuration.learners)
  writeIds(writer, configuration.learnersNext)
  writer.boolean(configuration.autoLeave)
}

const readConfiguration = (reader: Reader): Configuration => ({
  voters: readIds(reader),
  votersOutgoing: readIds(reader),
  learners: readIds(reader),
  learnersNext: readIds(reader),
  autoLeave: reader.boolean()
})

const writeIds = (writer: Writer, ids: ReadonlyArray<IncarnationId>): void => {
  writer.varint(ids.length)
  for (const id of ids) writer.string(id)
}

/** Even an empty string takes one byte, for its length. */
const idMinBytes = 1

const readIds = (reader: Reader): ReadonlyArray<IncarnationId> => {
  const ids: Array<IncarnationId> = []
  const count = reader.listLength(idMinBytes)
  while (ids.length < count && reader.error === undefined) {
    const id = reader.string()
    const previous = ids.at(-1)
    if (previous !== undefined && compareIds(previous, id) >= 0) reader.fail("ids are not in order")
    ids.push(id)
  }
  return ids
}
