/**
 * Defines the records of a snapshot, a stored format, and generates them from a state.
 *
 * The order is: the header, each collection followed by its documents, the builds (`buildRecords.ts`), each
 * session followed by its results, the results of one-shot commands (those with an idempotency key instead of a session), and the
 * footer. Collections are sorted by name, documents and sessions by id, a session's results by sequence
 * number, and one-shot results by log index. Equal states therefore produce equal records.
 *
 * An engine that keeps the documents writes the builds first, which every reader accepts. `Summary.ts` says why.
 *
 * Only the definition of an index is stored; its entries are rebuilt from the documents. A document's
 * record, `["d", rev, document]`, has no schema, so that it is read faster. `state/State.ts` explains the
 * fields of the records.
 */
import * as Schema from "effect/Schema"
import { mutationsMax } from "../command/Limits.ts"
import { Refusal } from "../command/Refusal.ts"
import { WrittenV2 } from "../command/Result.ts"
import { userIndexes } from "../state/Collections.ts"
import { digestWith, resultTotals } from "../state/Digest.ts"
import { ofSession as fingerprintSession } from "../state/resultFingerprints.ts"
import type { Build, Collection, Session, State, Stored, StoredResult } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { LogIndex, LogTime } from "../value/LogIndex.ts"
import { sortFields } from "../value/Normal.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { IndexesField, OptionsField, toRecord as buildRecord } from "./buildRecords.ts"

/** The version of the snapshot format. */
export const format = 1

/** The fields of the header that do not come from the state. @category models */
export interface Header {
  /** Identifies the cloud. */
  readonly cluster: string
  /** `term` and `members` are part of the format, but a node always writes 0 and an empty list. */
  readonly term: number
  readonly members: ReadonlyArray<string>
}

/** The magic string, the `format` version, and the snapshot's metadata. @category schemas */
export const HeaderRecord = Schema.Tuple([
  Schema.Literal("distri snapshot"),
  Schema.Natural,
  Schema.Struct({
    cluster: Schema.String,
    term: Schema.Natural,
    members: Schema.Array(Schema.String),
    index: LogIndex,
    time: LogTime,
    language: Schema.Natural
  })
])

/**
 * A collection: the log index of its creation, the log index of its last change, its name, its options and
 * its user-defined indexes.
 *
 * @category schemas
 */
export const CollectionRecord = Schema.Tuple([
  Schema.Literal("c"),
  LogIndex,
  LogIndex,
  Schema.String,
  OptionsField,
  IndexesField
])

const CommandResult = Schema.Union([WrittenV2, Schema.toEncoded(Refusal)])

/** A session: id, owner, lowest unacknowledged sequence number, and time of last use. @category schemas */
export const SessionRecord = Schema.Tuple([
  Schema.Literal("s"),
  Schema.String,
  Schema.String,
  Schema.Natural,
  LogTime
])

/** A result of the preceding session: sequence number, log index, log time and result. @category schemas */
export const ResultRecord = Schema.Tuple([
  Schema.Literal("r"),
  Schema.Natural,
  LogIndex,
  LogTime,
  CommandResult
])

/**
 * A one-shot result: owner and key as one string, log index, log time, operation fingerprint and result.
 * That of a mutation, from language 3 on, also has its position in the command, its `seq` and its outcome.
 *
 * @category schemas
 */
export const KeyRecord = Schema.Tuple([
  Schema.Literal("k"),
  Schema.String,
  LogIndex,
  LogTime,
  Schema.Natural,
  CommandResult,
  Schema.optionalKey(
    Schema.Tuple([
      Schema.Natural.check(Schema.isLessThan(mutationsMax)),
      Schema.Natural,
      Schema.String
    ])
  )
])

/**
 * Counts, the hash of the state (`state/Digest.ts`), and the SHA-256 of the content of the preceding chunks
 * (`Chunks.ts`). `keys` counts the one-shot results.
 *
 * @category schemas
 */
