/**
 * Stores the bound that is in force for each collection. The collection of these records is a stored format.
 *
 * A program only declares a bound. It comes into force with a new collection, or by an operator's command. A node may
 * relax it, but never tightens it, so no deploy and no rollback deletes more than was confirmed (KP5, KP6).
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type { State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { isLogFault } from "@distri/log/leaderTask"
import * as Collection from "../../collection/Collection.ts"
import { storedDefinition } from "../../collection/createCollection.ts"
import type { Bound } from "../../collection/schema/keep.ts"
import type { Documents } from "../../protocol/Documents.ts"
import type { MissingIndex } from "../../protocol/MissingIndexes.ts"
import { boundsCollection as collection } from "../replica/systemCollections.ts"

/** `_id` is the name of the bounded collection. */
export class Bounds extends Collection.make(collection, {
  document: Schema.Struct({
    _id: Schema.String,
    newest: Schema.Int,
    by: Schema.String,
    per: Schema.optionalKey(Schema.String)
  })
}) {}

/** Every node has these records in memory, also with an engine. */
export const recordIn = ({ collections }: State, name: string): Stored | undefined => {
  const records = Tree.get(collections, collection)
  return records && Tree.get(records.documents, name)
}

/** The higher of the declared and the stored bound. Undefined unless both exist, and name the same fields. */
export const inForce = (state: State, definition: Collection.Any): Bound | undefined => {
  const declared = definition.declaredBound
  const stored = recordIn(state, definition.collection)?.document as Bound | undefined
  return declared && stored?.by === declared.by && stored.per === declared.per
    ? { ...declared, newest: Math.max(stored.newest, declared.newest) }
    : undefined
}

export const describeBound = ({ by, newest, per }: Bound): string =>
  `newest ${newest} by ${by}${per === undefined ? "" : ` per ${per}`}`

/** Undefined unless the declared bound waits for an operator. */
export const missingBound = (
  state: State,
  definition: Collection.Any
): MissingIndex | undefined => {
  const { collection: name, declaredBound: declared } = definition
  const exists = Tree.get(state.collections, name) !== undefined
  if (!exists || inForce(state, definition)?.newest === declared?.newest) return undefined
  const what = `the bound (${describeBound(declared!)})`
  return { collection: name, what, command: `distri db keep ${name}` }
}

export const createBounds = { _tag: "CreateCollection", collection } as const

export const storeBound = ({ collection: id, declaredBound }: Collection.Any) =>
  ({
    _tag: "UpdateDocument",
    collection,
    id,
    replace: { _id: id, ...declaredBound },
    upsert: true
  }) as const

/** Creates the collection together with its bound, unless it exists. The caller's own creation reports any mistake. */
export const createWithBound = (documents: Documents, definition: Collection.Any) => {
  const creation = { _tag: "CreateCollection", ...storedDefinition(definition) } as const
  const creating = documents.execute(createBounds).pipe(
    Effect.catchTag("CollectionExists", () => Effect.void),
    Effect.andThen(
      documents.execute({ _tag: "Batch", operations: [creation, storeBound(definition)] })
    ),
    Effect.catchTag("BatchRefused", () => Effect.void)
  )
  return Effect.catchTag(
    documents.describe(definition.collection),
    "CollectionNotFound",
    () => creating
  )
}

/** Raises or removes the stored bound, if this node's definition keeps documents that it would delete. */
export const relaxBound = (
  documents: Documents,
  current: () => State,
  definition: Collection.Any
): Effect.Effect<void> => {
  const { collection: id } = definition
  if (recordIn(current(), id) === undefined) return Effect.void
  return Effect.gen(function* () {
    const [record, bound] = [recordIn(current(), id), inForce(current(), definition)]
    if (record === undefined || record.document["newest"] === bound?.newest) return
    const change = bound
      ? storeBound(definition)
      : ({ _tag: "DeleteDocument", collection, id } as const)
    yield* documents.execute({ ...change, ifRev: record.rev })
    yield* Effect.logWarning(
      `the bound of "${id}" (${describeBound(record.document as never)}) is ${bound ? `raised to ${bound.newest}, which this node declares` : "lifted, because this node does not declare it"}`
    )
  }).pipe(
    Effect.retry({
      while: (error) => isLogFault(error) || error._tag === "RevisionMismatch",
      schedule: Schedule.spaced("100 millis")
    }),
    Effect.catchTag("DocumentNotFound", () => Effect.void),
    Effect.catch(({ message }) =>
      Effect.logError(`the stored bound of "${id}" differs from this node's, and stays: ${message}`)
    )
  )
}
