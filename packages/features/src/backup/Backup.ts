/**
 * Reads a backup, or makes one from the data folder of a stopped node, and restores its collections into a
 * running cloud. See `docs/operating/backup.md`.
 *
 * A backup is a snapshot of the database, in the format that nodes send each other. The service `TakeBackup`
 * and `Database.backup` produce one. The option `restore` of `CloudNode` bootstraps a new cloud from one.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { applyBatch } from "@distri/store/apply/apply"
import type { CreateCollection } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { forgetMax } from "@distri/store/command/Limits"
import {
  CollectionExists,
  CollectionNotFound,
  DocumentNotFound,
  InvalidDocument,
  RevisionMismatch
} from "@distri/store/command/Refusal"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Base from "@distri/store/state/Base"
import { definitionOf } from "@distri/store/state/Builds"
import { digest } from "@distri/store/state/Digest"
import { keysOf } from "@distri/store/state/IndexKeys"
import { empty, type State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { equals } from "@distri/store/value/Compare"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import type { Document } from "@distri/store/value/Value"
import { toLogEntry } from "@distri/log/raft/committedEntries"
import { Disk } from "@distri/log/storage/Disk"
import { inspectFolder } from "@distri/log/storage/Recovery"
import * as Options from "@distri/rpc/base/Options"
import * as Sha256 from "@distri/rpc/base/sha256"
import { bulkLoad, type LoadOptions, loadOptions, newKey } from "@distri/database/caller/BulkLoad"
import {
  DatabaseFull,
  type ReadError,
  type WriteError
} from "@distri/database/protocol/DatabaseError"
import type { Documents } from "@distri/database/protocol/Documents"
import { declaredKeyPrefix } from "@distri/database/protocol/swapKey"
import { FileRecords, referencesIn } from "@distri/database/node/files/fileRecords"
import { mentionedIds } from "@distri/database/node/files/mentionedIds"
import { decodeAll } from "@distri/database/node/replica/replica"
import { deleteOthers, shrink } from "@distri/database/node/restoreRoom"
import { sizerFor } from "@distri/database/node/writes/sizer"
import * as Snapshots from "@distri/database/node/replica/snapshots"
import {
  isSystemCollection,
  liftBound,
  schedulesCollection
} from "@distri/database/node/replica/systemCollections"
import { BackupError, EmptyFolder } from "./BackupError.ts"

export { BackupError } from "./BackupError.ts"

type Definition = Omit<typeof CreateCollection.Type, "_tag" | "collection">

/** @category models */
export interface Collection<E = never> {
  readonly name: string
  readonly definition: Definition
  readonly count: number
  /** Set if its cloud had files. A restore then reads `documents` twice. */
  readonly mayHaveFiles?: true
  /** The records of those files. With them, a restore also checks the ids of files inside texts and lists. */
  readonly files?: Stream.Stream<Document, E>
  /** Whether its documents own schedules, which only `distri restore` brings back. `restore` then refuses it. */
  readonly hasSchedules?: boolean
  /** In the order of their ids. */
  readonly documents: Stream.Stream<Document, E>
}

/** What a verified backup holds. @category models */
export interface Summary {
  /** The name of the cloud that it was taken from. */
  readonly cluster: string
  readonly version: LogIndex
  /** The timestamp of its last log entry, in ms since 1970. */
  readonly time: number
  /** The hash of the database's state at `version`, as the service `Stats` reports it. */
  readonly digest: string
  /** All collections except the system collections. */
  readonly collections: ReadonlyArray<Omit<Collection, "documents" | "files">>
}

/** A verified backup, in memory. @category models */
export interface Backup extends Summary {
  readonly collections: ReadonlyArray<Collection>
  /** The backup, encoded as a file. */
  readonly bytes: Stream.Stream<Uint8Array>
  /** The database as a value of `@distri/store`. */
  readonly state: State
}

/**
 * Decodes a backup, and verifies its checksums and its digest. `source` names it in errors. `checkMemory` gets the
 * bytes of heap that the backup takes so far, and may fail before it has filled the heap.
 *
 * @category constructors
 */
