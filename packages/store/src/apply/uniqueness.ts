/**
 * Checks unique indexes as the language of the state says: from language 4 on, documents may share an empty list
 * (ST23). Before that, a dry run allows it too, and notes in its draft that its commit needs that language.
 */
import type { OperationRefused } from "../command/Refusal.ts"
import * as Collections from "../state/Collections.ts"
import { type EmptyList, isOfEmptyList, type UniqueConflict } from "../state/Indexes.ts"
import type { Collection, IndexDefinition } from "../state/State.ts"
import type { Document } from "../value/Value.ts"
import * as Work from "../Work.ts"
import type { Draft } from "./Draft.ts"
import { isExpired } from "./expiry.ts"

const ruleOf = ({ emptyLists, state }: Draft): EmptyList =>
  state.language >= 4 || emptyLists === "shared" ? "missing" : "value"

const isDryRun = ({ language }: Draft) => language === undefined

/** The other documents that hold a unique key of `document`, including expired ones. @category getters */
export const conflictsOf = (
  draft: Draft,
  collection: Collection,
  document: Document,
  delta: Collections.Delta
): ReadonlyArray<UniqueConflict> => {
  const rule = ruleOf(draft)
  const conflicts = Collections.uniqueConflicts(collection, document, delta, rule)
  if (rule === "missing" || !isDryRun(draft)) return conflicts
  const getsEmptyList = collection.indexes.some((index, at) => {
    const { keys, oldKeys } = delta.indexChanges[at]!
    return index.unique && keys.some((key) => isOfEmptyList(index, key) && !oldKeys.includes(key))
  })
  if (!getsEmptyList) return conflicts
  const isShared = conflicts.some(
    (each) => each.isOfEmptyList && !isExpired(each.stored, draft.state)
  )
  draft.emptyLists = isShared ? "shared" : "written"
  return isShared ? conflicts.filter((each) => !each.isOfEmptyList) : conflicts
}

/** Adds an index, built over all documents of the collection. @category combinators */
export const withIndex = Work.fn(function* (
  draft: Draft,
  collection: Collection,
  definition: IndexDefinition
): Work.Steps<Collections.Put | OperationRefused> {
  const rule = ruleOf(draft)
  const built = yield* Work.wait(Collections.withIndex(collection, definition, rule))
  if (built._tag !== "DuplicateKey" || rule === "missing" || !isDryRun(draft)) return built
  draft.emptyLists = "shared"
  return yield* Work.wait(Collections.withIndex(collection, definition, "missing"))
})
