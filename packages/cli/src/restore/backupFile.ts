/** Reads a backup without running out of memory: as streams of its collections, or whole if it fits. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { sumAll } from "effect/Number"
import { Backup } from "@distri/core"
import { Load } from "@distri/rpc/base/Load"
import * as Sha256 from "@distri/rpc/base/sha256"
import { FileRecords } from "@distri/database/node/files/fileRecords"
import { Output } from "@distri/functions/transaction/triggerOutputs"
import {
  declarationsCollection,
  outputsCollection,
  schedulesCollection
} from "@distri/database/node/replica/systemCollections"
import * as NodeLoad from "@distri/node/NodeLoad"
import * as Chunks from "@distri/store/snapshot/Chunks"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Base from "@distri/store/state/Base"
import { definitionOf } from "@distri/store/state/Builds"
import { uniqueValues } from "@distri/store/state/Indexes"
import * as Tree from "@distri/store/tree/Tree"
import * as Packed from "@distri/store/value/Packed"
import type { Document } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import { Duplicates } from "../terminal/duplicates.ts"
import * as Files from "../terminal/Files.ts"
import { formatBytes, formatNumber, plural } from "../terminal/Output.ts"
import { failCommand, type UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"

const programBytes = 64 * 1024 * 1024

/** Returns a function that fails if a database of this size would fill the heap. */
export const memoryCheck = Effect.map(Effect.provide(Load, NodeLoad.layer), ({ memory }) => {
  const { heapBytes } = memory!
  // Building the indexes takes more for a while. A node lets its database grow to 0.4 of its heap.
  const maxBytes = 0.6 * Math.max(heapBytes - programBytes, heapBytes / 4)
  return (needed: number, issue: (heap: string) => string): Effect.Effect<void, UserError> =>
    needed <= maxBytes ? Effect.void : failCommand(issue(formatBytes(heapBytes)))
})

/** Reads a backup for nodes that hold all of it. The heap of this process stands for theirs. */
export const load = Effect.fnUntraced(function* <E, R>(
  bytes: Stream.Stream<Uint8Array, E, R>,
  file: string
) {
  const [source, check] = [Files.inputNameOf(file), yield* memoryCheck]
  const checkMemory = (needed: number) =>
    check(
      needed,
      (heap) =>
        `${source} does not fit into a heap of ${heap}, and without PostgreSQL each node holds all of it. Use "distri engine copy --to postgres://…". If the nodes have more memory, run this command with as much, and with NODE_OPTIONS=--max-old-space-size=MIB`
    )
  // A document takes more memory than its encoding.
  yield* checkMemory((yield* Files.sizeOf(file)) ?? 0)
  return yield* Backup.read(bytes, source, checkMemory)
})

/** Like `Backup.verify`, and also refuses what only a load would notice: a unique key that occurs twice (PG72). */
export const verifyWithKeys = Effect.fnUntraced(
  function* <R>(bytes: Stream.Stream<Uint8Array, UserError, R>, file: string) {
    const source = Files.inputNameOf(file)
    const duplicates = new Duplicates()
    // Each key begins with its place in this list.
    const issues = ["one idempotency key has results of the versions"]
    const verifier = Snapshot.makeVerifier(Sha256.make, {
      key: (name, { index }) => duplicates.add(`0 ${name}`, `${index}`),
      collection: ({ indexes, name }) => {
        const first = issues.length
        for (const index of indexes)
          issues.push(`the unique index "${index.name}" of "${name}" has one key for the documents`)
        return ({ document }, keys) => {
          for (const [at, index] of indexes.entries())
            for (const values of uniqueValues(index, document, keys[at]!))
              duplicates.add(`${first + at} ${values}`, JSON.stringify(document["_id"]))
        }
      }
    })
    const verified = yield* Backup.decode(
      Stream.tap(bytes, () => duplicates.makeRoom),
      source,
      verifier
    )
    const found = yield* duplicates.find
    if (found === undefined) return Backup.summaryOf(verified)
    return yield* failCommand(
      `no cloud can start from ${source}: ${issues[parseInt(found.key)]} ${found.holders.join(" and ")}; use another backup`
    )
  },
  Effect.scoped,
  Effect.catchTag("PlatformError", ({ message }) =>
    failCommand(
      `cannot compare the unique keys in temporary files (${message}); set TMPDIR to a folder with room`
    )
  )
)

