/**
 * Decides which indexes and expiry a collection has while an upgrade renames or removes their fields (DB78, DB79).
 *
 * ```
 *                 before          interim: from the deploy on           final: after the migration
 *   unique index  (org, mail)     (org, mail.$sparse)
 *                                 (org, email.$sparse)                  (org, email)
 *   expiry        until           until, and an index on expiresAt      expiresAt
 * ```
 *
 * The interim definition serves both releases: each unique index holds for the documents of its own form, and ignores
 * the others. The stored definition alone shows the phase, so any node can continue.
 */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Builds from "@distri/store/state/Builds"
import { DuplicateKey } from "@distri/store/command/Refusal"
import { columnOf, isSparse } from "@distri/store/state/IndexKeys"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { equals } from "@distri/store/value/Compare"
import type { DocumentSchema } from "../../collection/schema/Definition.ts"
import { schemaAt } from "../../collection/schema/schemaFields.ts"
import { fieldOf } from "../../collection/upgrades/differences.ts"
import { type Any, chainOf, stepOf } from "../../collection/schema/Step.ts"
import type { Description } from "../../protocol/Documents.ts"
import { interimName, prefix } from "../pure/Declarations.ts"

export type Index = Description["indexes"][number]

export const storedIn = ({ collections }: State, { collection }: Any): Description | undefined => {
  const found = Tree.get(collections, collection)
  if (found === undefined) return undefined
  const { indexes, options } = Builds.definitionOf(found)
  return { ...options, indexes }
}

export const pathOf = (key: string) => key.split(".$", 1)[0]!

const declares = ({ ast }: DocumentSchema, key: string) => schemaAt(ast, pathOf(key)) !== undefined

const earlierSchemasOf = memoize(({ upgrades = [] }: Any) =>
  upgrades.flatMap((upgrade) => stepOf(upgrade)?.from ?? [])
)

/** Only an earlier schema has it. A path that no schema has may belong to a later release. */
export const isRetired = (definition: Any, key: string): boolean =>
  earlierSchemasOf(definition).some((schema) => declares(schema, key)) &&
  !declares(definition.document, key) &&
  definition.expires !== key &&
  !definition.indexes.some(({ keys }) => keys.map(pathOf).includes(pathOf(key)))

/** A duplicate in an index that only an earlier schema has. On the wire it is a plain `DuplicateKey`. */
export class RetiredDuplicate extends DuplicateKey {
  override get message() {
    return `${super.message}; that index belongs to an earlier schema, and "distri migrate" removes it`
  }
}

/** An upgrade that spreads its input keeps a removed field. Its index holds until the migration, for a rollback. */
export const explainDuplicate = (
  state: State,
  definition: Any,
  error: DuplicateKey
): DuplicateKey =>
  storedIn(state, definition)
    ?.indexes.find(({ name }) => name === error.index)
    ?.keys.some((key) => isRetired(definition, key))
    ? new RetiredDuplicate({ collection: error.collection, index: error.index, id: error.id })
    : error

/** A unique index that exempts the documents without those of its paths that `mayLack` selects. */
const sparse = (index: Index, mayLack: (key: string) => boolean): Index => {
  const lacking = index.keys.filter(mayLack)
  // The store exempts a document that lacks all paths.
  if (!index.unique || index.keys.length === 1 || lacking.length === 0 || lacking.some(isSparse))
    return index
  return { ...index, keys: index.keys.map((key) => (mayLack(key) ? `${key}.$sparse` : key)) }
}

const forNewDocuments = (definition: Any, index: Index) =>
  sparse(
    index,
    (key) => key !== "_id" && earlierSchemasOf(definition).some((schema) => !declares(schema, key))
  )

/** Returns `index` itself unless it would refuse documents of the current schema as duplicates. */
export const relaxed = (definition: Any, index: Index): Index => {
  const isOld = (key: string) => isRetired(definition, key)
  // An upgrade that spreads its input keeps some fields that no schema has any more.
  const isRemoved = (key: string) =>
    isOld(key) && chainOf(definition).retiredFields(definition).includes(fieldOf(key))
  return index.keys.every(isRemoved) ? index : sparse(index, isOld)
}

const isSparseFormOf = (declared: Index, { keys, name, unique }: Index) =>
  unique &&
  name === declared.name &&
  !equals(keys, declared.keys) &&
  equals(keys.map(columnOf), declared.keys.map(columnOf))

