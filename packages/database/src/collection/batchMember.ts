/**
 * Lets a checked write commit as a batch, which returns no `id` and no `next`. Both are derived from the returned
 * documents, because those are stored with an idempotency key.
 */
import * as Selection from "@distri/store/query/Selection"
import type { Stored } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import { pickDefined } from "../protocol/pickDefined.ts"
import { insertedIdOf } from "./defaults/resolve.ts"
import type { WriteCheck } from "./writeChecks.ts"

export const batchMember: WriteCheck["batchMember"] = (operation) => {
  if (operation._tag !== "UpdateDocuments" || (operation.limit === undefined && !operation.upsert))
    return { operation, toResult: (written) => written }
  const { limit, returning, upsert } = operation
  const cursorAfter = (document: unknown) =>
    Work.finish(
      Selection.cursorAfter(
        Selection.parse(operation) as Selection.Selection,
        { document, bytes: 0 } as Stored
      )
    )
  return {
    operation: { ...operation, returning: returning ?? (upsert ? "after" : "before") },
    toResult: ({ found, ...written }) => {
      const last = found?.at(-1)?.document
      const lastId = last?.["_id"] as string | undefined
      const hasInserted = written.modified > written.matched
      const derived = {
        id: hasInserted ? (lastId ?? insertedIdOf(operation)) : limit === 1 ? lastId : undefined,
        next: last && written.matched === limit ? cursorAfter(last) : undefined,
        found: returning && found
      }
      return { ...(pickDefined(derived) as {}), ...written }
    }
  }
}
