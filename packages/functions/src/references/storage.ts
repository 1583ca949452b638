/**
 * What is left of the cascades that were too large for their mutation. The collection is a stored format.
 *
 * A *remainder* names deleted documents to which others may still refer. One more document, the *marker*, lists the
 * collections in which those cascades have begun. Reads depend only on that, and so not on each step of a cascade.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import type { AddDocument, UpdateDocument } from "@distri/store/command/Command"
import * as Base from "@distri/store/state/Base"
import type { Collection as Kept, State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Collection from "@distri/database/collection/Collection"
import type { Edge, References } from "@distri/database/node/references/references"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import { allIn } from "../stored/records.ts"
import { getStored, type Source } from "../stored/scan.ts"

export const markerId = "marker"

const Remainder = Schema.Struct({
  /** Its depth in the cascade as nine digits, `-`, and a unique text. So it sorts before the marker. */
  _id: Schema.String,
  collection: Schema.String,
  /** The field by which others refer to the documents, and its values. */
  key: Schema.String,
  values: Schema.Array(Schema.String)
})
export type Remainder = typeof Remainder.Type
export type Gone = Omit<Remainder, "_id">

const Marker = Schema.Struct({
  _id: Schema.Literal(markerId),
  collections: Schema.Array(Schema.String),
  /** Those that the nodes which have begun them know, as `collection.path`. */
  references: Schema.Array(Schema.String),
  /** Each cascade that begins changes the marker. */
  begun: Schema.Natural
})

export class Cascades extends Collection.make(`${systemPrefix}cascades-v1`, {
  document: Schema.Union([Remainder, Marker])
}) {}

const { collection } = Cascades

export const remainders = { collection, filter: { _id: { $lt: markerId } } }

/** Of one remainder, and of one read for the documents that refer to them. */
export const valuesMax = 200

/** How long a leader that lacks a reference leaves its cascades to a later one. After that, it was removed. */
export const deployMaxMs = 60 * 60_000

export const chunksOf = (gone: Gone): Array<Gone> =>
  Arr.chunksOf(gone.values, valuesMax).map((values) => ({ ...gone, values }))

/** One for each collection and key. */
export const merge = (all: ReadonlyArray<Gone>): Array<Gone> =>
  Object.values(Arr.groupBy(all, (each) => `${each.collection} ${each.key}`)).map((group) => ({
    ...group[0],
    values: group.flatMap(({ values }) => values)
  }))

const valuesOf = memoize(({ values }: Gone) => new Set(values))

export const names = (gone: Gone, place: Omit<Gone, "values">, value: string): boolean =>
  gone.collection === place.collection && gone.key === place.key && valuesOf(gone).has(value)

/** `unique` is a new id. `parent` is the remainder from which these follow. */
export const addRemainders = (
  gone: Gone,
  unique: string,
  parent?: Remainder
): Array<typeof AddDocument.Type> => {
  const depth = String(parent === undefined ? 0 : parseInt(parent._id) + 1).padStart(9, "0")
  return Arr.chunksOf(gone.values, valuesMax).map((values, at) => ({
    _tag: "AddDocument",
    collection,
    document: { ...gone, _id: `${depth}-${unique}-${at}`, values }
  }))
}

export const nameOf = ({ from, path }: Edge): string => `${from.collection}.${path}`

/** The writes that leave a cascade to the leader. */
export const begin = (references: References, gone: Gone, unique: string) => {
  const edges = [...references.below([gone.collection])].flatMap((name) => references.to(name))
  const mark: typeof UpdateDocument.Type = {
    _tag: "UpdateDocument",
    collection,
    id: markerId,
    upsert: true,
    addToSet: { collections: gone.collection, references: { $each: edges.map(nameOf) } },
    inc: { begun: 1 }
  }
  return [mark, ...addRemainders(gone, unique)]
}

/** Undefined while the collection is empty. By default: unless a cascade is under way. */
export const keptIn = ({ collections }: State, name: string = collection): Kept | undefined => {
  const kept = Tree.get(collections, name)
  return kept !== undefined && Base.size(kept) > 0 ? kept : undefined
}

/** An engine is asked once for each version. */
const known = new WeakMap<Kept, ReadonlyArray<string>>()

/** The collections in which a cascade has begun. */
export const begunIn = (source: Source): Effect.Effect<ReadonlyArray<string>> => {
  const kept = keptIn(source.state)
  if (kept === undefined || known.has(kept)) return Effect.succeed(known.get(kept!) ?? [])
  return Effect.mapEager(getStored(source, collection, markerId), (marker) => {
    const begun = (marker?.document["collections"] ?? []) as ReadonlyArray<string>
    known.set(kept, begun)
    return begun
  })
}

const withoutMarker = memoize((all: ReadonlyArray<Remainder>) =>
  all.filter(({ _id }) => _id !== markerId)
)

/** All remainders, or all notices (`notices.ts`), by the `name` of their collection. */
export const recordsIn = (source: Source, name: string): Effect.Effect<ReadonlyArray<Remainder>> =>
  keptIn(source.state, name)
    ? Effect.mapEager(allIn<Remainder>(source, name), withoutMarker)
    : Effect.succeed([])