export const read = Effect.fnUntraced(function* <E, R, E2 = never>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  source = "the input",
  checkMemory: (bytes: number) => Effect.Effect<void, E2> = () => Effect.void
): Effect.fn.Return<Backup, BackupError | E | E2, R> {
  const decoder = Snapshot.makeDecoder(Sha256.make)
  const afterChunk = Effect.andThen(Effect.yieldNow, () => checkMemory(decoder.footprint()))
  const { header, state } = yield* decode(bytes, source, decoder, afterChunk)
  return fromState(state, header.cluster)
})

/**
 * Like `read`, but keeps no documents, so the backup may be larger than the memory.
 *
 * @category constructors
 */
export const verify = <E, R>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  source = "the input"
): Effect.Effect<Summary, BackupError | E, R> =>
  Effect.map(
    Effect.suspend(() => decode(bytes, source, Snapshot.makeVerifier(Sha256.make))),
    summaryOf
  )

/** Runs `bytes` through the decoder, and calls `afterChunk` between them. @internal */
export const decode = Effect.fnUntraced(function* <
  A extends Snapshot.Loaded | Snapshot.Verified,
  E,
  R,
  E2 = never
>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  source: string,
  decoder: Snapshot.Decoder<A>,
  afterChunk: Effect.Effect<void, E2> = Effect.yieldNow
): Effect.fn.Return<A, BackupError | E | E2, R> {
  yield* Stream.runForEachWhile(bytes, (chunk) =>
    decoder.push(chunk) === undefined ? Effect.as(afterChunk, true) : Effect.succeed(false)
  )
  const decoded = decoder.finish()
  if (decoded._tag !== "SnapshotRefused") return decoded
  return yield* new BackupError({
    issue: `${source} is not a readable backup (${decoded.where}: ${decoded.issue}); use a complete, uncompressed file from "distri backup", and a release at least as new as the cloud's`
  })
})

/** @internal */
export const summaryOf = ({
  digest,
  header,
  state
}: Pick<Snapshot.Verified, "digest" | "state"> & {
  readonly header: { readonly cluster: string }
}): Summary => ({
  cluster: header.cluster,
  version: state.index,
  time: state.time,
  digest,
  collections: Array.from(Tree.entries(state.collections), ([name, collection]) => {
    const { indexes, options } = definitionOf(collection)
    const files = Tree.get(state.collections, FileRecords.collection) && {
      mayHaveFiles: true as const
    }
    return { name, definition: { ...options, indexes }, count: Base.size(collection), ...files }
  }).filter(({ name }) => !isSystemCollection(name))
})

const fromState = (state: State, cluster: string): Backup => {
  const summary = summaryOf({ digest: digest(state), header: { cluster }, state })
  const documentsOf = (name: string) =>
    Stream.suspend(() =>
      Stream.fromIterable(Tree.entries(Tree.get(state.collections, name)!.documents))
    ).pipe(Stream.map(([, { document }]) => document))
  const schedules = Tree.get(state.collections, schedulesCollection)?.documents
  const owners = new Set<unknown>()
  for (const [, { document }] of schedules ? Tree.entries(schedules) : [])
    owners.add(document["ownerCollection"])
  return {
    ...summary,
    collections: summary.collections.map((each) => ({
      ...each,
      documents: documentsOf(each.name),
      ...(owners.has(each.name) && { hasSchedules: true }),
      ...(each.mayHaveFiles && { files: documentsOf(FileRecords.collection) })
    })),
    // The format requires `term` and `members`, but a restore does not read them.
    bytes: Snapshots.encode(state, cluster),
    state
  }
}

/**
 * The commands with which a cloud that starts from a backup ends the sessions of the original cloud (BK4).
 * Idempotency keys stay (`keysBefore: 0`), because the writes that they stand for are in the backup. One
 * command deletes about `forgetMax` sessions and results.
 */
