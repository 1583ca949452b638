/** Gives the writes of `db` the effect that they will have once the collection is migrated, and all cascades have ended. */
import * as Effect from "effect/Effect"
import type { Read, SingleOperation, Update } from "@distri/store/command/Command"
import * as Selection from "@distri/store/query/Selection"
import type { Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { equals } from "@distri/store/value/Compare"
import type { Any } from "@distri/database/collection/schema/Definition"
import { selectionOf, validatorOf } from "@distri/database/collection/validators"
import { see } from "@distri/database/collection/upgrades/conversion"
import * as Differences from "@distri/database/collection/upgrades/differences"
import { hasPath, pathsReadBy, tryUpdate } from "@distri/database/collection/upgrades/oldValues"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Orphans } from "../references/orphans.ts"
import { keptIn } from "../references/storage.ts"
import { preload } from "../stored/preload.ts"
import { getStored, pathsOf, type Source } from "../stored/scan.ts"
import { upgraded } from "../stored/upgraded.ts"
import { collect, correctionFor, orphansOf, type Reading } from "./reads.ts"

/** The operations of a transaction. Its commit validates what they read. */
export interface Steps extends Reading {
  /** Reads the documents as they are stored. */
  readonly findStored: (read: Read) => Effect.Effect<ReadonlyArray<Stored>>
  readonly onCorrection: (definition: Any, stored: Stored) => void
  /** Without rules and checks, but with its cascade. */
  readonly store: (operation: SingleOperation) => Effect.Effect<unknown, DbError>
}

/** An update or a delete, with what it depends on. */
interface Write {
  readonly definition: Any
  readonly read: Read
  readonly id: string | undefined
  readonly update: Update | undefined
  readonly tested: Differences.Tested
  /** The paths whose old values its operators or its condition use, and that an upgrade or a default may supply. */
  readonly inputs: ReadonlyArray<string>
}

/**
 * Stores the correction of each document for which `operation` would otherwise have another effect. Returns the
 * operation to apply after that. `ruled` are the fields that the rules of its writer test.
 */
export const prepare = Effect.fnUntraced(function* (
  steps: Steps,
  definition: Any,
  operation: DbOperation,
  ruled: ReadonlyArray<string>
): Effect.fn.Return<DbOperation, DbError> {
  if (operation._tag === "Batch" || operation._tag === "AddDocument") return operation
  const write = describe(definition, operation, ruled)
  // A corrected document may no longer match, and then the next one moves within the limit. The cascade of a
  // correction may rewrite an orphan, which then matches as it is stored.
  const mayMatchOthers =
    "filter" in operation && (write.read.limit ?? keptIn(steps.source().state)) !== undefined
  for (let isDone = false; !isDone;)
    isDone = (yield* storeCorrections(steps, write)) === 0 || !mayMatchOthers

  const { inputs, read } = write
  // The commit validates the matches of these writes anyway.
  if (!("id" in operation) || inputs.length === 0 || validatorOf(operation)) return operation
  // The others are applied again at the commit, when another write may have removed a field. A condition notices
  // that, and unlike a read, it lets increments commit without conflicts.
  const [found] = definition.upgrades?.length ? [] : yield* peek(steps.source(), write)
  if (found === undefined || !inputs.every((path) => hasPath(found.document, path)))
    return yield* Effect.as(steps.findStored(read), operation)
  const present = Object.fromEntries(inputs.map((path) => [path, { $exists: true }]))
  return { ...operation, if: operation.if ? { $and: [operation.if, present] } : present }
})

const describe = (
  definition: Any,
  operation: SingleOperation,
  ruled: ReadonlyArray<string>
): Write => {
  const read = selectionOf(operation)
  const condition = "if" in operation ? Differences.fieldsIn(operation.if) : []
  const update =
    operation._tag === "UpdateDocument" || operation._tag === "UpdateDocuments"
      ? operation
      : undefined
  const supplied = suppliedBy(definition)
  const used = supplied && update ? [...condition, ...pathsReadBy(update)] : condition
  return {
    definition,
    read,
    id: "id" in operation ? operation.id : undefined,
    update,
    tested: { filter: read.filter, paths: [...pathsOf(read), ...condition, ...ruled] },
    inputs: used.filter((path) => supplied?.differences(Differences.fieldOf(path)))
  }
}

