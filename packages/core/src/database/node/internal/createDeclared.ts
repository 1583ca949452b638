/** Creates a collection that a node lists, or gives it the interim definition of `transitions.ts`. */
import * as Effect from "effect/Effect"
import * as Collection from "../../collection/Collection.ts"
import * as IndexBuilds from "../../collection/IndexBuilds.ts"
import { create } from "../../collection/internal/createCollection.ts"
import type { Description, Documents } from "../../protocol/Documents.ts"
import { pickDefined } from "../../protocol/internal/pickDefined.ts"
import * as Transitions from "./transitions.ts"

/** Throws for an invalid definition. */
export const createDeclared = (documents: Documents, definition: Collection.Any) => {
  const asDeclared = Collection.over(documents, definition).create
  const forNow = Effect.gen(function* () {
    const stored = yield* documents
      .describe(definition.collection)
      .pipe(Effect.catchTag("CollectionNotFound", () => Effect.undefined))
    if (stored === undefined) return yield* asDeclared
    const indexes = stored.indexes.map((index) => Transitions.relaxed(definition, index))
    // Apart from the new indexes, whose builds may fail.
    if (indexes.some((index, at) => index !== stored.indexes[at]))
      yield* alter(documents, definition, { ...stored, indexes })
    yield* create(documents, Transitions.interim(stored, definition))
  })
  // A later release may have relaxed an index, and been rolled back.
  return definition.upgrades?.length
    ? forNow
    : (Effect.catchTag(asDeclared, "IndexExists", () => forNow) as typeof forNow)
}

/** The stored definition holds until `target` is built, and is then replaced at once. */
export const alter = (documents: Documents, { collection }: Collection.Any, target: Description) =>
  IndexBuilds.run(documents, {
    _tag: "AlterCollection",
    collection,
    indexes: target.indexes,
    ...pickDefined(target, ["expires", "documentsMax", "bytesMax"])
  })