export const expireAllSessions = ({
  language,
  sessions,
  time
}: State): ReadonlyArray<Uint8Array> => {
  let sessionsAndResults = 0
  for (const [, { results }] of Tree.entries(sessions)) sessionsAndResults += 1 + results.size
  return Array.from({ length: Math.ceil(sessionsAndResults / forgetMax) }, () =>
    CommandCodec.encode({
      language,
      sender: { _tag: "System" },
      operation: { _tag: "ExpireSessions", sessionsBefore: time, keysBefore: 0 as LogTime }
    })
  )
}

/**
 * Opens the data folder of a stopped node, without changing its log, and locks it until the scope closes.
 *
 * `term` and `version` are those of the last entry: to find the newest of several folders with the same
 * `log` id, compare their terms, then their versions. `backup` replays all entries, including those after the
 * commit index `committed`, because the leader may have acknowledged them without this node learning of it.
 *
 * @category constructors
 */
export const openFolder = Effect.fnUntraced(function* (directory: string) {
  const folder = yield* Effect.catchTag(
    inspectFolder({ disk: yield* Disk, directory }),
    "NoReadableLog",
    ({ issue, reason }) =>
      new (reason === "Empty" ? EmptyFolder : BackupError)({ issue: `${directory} ${issue}` })
  )
  const { cluster, log, node, restored: raftState, snapshot: snapshotBytes } = folder
  const { entries, hardState, snapshot } = raftState
  const last = entries.at(-1) ?? snapshot
  const backup = Effect.gen(function* () {
    // An empty `reference` means that the snapshot has no data.
    const snapshotState =
      snapshot.reference === ""
        ? { ...empty, index: snapshot.index as LogIndex }
        : (yield* read(snapshotBytes, `the snapshot in ${directory}`)).state
    const { issue, supported: decodedEntries } = decodeAll(
      entries
        .filter(({ index }) => index > snapshotState.index)
        .map((entry) => toLogEntry(entry, entry.index))
    )
    if (issue !== undefined)
      return yield* new BackupError({ issue: `${directory}: ${issue}; use a newer release` })
    return fromState(applyBatch(snapshotState, decodedEntries).state, cluster)
  })
  return { node, log, term: last.term, version: last.index, committed: hardState.commit, backup }
})

/** @category models */
export interface RestoreOptions extends LoadOptions {
  /** Deletes the documents that the backup lacks, without cascades, and replaces the others. Default false. */
  readonly drop?: boolean | undefined
}

const checkRestoreOptions = Options.checker<RestoreOptions>("Backup.restore", {
  ...loadOptions,
  drop: Options.boolean
})

/**
 * Writes collections of a backup into a running cloud. A missing collection gets the definition that the node
 * declares, or else the backup's; an existing one keeps its own, also with `drop`. To restore under another name, pass `{ ...collection, name }`.
 *
 * With `onConflict: "fail"` and without `drop`, nothing is written if any of the collections has a document.
 * It suspends the bound (`keep`) of each collection that it writes.
 * The restore is not atomic; to continue an interrupted one, repeat it, with `keep` in place of `fail`.
 *
 * @category combinators
 */