/** Returns their number. */
const storeCorrections = Effect.fnUntraced(function* (steps: Steps, write: Write) {
  const { definition, inputs, read, tested } = write
  const correction = yield* correctionFor(steps, definition, tested)
  if (correction === undefined && inputs.length === 0 && !definition.upgrades?.length) return 0
  const state =
    correction && write.id === undefined
      ? yield* collect(steps, definition, correction, read, tested)
      : undefined
  const shown = state ? yield* steps.readerOf(state).find(definition, read) : []
  const matches = [...(yield* peek(steps.source(), write)), ...shown]
  const orphans = yield* orphansOf(steps, definition)
  const ids = matches.map(({ document }) => document._id)
  yield* preload(steps.source(), read.collection, ids)
  if (orphans) yield* orphans.preload(definition, matches)
  let count = 0
  for (const id of new Set(ids)) {
    // The cascade of an earlier correction may have changed it.
    const stored = yield* getStored(steps.source(), read.collection, id)
    const needed = stored && (yield* correctionOf(write, stored, orphans))
    if (needed === undefined) continue
    if (count++ === 0) yield* steps.findStored(read)
    steps.onCorrection(definition, stored!)
    yield* steps.store(needed)
  }
  // Whether a cascade will reach the document depends on its contents.
  if (count === 0 && orphans && write.id !== undefined) yield* steps.findStored(read)
  return count
})

/** The stored matches, without recording a read. If the store refuses it, the write itself reports that. */
const peek = (source: Source, { id, read }: Write): Effect.Effect<ReadonlyArray<Stored>> => {
  if (id !== undefined)
    return Effect.mapEager(getStored(source, read.collection, id), (it) => (it ? [it] : []))
  const { collections, time } = source.state
  const [selection, collection] = [Selection.parse(read), Tree.get(collections, read.collection)]
  if (selection._tag !== "Selection" || collection === undefined) return Effect.succeed([])
  const selecting = source.run(() => Selection.select(selection, collection, time))
  return Effect.map(selecting, (found) => ("_tag" in found ? [] : found))
}

const correctionOf = Effect.fnUntraced(function* (
  write: Write,
  stored: Stored,
  orphans: Orphans | undefined
): Effect.fn.Return<SingleOperation | undefined> {
  const { definition } = write
  const place = { collection: definition.collection, id: stored.document._id }
  const current = yield* upgraded(definition, stored)
  const shown = orphans ? yield* orphans.correct(definition, current) : current
  if (shown === undefined) return { _tag: "DeleteDocument", ...place }
  if (shown === stored || (shown === current && !(yield* needsUpgrade(write, stored, current))))
    return undefined
  return { _tag: "UpdateDocument", ...place, replace: shown.document }
})

/** A correction holds the whole document, and a commit has a limited size. So it is stored only if it matters. */
const needsUpgrade = Effect.fnUntraced(function* (write: Write, stored: Stored, current: Stored) {
  const { definition, inputs, tested, update } = write
  const seen = new Map<string, Differences.Difference>()
  Differences.note(seen, stored.document, current.document)
  if (Differences.misread(tested, (field) => seen.get(field)).length > 0) return true
  if (update === undefined) return false
  const [actual, wanted] = [stored, current].map(({ document }) => tryUpdate(document, update))
  if (actual === undefined || wanted === undefined) return true
  if (equals(actual, wanted)) return false
  const targets = Object.values(update.rename ?? {}).map(String)
  const fields = [...inputs, ...targets].map(Differences.fieldOf)
  if (fields.some((field) => !equals(actual[field], wanted[field]))) return true
  // Reads still fill in the other defaults, but an upgrade would run on the updated values.
  return (yield* see(definition.document, stored.document)) === undefined
})
