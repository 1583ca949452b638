/** Checks unique indexes. From language 4 on, and in a dry run, documents may share an empty list (ST23). */
import type { OperationRefused } from "../command/Refusal.ts"
import * as Collections from "../state/Collections.ts"
import type { EmptyList, UniqueConflict } from "../state/Indexes.ts"
import type { Collection, IndexDefinition } from "../state/State.ts"
import type { Document } from "../value/Value.ts"
import type * as Work from "../Work.ts"
import type { Draft } from "./Draft.ts"

const ruleOf = ({ language, state }: Draft): EmptyList =>
  state.language >= 4 || language === undefined ? "missing" : "value"

/** The other documents that hold a unique key of `document`, including expired ones. @category getters */
export const conflictsOf = (
  draft: Draft,
  collection: Collection,
  document: Document,
  delta: Collections.Delta
): ReadonlyArray<UniqueConflict> =>
  Collections.uniqueConflicts(collection, document, delta, ruleOf(draft))

/** Adds an index, built over all documents of the collection. @category combinators */
export const withIndex = (
  draft: Draft,
  collection: Collection,
  definition: IndexDefinition
): Work.Work<Collections.Put | OperationRefused> =>
  Collections.withIndex(collection, definition, ruleOf(draft))