export const restore = Effect.fnUntraced(function* <E, E2 = never>(
  target: Documents<E>,
  collections: ReadonlyArray<Collection<E2>>,
  options: RestoreOptions = {}
) {
  checkRestoreOptions(options)
  const { drop = false, ...loading } = options
  const onConflict = drop ? "replace" : (loading.onConflict ?? "fail")
  for (const { name } of collections.filter(({ hasSchedules }) => hasSchedules))
    return yield* new BackupError({
      issue: `the documents of ${name} own schedules, so nothing was restored; use distri restore, which brings those back, or leave them out with { ...collection, hasSchedules: false }`
    })
  if (onConflict === "fail") yield* requireEmpty(target, collections)
  if (drop)
    for (const each of collections) yield* checkFit(each, yield* describe(target, each.name))
  yield* checkFiles(target, collections, onConflict === "keep")
  const created = new Set<string>()
  const create = Effect.fnUntraced(
    function* (each: Collection<E2>) {
      const { definition, name } = each
      const idempotencyKey = yield* newKey(declaredKeyPrefix)
      const creation = { _tag: "CreateCollection", collection: name, ...definition } as const
      yield* target.execute(creation, { idempotencyKey })
      created.add(name)
      yield* checkFit(each, yield* describe(target, name))
    },
    Effect.catchIf(Schema.is(CollectionExists), () => Effect.void)
  )
  // Only the node knows the declared definitions. In a full database, the deletes must come first.
  for (const each of collections) yield* Effect.catchIf(create(each), isFull, () => Effect.void)
  // The bound of a later collection could cascade into an earlier one.
  for (const { name } of collections.slice(1)) yield* suspendBound(target, name)
  // First, because such a document may take the room or a unique key of the backup's.
  const deleted = yield* Effect.forEach(drop ? collections : [], (each) =>
    Effect.flatMap(describe(target, each.name), (stored) =>
      stored ? deleteOthers(target, each) : Effect.succeed(0)
    )
  )
  const makeRoom = yield* Effect.cached(
    Effect.forEach(onConflict === "replace" ? collections : [], (each) => shrink(target, each))
  )
  const execute: Documents<E | E2>["execute"] = (...request) =>
    Effect.catchIf(target.execute(...request), isFull, () =>
      Effect.andThen(makeRoom, target.execute(...request))
    )
  const writer = { ...target, execute } as Documents<E>
  return yield* Effect.forEach(
    collections,
    Effect.fnUntraced(function* (each, at) {
      const { documents, name } = each
      yield* create(each)
      yield* suspendBound(target, name)
      const counts = yield* bulkLoad(writer, name, documents, { ...loading, onConflict })
      const dropped: { deleted?: number } = drop ? { deleted: deleted[at]! } : {}
      return { collection: name, created: created.has(name), ...counts, ...dropped }
    })
  )
})

/** The stored definition, or undefined if the collection is missing. @internal */
export const describe = <E>(target: Documents<E>, collection: string) =>
  Effect.catchIf(target.describe(collection), Schema.is(CollectionNotFound), () => Effect.undefined)

/** Stops the collection's bound, which would delete restored documents. Returns whether it had one (KP7). @category combinators */
export const suspendBound = <E>(
  target: Documents<E>,
  collection: string
): Effect.Effect<boolean, WriteError | E> =>
  target.execute(liftBound(collection)).pipe(
    Effect.andThen(
      Effect.logWarning(
        `the bound of "${collection}" is suspended, so the collection grows until you run: distri db keep ${collection}`
      )
    ),
    Effect.as(true),
    Effect.catchIf(hasNoBound, () => Effect.succeed(false))
  )

const isFull = (error: unknown): boolean => error instanceof DatabaseFull
const hasNoBound = Schema.is(Schema.Union([CollectionNotFound, DocumentNotFound]))

/** Fails if a document to be written has a file that the cloud does not know (BK16). @category combinators */
export const checkFiles = Effect.fnUntraced(function* <E, E2>(
  target: Documents<E>,
  collections: ReadonlyArray<Collection<E2>>,
  keepsStored: boolean
): Effect.fn.Return<void, BackupError | ReadError | WriteError | E | E2> {
  for (const { documents, files, name } of collections.filter(({ mayHaveFiles }) => mayHaveFiles)) {
    // An id that the backup has no file for is only a text.
    const known = new Set<string>()
    if (files !== undefined)
      yield* Stream.runForEach(files, ({ _id, state }) =>
        Effect.succeed(state === "stored" && known.add(_id))
      )
    yield* documents.pipe(
      Stream.map((document) => filesOf(document, known)),
      Stream.filter((probe) => probe.files.length > 0),
      Stream.mapEffect((probe) => requireFiles(target, name, probe, keepsStored), {
        concurrency: 32
      }),
      Stream.runDrain
    )
  }
})