/** Whether the final definition lacks this stored index. */
export const isLeftOver = (definition: Any, index: Index): boolean =>
  index.keys.some((key) => isRetired(definition, key)) ||
  // After a rollback, such an index is on a field that this release does not know.
  (index.name.startsWith(prefix) &&
    index.keys.every((key) => declares(definition.document, key))) ||
  definition.indexes.some(
    (declared) =>
      isSparseFormOf(declared, index) &&
      equals(forNewDocuments(definition, declared).keys, index.keys)
  )

/** An expiry by a field that the documents had before would delete them at other times, which is left to the operator. */
export const movesExpiry = (definition: Any, stored: string | undefined): boolean => {
  if (stored === undefined || stored === definition.expires || !isRetired(definition, stored))
    return false
  const last = earlierSchemasOf(definition).findLast((schema) => declares(schema, stored))!
  return definition.expires === undefined || !declares(last, definition.expires)
}

/** What the final definition removes or replaces, for the log. Empty unless a transition is under way. */
export const leftOversIn = (stored: Description | undefined, definition: Any): Array<string> => {
  if (stored === undefined || earlierSchemasOf(definition).length === 0) return []
  const indexes = stored.indexes.filter((index) => isLeftOver(definition, index))
  return [
    ...indexes.map(({ keys, name }) => `the index "${name}" (${keys.join(", ")})`),
    ...(movesExpiry(definition, stored.expires) ? [`the expiry by "${stored.expires}"`] : [])
  ]
}

/** `definition`, with the indexes and the expiry that the cloud should have for now. */
export const interim = (stored: Description, definition: Any): Any => {
  const wanted =
    leftOversIn(stored, definition).length === 0
      ? { indexes: definition.indexes.map((index) => afterRollback(stored, definition, index)) }
      : forBothReleases(stored, definition)
  return Object.assign(Object.create(definition), wanted)
}

/** What this release needs for now, and `stored` without the keys that would refuse its documents. */
export const wantedBy = (definition: Any, actual: Description) => {
  const stored = { ...actual, indexes: actual.indexes.map((index) => relaxed(definition, index)) }
  const { bytesMax, documentsMax, expires, indexes } = interim(actual, definition)
  const own: Description = {
    indexes,
    ...(definition.expires !== undefined && { expires: expires! }),
    ...(documentsMax !== undefined && { documentsMax }),
    ...(bytesMax !== undefined && { bytesMax })
  }
  return { own, stored }
}

/** `$sparse` on a field that every document of this release has makes no difference to it. */
const afterRollback = (stored: Description, { document }: Any, declared: Index): Index => {
  const isRequired = (key: string) => {
    const field = pathOf(key).includes(".") ? undefined : schemaAt(document.ast, pathOf(key))
    const encoded = field && Schema.toEncoded(field)
    return (
      encoded &&
      !SchemaAST.isOptional(encoded.ast) &&
      ![null, undefined, []].some((value) => Schema.is(encoded)(value))
    )
  }
  const found = stored.indexes.find((index) => isSparseFormOf(declared, index))
  return declared.unique &&
    found?.keys.every((key) => declared.keys.includes(key) || isRequired(key))
    ? found
    : declared
}

const forBothReleases = (stored: Description, definition: Any) => {
  const retired = stored.indexes.filter(({ keys }) =>
    keys.some((key) => isRetired(definition, key))
  )
  const indexes = retired.map((index) => relaxed(definition, index))
  for (const declared of definition.indexes) {
    const isBuilt = stored.indexes.some(({ keys, unique }) => unique && equals(keys, declared.keys))
    const index = isBuilt ? declared : forNewDocuments(definition, declared)
    const name = interimName(index.name)
    const isRenamed =
      retired.some((each) => each.name === index.name) ||
      stored.indexes.some((each) => each.name === name && equals(each.keys, index.keys))
    indexes.push(isRenamed ? { ...index, name } : index)
  }
  const { expires } = definition
  if (!movesExpiry(definition, stored.expires)) return { indexes }
  const name = `${prefix}-expiry`
  const others = [...stored.indexes, ...indexes].filter((index) => index.name !== name)
  if (expires !== undefined && !others.some(({ keys }) => equals(keys, [expires])))
    indexes.push({ name, keys: [expires] })
  return { indexes, expires: stored.expires }
}

/** Keeps what has nothing to do with the upgrades, such as the limits, and an operator's index on another field. */
export const final = (stored: Description, definition: Any): Description => {
  const kept = stored.indexes.filter((index) => !isLeftOver(definition, index))
  const added = definition.indexes.filter(
    ({ keys, name }) => !kept.some((index) => index.name === name || equals(index.keys, keys))
  )
  const { expires: before, ...rest } = stored
  const expires = movesExpiry(definition, before) ? definition.expires : before
  return { ...rest, indexes: [...kept, ...added], ...(expires !== undefined && { expires }) }
}
