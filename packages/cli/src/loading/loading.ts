/** Takes the documents of an import or a restore through the data path: first as a dry run, then by `bulkLoad` (DA44). */
import { Client } from "@distri/core"
import { formatIssues } from "@distri/features/admin/services/EditServices"
import { beginDryRun, inBatches, sendBatch } from "@distri/core/operator/bulkEditing"
import { EditRefused, type Load } from "@distri/features/admin/services/BulkEditServices"
import { batchMax } from "@distri/store/command/Limits"
import {
  BatchRefused,
  DocumentNotFound,
  DuplicateKey,
  InvalidDocument,
  OperationRefusal
} from "@distri/store/command/Refusal"
import * as LogIndex from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { failCommand, type UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { inRequests } from "./upgrading.ts"
import { type Checked, explainRefusal, noteIncomplete } from "../db/dataPath.ts"

/** A document without a `line` has an id. */
export interface Item {
  readonly document: Fields
  readonly line?: number
  /** By default, `document` is written whole. */
  readonly operation?: Load["operations"][number]
}

export interface Input {
  readonly name: string
  readonly items: Stream.Stream<Item, UserError>
  /** Whether the command deletes that stored document before the load. */
  readonly isDropped?: (id: string) => boolean
  /** What to do about a reference to a missing document. */
  readonly danglingAdvice?: string
}

/** The document `claimant` needs a unique key of the document `id`, which the dry run may have written. */
export interface Clash {
  readonly id: string
  readonly index: string
  readonly isWritten: boolean
  readonly claimant: unknown
  readonly subject: string
}

type How = Pick<Load, "earlier" | "onConflict" | "origin" | "resets">
type Documents = Client["Service"]["documents"]
type TryBatch = ReturnType<typeof beginDryRun>

/** Fails at the first document that `db` would refuse. `documents` is the target for loading the inputs in their order. */
export const prepare = Effect.fnUntraced(function* (
  checked: Checked,
  all: ReadonlyArray<Input>,
  how: How
) {
  const inputs = all.filter(({ name }) => checked.has(name))
  /** By collection and id: the first document that refers to a missing one. */
  const needed = new Map(inputs.map(({ name }) => [name, new Map<string, string>()]))
  const tryBatch = beginDryRun(yield* Client)
  const runs = yield* Effect.forEach(inputs, (input) =>
    Effect.tap(dryRun(input, how, needed, tryBatch), ({ found }) => refuseClashes(input, found))
  )
  if (runs.some(({ isIncomplete }) => isIncomplete)) yield* noteIncomplete
  for (const { danglingAdvice = "", items, name: collection } of inputs) {
    const missing = needed.get(collection)!
    yield* Stream.runForEachWhile(items, ({ document }) => {
      missing.delete(document["_id"] as string)
      return Effect.succeed(missing.size > 0)
    })
    for (const [id, subject] of missing)
      yield* failCommand(
        explainRefusal(new DocumentNotFound({ collection, id }), subject, "does") + danglingAdvice
      )
  }
  return {
    clashes: runs.flatMap(({ found }) => found),
    /** How many operations would leave their document as it is. */
    unchanged: runs.reduce((sum, { unchanged }) => sum + unchanged, 0),
    documents: targetFor(yield* Client, [...needed.keys()], how)
  }
})

export const subjectOf = (collection: string, { document, line, operation }: Item) => {
  if (line === undefined) return `"${document["_id"]}" of ${collection}`
  return `line ${line}${operation?._tag === "AddDocument" ? ` (the new document "${document["_id"]}")` : ""}`
}

const dryRun = Effect.fnUntraced(function* (
  { danglingAdvice = "", items, name: collection }: Input,
  how: How,
  needed: ReadonlyMap<string, Map<string, string>>,
  tryBatch: TryBatch
) {
  const client = yield* Client
  const replaces = how.onConflict === "replace"
  const operationOf = ({ document }: Item): Load["operations"][number] =>
    replaces && typeof document["_id"] === "string"
      ? { _tag: "UpdateDocument", collection, id: document["_id"], replace: document, upsert: true }
      : { _tag: "AddDocument", collection, document }
  const load = { _tag: "Load", collection, awaited: [...needed.keys()], ...how } as const
  const found: Array<Clash> = []
  let [unchanged, isIncomplete] = [0, false]
  const check = Effect.fnUntraced(function* (batch: ReadonlyArray<Item>) {
    const operations = batch.map((item) => item.operation ?? operationOf(item))
    const sending = send(client, { ...load, operations }, tryBatch)
    const replies = yield* Effect.catchTag(sending, "EditRefused", ({ position, reason }) => {
      // A later document may make room.
      if (replaces && reason._tag === "CollectionFull") return Effect.succeed([])
      const subject = position === undefined ? undefined : subjectOf(collection, batch[position]!)
      const isTaken = reason._tag === "DuplicateKey" && reason.index === "_id"
      const advice = isTaken
        ? "; choose --on-conflict keep or replace"
        : reason._tag === "DocumentNotFound"
          ? danglingAdvice
          : ""
      return failCommand(explainRefusal(reason, subject, "does") + advice)
    })
    if (replies.length > 0)
      unchanged += replies.reduce(
        (rest, it) => rest - it.modified - it.clashes.length,
        batch.length
      )
    isIncomplete ||= replies.some(({ lacks }) => lacks)
    const ids = batch.map(({ document }) => document["_id"])
    for (const { clashes, start } of replies) {
      const skipped = new Set<unknown>(clashes.map(({ position }) => ids[start + position]))
      for (const { id, index, position } of clashes) {
        const at = start + position
        const isWritten = !skipped.has(id) && ids.slice(start, at).includes(id)
        found.push({
          id,
          index,
          isWritten,
          claimant: ids[at],
          subject: subjectOf(collection, batch[at]!)
        })
      }
    }
    for (const { absent, start } of replies)
      for (const { collection: target, id, position } of absent)
        if (needed.get(target)?.has(id) === false)
          needed.get(target)!.set(id, subjectOf(collection, batch[start + position]!))
  })
  yield* Stream.runForEach(Stream.grouped(Progress.ofItems(items, "checking"), batchMax), (group) =>
    Effect.forEach(
      inRequests(group, ({ document }) => document),
      check
    )
  )
  return { found, isIncomplete, unchanged }
})

/** A key becomes free only if the command deletes its holder, or has another version of either document. */
const refuseClashes = Effect.fnUntraced(function* (
  { isDropped, items, name: collection }: Input,
  clashes: ReadonlyArray<Clash>
) {
  if (clashes.length === 0) return
  const versions = new Map(
    clashes.flatMap(({ claimant, id }) => [claimant, id]).map((id) => [id, 0])
  )
  yield* Stream.runForEach(items, ({ document: { _id } }) =>
    Effect.succeed(
      _id !== undefined && versions.has(_id) && versions.set(_id, versions.get(_id)! + 1)
    )
  )
  for (const { claimant, id, index, isWritten, subject } of clashes) {
    if (isDropped?.(id) || versions.get(claimant)! > 1 || versions.get(id)! > Number(isWritten))
      continue
    const refusal = explainRefusal(new DuplicateKey({ collection, id, index }), subject, "does")
    yield* failCommand(`${refusal}; change or delete "${id}"`)
  }
})

/** A refusal has a `position` only if the whole batch may be sent again. */
const send = (client: Client["Service"], load: Load, tryBatch?: TryBatch) =>
  Stream.runCollect(
    inBatches(load.operations, (operations, start) =>
      (
        tryBatch?.({ ...load, operations }) ?? sendBatch(client, { ...load, operations }, false)
      ).pipe(
        Effect.map((reply) => ({ ...reply, start })),
        Effect.catchTag("EditRefused", ({ position, reason }) => {
          const done = tryBatch ? [] : load.operations.slice(0, start)
          return position === undefined || done.some(({ _tag }) => _tag === "AddDocument")
            ? Effect.fail(new EditRefused({ reason }))
            : Effect.fail(new EditRefused({ reason, position: start + position }))
        })
      )
    )
  )

/** Sends the batches of documents for `names` to the data path. Nothing reads the `version` of their results. */
const targetFor = (client: Client["Service"], names: ReadonlyArray<string>, how: How) => {
  const { documents } = client
  const execute: Documents["execute"] = (batch, options) => {
    const [first] = batch._tag === "Batch" ? batch.operations : []
    const at = first?._tag.endsWith("Document") ? names.indexOf(first.collection) : -1
    if (batch._tag !== "Batch" || at < 0) return documents.execute(batch, options)
    const operations = batch.operations as Load["operations"]
    const load = { collection: names[at]!, operations, awaited: names.slice(at), ...how }
    return send(client, { _tag: "Load", ...load }).pipe(
      Effect.map((replies) => ({
        _tag: "Written" as const,
        version: LogIndex.start,
        matched: replies.reduce((sum, { matched }) => sum + matched, 0),
        modified: replies.reduce((sum, { modified }) => sum + modified, 0)
      })),
      Effect.catchTag("EditRefused", (refused) => Effect.fail(toWriteError(refused)))
    )
  }
  // The first write creates a missing collection, with the indexes that the program declares.
  const get: Documents["get"] = (...request) =>
    Effect.catchTag(documents.get(...request), "CollectionNotFound", () => Effect.succeedNone)
  return names.length === 0 ? documents : { ...documents, execute, get }
}

const toWriteError = ({ position, reason: given }: EditRefused) => {
  const issue = given._tag === "DocumentMisfit" ? formatIssues(given.issues) : given.message
  // `bulkLoad` would skip a document after `DocumentNotFound`, which here is about the target of a reference.
  const reason =
    given._tag === "DocumentMisfit" || given._tag === "DocumentNotFound"
      ? new InvalidDocument({ path: "", issue })
      : given
  return position !== undefined && Schema.is(OperationRefusal)(reason)
    ? new BatchRefused({ position, reason })
    : reason
}