const requireEmpty = Effect.fnUntraced(function* <E>(
  target: Documents<E>,
  collections: Summary["collections"]
) {
  const nonEmpty = yield* Effect.filter(collections, ({ name }) =>
    target.count(name).pipe(
      Effect.map((count) => count > 0),
      Effect.catchIf(Schema.is(CollectionNotFound), () => Effect.succeed(false))
    )
  )
  if (nonEmpty.length > 0)
    return yield* new BackupError({
      issue: `the cloud already has documents in ${nonEmpty.map(({ name }) => name).join(", ")}, so nothing was restored; choose whether to keep or replace documents with the same id, or to drop the collections first`
    })
})

/** Fails if the documents do not fit `stored`, which may be stricter than their definition in the backup (BK5). @internal */
export const checkFit = Effect.fnUntraced(function* <E>(
  { definition, documents, name }: Collection<E>,
  stored: Definition | undefined,
  subject = `the backup of ${name}`
) {
  const refuse = (problem: string, fix: string) =>
    new BackupError({ issue: `${subject} ${problem}, so nothing was restored; ${fix}` })
  const max = stored?.documentsMax ?? Infinity
  if (max < (definition.documentsMax ?? Infinity) && (yield* Stream.runCount(documents)) > max)
    return yield* refuse(
      `has more than the ${max} documents that it may hold`,
      "raise documentsMax"
    )
  if (stored?.bytesMax !== undefined) {
    const sizeOf = yield* sizerFor(stored)
    const sizes = Stream.map(documents, (document) => sizeOf(document).bytesMax)
    if ((yield* Stream.runSum(sizes)) > stored.bytesMax)
      return yield* refuse(
        `has more than the ${stored.bytesMax} bytes that it may hold`,
        "raise bytesMax"
      )
  }
  for (const index of stored?.indexes ?? []) {
    const isAlike = definition.indexes?.some((it) => it.unique && equals(it.keys, index.keys))
    if (!index.unique || isAlike) continue
    const seen = new Set<string>()
    yield* Stream.runForEach(documents, (document) => {
      const found = keysOf({ ...index, unique: true }, document)
      // Each key ends with the id.
      const keys =
        found._tag === "Keys" && found.keys.map((it) => it.slice(0, -document._id.length))
      if (keys && !keys.some((key) => seen.has(key)))
        return Effect.sync(() => keys.forEach((key) => seen.add(key)))
      return refuse(
        `violates the unique index "${index.name}" at "${document._id}"`,
        "restore it under another name, repair it there, and import it"
      )
    })
  }
})

/** A document with the same id, which has each file of `document` as a value. */
const filesOf = (document: Document, known: ReadonlySet<string>) => {
  const values = referencesIn(document).filter(({ isBare }) => !isBare)
  const others = mentionedIds(document)
  for (const { fileId } of values) others.delete(fileId)
  const mentions = [...others].filter((id) => known.has(id)).map((fileId) => ({ fileId }))
  return { _id: document._id, files: [...values, ...mentions].map((file) => ({ ...file })) }
}

const isUnchanged = Schema.is(
  Schema.Union([CollectionNotFound, DocumentNotFound, RevisionMismatch])
)

/**
 * Sends a write that cannot take effect, since no document has revision 0. The node checks its files first, and holds
 * them, so none goes before the real write (BK16).
 */
const requireFiles = Effect.fnUntraced(function* <E>(
  target: Documents<E>,
  collection: string,
  document: Document,
  keepsStored: boolean
) {
  const id = String(document["_id"])
  const stored = Effect.catchIf(target.get(collection, id), isUnchanged, () => Effect.succeedNone)
  if (keepsStored && (yield* stored)._tag === "Some") return
  const issue = `the document "${id}" of ${collection} has a file that this cloud does not know, so nothing was restored; start a new cloud from the backup (distri restore --data), which knows its files`
  yield* target
    .execute({ _tag: "UpdateDocument", collection, id, replace: document, ifRev: 0 as LogIndex })
    .pipe(
      Effect.catchIf(isUnchanged, () => Effect.void),
      Effect.catchIf(Schema.is(InvalidDocument), () => new BackupError({ issue }))
    )
})
