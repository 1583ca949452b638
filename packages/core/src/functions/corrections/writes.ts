/** Gives the writes of `db` the effect that they will have once the collection is migrated, and all cascades have ended. */
import * as Effect from "effect/Effect"
import type { Read, SingleOperation } from "@distri/store/command/Command"
import { DuplicateKey } from "@distri/store/command/Refusal"
import { haveSameKeys, keysOf } from "@distri/store/state/IndexKeys"
import { uniqueValues } from "@distri/store/state/Indexes"
import type { Index, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { isObject } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import type { Any } from "../../database/collection/Collection.ts"
import { selectionOf } from "../../database/collection/internal/transaction/validators.ts"
import { fieldsIn } from "../../database/collection/internal/upgrades/differences.ts"
import { suppliedBy } from "../../database/collection/internal/upgrades/supplied.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Applied } from "../references/checks.ts"
import { collect, correctionFor, type Reading } from "./reads.ts"
import { type Correction, getStored, pathsOf, scan } from "./scan.ts"
import { upgraded, upgradesFor } from "./upgraded.ts"

/** The steps of an attempt. Its commit validates what they read. */
export interface Steps extends Reading {
  /** Reads the documents as they are stored. */
  readonly findStored: (read: Read) => Effect.Effect<ReadonlyArray<Stored>>
  /** Without rules and checks, but with its cascade. */
  readonly store: (operation: SingleOperation) => Effect.Effect<unknown, DbError>
}

/**
 * Stores the correction of each document that `operation` concerns in either form, so that the store can take it from
 * there. `ruled` are the fields that the rules of its writer test.
 */
export const prepare = Effect.fnUntraced(function* (
  steps: Steps,
  definition: Any,
  operation: DbOperation,
  ruled: ReadonlyArray<string>
) {
  if (operation._tag === "Batch" || operation._tag === "AddDocument") return
  const read = selectionOf(operation)
  const condition = "if" in operation ? fieldsIn(operation.if) : []
  const tested = { filter: read.filter, paths: [...pathsOf(read), ...condition, ...ruled] }
  // A corrected document may no longer match, and then the next one moves within the limit.
  for (let changed = 1; changed > 0;) {
    const correction = yield* correctionFor(steps, definition, tested)
    if (correction === undefined) return
    const state =
      "id" in operation ? undefined : yield* collect(steps, definition, correction, read, tested)
    const shown = state ? yield* steps.readerOf(state).find(definition, read) : []
    const matches = [...(yield* steps.findStored(read)), ...shown]
    changed = 0
    for (const id of new Set(matches.map(({ document }) => document._id)))
      if (yield* storeCorrection(steps, definition, correction, id)) changed += 1
    if (read.limit === undefined) return
  }
})

const storeCorrection = Effect.fnUntraced(function* (
  { source, store }: Steps,
  { collection }: Any,
  { apply }: Correction,
  id: string
) {
  const stored = yield* getStored(source(), collection, id)
  const shown = stored && (yield* apply(stored))
  if (shown === stored) return false
  yield* store(
    shown === undefined
      ? { _tag: "DeleteDocument", collection, id }
      : { _tag: "UpdateDocument", collection, id, replace: shown.document }
  )
  return true
})

/** Fails if an outdated document will have a unique key that the write has just taken. `get` is a step of the attempt. */
export const checkUnique = Effect.fnUntraced(function* (
  { after: source, changes, definition }: Applied,
  get: (collection: string, id: string) => Effect.Effect<unknown>
) {
  if (suppliedBy(definition) === undefined) return
  const { collection } = definition
  for (const index of Tree.get(source.state.collections, collection)!.indexes) {
    if (!index.unique) continue
    const upgrades = yield* upgradesFor(source, definition, { filter: {}, paths: index.columns })
    if (upgrades === undefined) continue
    const written: Array<Document> = []
    for (const { after, before } of changes) {
      const earlier = before && (yield* upgraded(definition, before))
      if (after && !(earlier && haveSameKeys(index, earlier.document, after.document)))
        written.push(after.document)
    }
    const taken = new Set(written.flatMap((document) => valuesOf(index, document)))
    if (taken.size === 0) continue
    let id: string | undefined
    yield* scan(source, upgrades, { collection, filter: near(index, written) }, (match, stored) => {
      if (match !== stored && valuesOf(index, match.document).some((each) => taken.has(each)))
        id ??= match.document._id
    })
    if (id === undefined) continue
    yield* get(collection, id)
    return yield* new DuplicateKey({ collection, index: index.name, id })
  }
})

const valuesOf = (index: Index, document: Document) => {
  const found = keysOf(index, document)
  return found._tag === "Keys" ? uniqueValues(index, document, found.keys) : []
}

/** Matches at least the documents that share a key with one of `written`. */
const near = ({ columns }: Index, written: ReadonlyArray<Document>): Fields =>
  Object.fromEntries(
    columns.flatMap((column) => {
      const values = written.map((document) => document[column])
      const isPlain = values.every(
        (each) => each != null && !isObject(each) && !Array.isArray(each)
      )
      return isPlain ? [[column, { $in: [...new Set(values)] }]] : []
    })
  ) as Fields