export type Opened = Effect.Success<ReturnType<typeof openCollections>>

/** Verifies a backup. Its collections read their documents from the file again, within the scope. */
export const openCollections = Effect.fnUntraced(function* (file: string, source: Files.Bytes) {
  const isRegular = file !== "-" && (yield* Files.sizeOf(file)) !== undefined
  const path = isRegular ? file : yield* Files.toTemporary(Progress.ofBytes(source, "reading"))
  const offsets = new Map<string, number>()
  const verifier: Snapshot.Decoder<Snapshot.Verified> = Snapshot.makeVerifier(Sha256.make, {
    collection: ({ name }) => void offsets.set(name, verifier.offset())
  })
  const bytes = Progress.ofBytes(Files.read(path), "verifying", yield* Files.sizeOf(path))
  const verified = yield* Backup.decode(bytes, Files.inputNameOf(file), verifier)
  const read = (name: string, count: number) => documentsOf(path, offsets.get(name)!, name, count)
  const records = Tree.get(verified.state.collections, FileRecords.collection)
  const collections = Backup.summaryOf(verified).collections.map(
    (collection): Backup.Collection<UserError> => ({
      ...collection,
      documents: read(collection.name, collection.count),
      ...(records && { files: read(FileRecords.collection, Base.size(records)) })
    })
  )
  const stored = Tree.get(verified.state.collections, schedulesCollection)
  const schedules = stored && {
    definition: { indexes: definitionOf(stored).indexes },
    documents: read(schedulesCollection, Base.size(stored))
  }
  const recorded = Tree.get(verified.state.collections, outputsCollection)
  const listed = recorded ? read(outputsCollection, Base.size(recorded)) : Stream.empty
  // The release that began to record declarations also began to record outputs.
  const outputs =
    Tree.get(verified.state.collections, declarationsCollection) &&
    (yield* Stream.runCollect(Stream.map(listed, (it) => Schema.decodeUnknownSync(Output)(it))))
  return { collections, schedules, outputs }
})

/** The record of the collection is in the chunk at `offset`, and its documents follow it. */
const documentsOf = (file: string, offset: number, name: string, count: number) =>
  Stream.suspend(() => {
    const documents: Array<Document> = []
    let isInside = false
    const reader = Chunks.makeReader((content) => {
      const decoded = Packed.decode(content)
      if (decoded._tag === "Issue") return decoded.issue
      for (const record of decoded.value as ReadonlyArray<ReadonlyArray<unknown>>)
        if (record[0] === "c") isInside = record[3] === name
        else if (record[0] === "d" && isInside) documents.push(record[2] as Document)
      return undefined
    })
    const changed = failCommand(`${file} has changed since it was verified; repeat the command`)
    return Files.read(file, offset).pipe(
      Stream.mapEffect((bytes) =>
        Work.finish(reader.push(bytes)) === undefined
          ? Effect.succeed(documents.splice(0))
          : changed
      ),
      Stream.flattenIterable,
      Stream.concat(Stream.fromEffect(changed)),
      Stream.take(count)
    )
  })

const countDocuments = (collections: Backup.Summary["collections"]) =>
  sumAll(collections.map(({ count }) => count))

/** What a backup holds, as JSON and as text. */
export const summarize = (
  file: string,
  { cluster, collections, digest, time, version }: Backup.Summary
) => {
  const lastEntryTime = new Date(time).toISOString()
  return {
    json: {
      file,
      cluster,
      version,
      digest,
      lastEntry: lastEntryTime,
      collections: collections.map(({ count, name }) => ({ name, documents: count }))
    },
    text: `${plural(countDocuments(collections), "document")} in ${plural(collections.length, "collection")}, version ${formatNumber(version)} of ${lastEntryTime}, digest ${digest}`
  }
}
