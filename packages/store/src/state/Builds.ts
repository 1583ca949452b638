/**
 * The state of a build: a change of a collection's definition that has to visit every document, and so runs in
 * steps (`apply/builds.ts`).
 *
 * A build fills `partial`, a second collection with the new indexes, in the order of the ids. If `expires`
 * changes, `partial` has all indexes, because their entries refer to records that hold the expiry time.
 */
import type { OperationRefused } from "../command/Refusal.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import * as Collections from "./Collections.ts"
import { isSameIndex } from "./definitions.ts"
import type { IndexSpec } from "./Indexes.ts"
import {
  type Build,
  byText,
  type Collection,
  type Definition,
  type Index,
  type IndexDefinition,
  type RunningBuild,
  type State,
  type Stored
} from "./State.ts"

/** The running or failed build of a collection. @category getters */
export const get = ({ builds }: State, collection: string): Build | undefined =>
  builds.find((build) => build.collection === collection)

/** Replaces the build of `collection`, or removes it. @category combinators */
export const set = (builds: State["builds"], collection: string, build?: Build): State["builds"] =>
  [...builds.filter((each) => each.collection !== collection), ...(build ? [build] : [])].toSorted(
    (a, b) => byText(a.collection, b.collection)
  )

/** @category getters */
export const definitionOf = (collection: Collection): Definition => ({
  options: collection.options,
  indexes: Collections.userIndexes(collection).map(({ keys, name, unique }) => ({
    name,
    keys,
    unique
  }))
})

/** @category predicates */
export const changesExpiry = ({ options }: Collection, target: Definition): boolean =>
  options.expires !== target.options.expires

/** The indexes of `target` that the collection lacks. @category getters */
export const newIndexes = <I extends IndexDefinition>(
  { indexes }: Collection,
  target: ReadonlyArray<I>
): ReadonlyArray<I> => target.filter((index) => !indexes.some(isSameIndex(index)))

/** Whether `partial` has the document of this id, if the collection has it. @category predicates */
export const covers = ({ cursor, last }: Pick<RunningBuild, "cursor" | "last">, id: string) =>
  id <= cursor || id > last

/** The definition of `partial`. @category getters */
export const partialSpec = (
  collection: Collection,
  target: Definition & { readonly indexes: ReadonlyArray<IndexSpec> }
): Collections.CollectionSpec => {
  const { name, uid } = collection
  const { expires } = target.options
  return changesExpiry(collection, target)
    ? { uid, name, options: expires === undefined ? {} : { expires }, indexes: target.indexes }
    : { uid, name, options: {}, indexes: newIndexes(collection, target.indexes) }
}

/** The record of a document in `partial`. @category constructors */
export const toPartial = (
  collection: Collection,
  { partial, target }: Pick<RunningBuild, "partial" | "target">,
  stored: Stored
): ReturnType<typeof Collections.toStored> =>
  changesExpiry(collection, target)
    ? Collections.toStored(partial, stored.document, stored.rev)
    : { _tag: "Stored", stored }

/** Computes `partial` again, for a snapshot, which does not store it. @category constructors */
export const restorePartial = Work.fn(function* (
  collection: Collection,
  build: Pick<RunningBuild, "cursor" | "last" | "target">
): Work.Steps<Collections.Put | OperationRefused> {
  const spec = partialSpec(collection, build.target)
  const empty = { partial: Collections.make(spec), target: build.target }
  const records: Array<Stored> = []
  const scan = Tree.scan(collection.documents)
  while (scan.next()) {
    Work.spend(Work.entryCost)
    if (Work.shouldYield()) yield
    if (!covers(build, scan.key)) continue
    const record = toPartial(collection, empty, scan.value)
    if (record._tag !== "Stored") return record
    records.push(record.stored)
  }
  return yield* Work.wait(Collections.restore(spec, spec.uid, records))
})

/** The collection under its new definition. `partial` must have every document. @category combinators */
export const complete = (collection: Collection, { partial, target }: RunningBuild): Collection => {
  const { options } = target
  // The engine keeps each document once, and computes its expiry time when it loads it.
  const { base, documents } = collection
  if (changesExpiry(collection, target))
    return { ...partial, options, ...(base && { base, documents }) }
  const isKept = (index: Index) =>
    index.name === Collections.expiresIndex || target.indexes.some(isSameIndex(index))
  const indexes = [...collection.indexes.filter(isKept), ...partial.indexes]
  return {
    ...collection,
    options,
    indexes: indexes.toSorted((a, b) => byText(a.name, b.name)),
    bytes: collection.bytes - bytesOf(collection.indexes) + bytesOf(indexes)
  }
}

const bytesOf = (indexes: ReadonlyArray<Index>) =>
  indexes.reduce((sum, index) => sum + index.bytes, 0)
