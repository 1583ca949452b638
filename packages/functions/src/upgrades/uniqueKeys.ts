/**
 * Enforces a unique index on a field that an upgrade or a default supplies (DB70). The store does not know the keys that
 * outdated documents will have. It may even lack the index until they are migrated, because they share a key as stored.
 */
import * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import { DuplicateKey } from "@distri/store/command/Refusal"
import { keysOf } from "@distri/store/state/IndexKeys"
import * as Indexes from "@distri/store/state/Indexes"
import type { Index } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import { uniqueOnSupplied } from "@distri/database/collection/upgrades/supplied"
import type { Applied } from "../references/checks.ts"
import { noCorrection, scan } from "../stored/scan.ts"
import { upgraded, upgradesFor } from "../stored/upgraded.ts"

/** The operations of a transaction. Its commit validates what they read. */
interface Steps {
  readonly get: (collection: string, id: string) => Effect.Effect<unknown>
  readonly select: (definition: Any, read: Read) => Effect.Effect<unknown>
}

/** Fails if another document has, or will have, a unique key that the write has just taken. */
export const checkUnique = Effect.fnUntraced(function* (applied: Applied, steps: Steps) {
  const { after: source, definition } = applied
  const { collection } = definition
  for (const declared of uniqueOnSupplied(definition)) {
    const index = Indexes.make({ ...declared, unique: true })
    const isBuilt = Tree.get(source.state.collections, collection)!.indexes.some(
      ({ keys, unique }) => unique && equals(keys, index.keys)
    )
    const upgrades = yield* upgradesFor(source, definition, { filter: {}, paths: index.columns })
    const written = isBuilt && upgrades === undefined ? [] : yield* withNewKeys(applied, index)
    const takers = new Map(
      written.flatMap((document) => valuesOf(index, document).map((key) => [key, document._id]))
    )
    if (takers.size === 0) continue
    const read = { collection, filter: near(index, written) }
    if (!isBuilt) yield* steps.select(definition, { ...read, count: true })
    let id: string | undefined
    yield* scan(source, upgrades ?? noCorrection, read, ({ document }) => {
      const isOfOther = (key: string) => (takers.get(key) ?? document._id) !== document._id
      if (valuesOf(index, document).some(isOfOther)) id ??= document._id
    })
    if (id === undefined) continue
    yield* steps.get(collection, id)
    return yield* new DuplicateKey({ collection, index: index.name, id })
  }
})

const withNewKeys = Effect.fnUntraced(function* ({ changes, definition }: Applied, index: Index) {
  const written: Array<Document> = []
  for (const { after, before } of changes) {
    const earlier = before && (yield* upgraded(definition, before))
    const later = after && (yield* upgraded(definition, after))
    if (
      later &&
      !(earlier && equals(valuesOf(index, earlier.document), valuesOf(index, later.document)))
    )
      written.push(later.document)
  }
  return written
})

const valuesOf = (index: Index, document: Document) => {
  const found = keysOf(index, document)
  return found._tag === "Keys" ? Indexes.uniqueValues(index, document, found.keys) : []
}

/** Matches at least the documents that share a key with one of `written`. */
const near = ({ columns }: Index, written: ReadonlyArray<Document>): Fields =>
  Object.fromEntries(
    columns.flatMap((column) => {
      const values = written.map((document) => document[column] ?? null)
      const isPlain = values.every(
        (each) => each !== null && !isObject(each) && !Array.isArray(each)
      )
      return isPlain ? [[column, { $in: [...new Set(values)] }]] : []
    })
  ) as Fields