export const FooterRecord = Schema.Tuple([
  Schema.Literal("end"),
  Schema.Struct({
    collections: Schema.Natural,
    documents: Schema.Natural,
    sessions: Schema.Natural,
    keys: Schema.Natural,
    digest: Schema.String,
    sha256: Schema.Uint8Array
  })
])

/** @category constructors */
export const header = (
  { cluster, members, term }: Header,
  { index, language, time }: State
): ReadonlyArray<Value> => [
  "distri snapshot",
  format,
  { cluster, term, members, index, time, language }
]

/** @category constructors */
export const footer = (
  state: State,
  sha256: Uint8Array,
  results = Work.finish(resultTotals(state))
): ReadonlyArray<Value> => [
  "end",
  { ...counts(state, results), digest: digestWith(state, results), sha256 }
]

/** @category getters */
export const counts = (
  state: State,
  { keys, sessions } = { keys: state.keys.size, sessions: state.sessions.size }
) => ({ collections: state.collections.size, documents: state.documents, sessions, keys })

/** A record, and about how many bytes it takes. @category models */
export interface SizedRecord {
  readonly record: ReadonlyArray<Value>
  readonly bytes: number
}

/** Lazily generates the records between the header and the footer. @category constructors */
export function* contents(state: State): Generator<SizedRecord, void> {
  for (const [, collection] of Tree.entries(state.collections)) {
    yield ofCollection(collection)
    const scan = Tree.scan(collection.documents)
    while (scan.next()) yield ofDocument(scan.value)
  }
  for (const build of state.builds) yield ofBuild(build)
  for (const [id, session] of Tree.entries(state.sessions)) {
    // Cache the fingerprint now, so that the digest in the footer need not hash all sessions at once.
    fingerprintSession(id, session)
    yield ofSession(id, session)
    for (const [seq, result] of Tree.entries(session.results)) yield ofResult(seq, result)
  }
  for (const [, name] of Tree.entries(state.keyOrder))
    yield ofKey(name, Tree.get(state.keys, name)!)
}

/** @category constructors */
export const ofCollection = (collection: Collection): SizedRecord => {
  const { name, options, uid: createdIndex, version: changedIndex } = collection
  const indexes = userIndexes(collection).map(({ keys, multi, name, unique }) => ({
    name,
    keys,
    unique,
    multi
  }))
  return withSize(["c", createdIndex, changedIndex, name, sortFields({ ...options }), indexes])
}

/** The approximate overhead of a document's record. */
const recordOverheadBytes = 16

/** @category constructors */
export const ofDocument = ({
  bytes,
  document,
  rev
}: Pick<Stored, "bytes" | "document" | "rev">): SizedRecord => ({
  record: ["d", rev, sortFields(document)],
  bytes: bytes + recordOverheadBytes
})

/** @category constructors */
export const ofBuild = (build: Build): SizedRecord => withSize(buildRecord(build))

/** @category constructors */
export const ofSession = (
  id: string,
  { lowest, owner, seen }: Pick<Session, "lowest" | "owner" | "seen">
): SizedRecord => withSize(["s", id, owner, lowest, seen])

/** @category constructors */
export const ofResult = (seq: number, { index, result, time }: StoredResult): SizedRecord =>
  withSize(["r", seq, index, time, resultToValue(result)])

/** @category constructors */
export const ofKey = (ownerAndKey: string, stored: StoredResult): SizedRecord => {
  const { fingerprint, index, mutation, result, time } = stored
  const record = ["k", ownerAndKey, index, time, fingerprint, resultToValue(result)]
  if (mutation !== undefined) record.push([mutation.position, mutation.seq, mutation.outcome])
  return withSize(record)
}

const resultToValue = (result: StoredResult["result"]): Value => sortFields(result as Fields)

const withSize = (record: ReadonlyArray<Value>): SizedRecord => ({
  record,
  bytes: JSON.stringify(record).length
})
