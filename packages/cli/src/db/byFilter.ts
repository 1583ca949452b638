/** Updates or deletes all matches of a filter in atomic batches, after a preview (CM8, DA44). */
import { Client } from "@distri/core"
import { editByFilter } from "@distri/core/operator/bulkEditing"
import type { EditByFilter } from "@distri/features/admin/BulkEditServices"
import { matchesMax } from "@distri/store/command/Limits"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { note, plural } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { announce } from "./checks.ts"
import { explainRefusal, idsOf, listChecked, noteIncomplete } from "./dataPath.ts"
import * as Deletions from "./deletions.ts"
import { checkWriter } from "./filterChecks.ts"

interface Flags {
  readonly unchecked: boolean
  readonly yes: boolean
}

export const editAll = Effect.fnUntraced(function* (edit: EditByFilter, flags: Flags) {
  const client = yield* Client
  const isUpdate = edit._tag === "UpdateDocuments"
  const { ids, total } = yield* preview(edit, flags)
  const action = isUpdate ? "updates" : "deletes"
  yield* announce(`${action} ${plural(total, "document")} of "${edit.collection}"`)
  const progress = yield* Progress.counter(isUpdate ? "updating" : "deleting", total)
  const counts = { matched: 0, modified: 0 }
  const add = ({ matched, modified }: typeof counts) => {
    counts.matched += matched
    counts.modified += modified
    return progress(matched)
  }
  const noteIfPartial = () =>
    counts.matched === 0 || !isUpdate
      ? Effect.void
      : note(
          `at least ${plural(counts.matched, "document")} already got the update, in the order of _id; exclude them if you repeat it`
        )
  yield* Effect.gen(function* () {
    if (ids === undefined) yield* Stream.runForEach(editStored(client, edit), add)
    else yield* Stream.runForEach(editByFilter(client, edit, ids, false), add)
  }).pipe(Effect.onError(noteIfPartial))
  return counts
}, Effect.scoped)

/** Returns the `ids` of the matches if the edit takes the data path. */
const preview = Effect.fnUntraced(function* (edit: EditByFilter, { unchecked, yes }: Flags) {
  const { collection, filter } = edit
  const action = edit._tag === "UpdateDocuments" ? "update" : "delete"
  const checked = yield* listChecked(unchecked)
  if (checked.has(collection)) yield* checkWriter(collection, filter)
  const ids = checked.has(collection) ? yield* idsOf(checked, collection, filter) : undefined
  const total = ids?.length ?? (yield* (yield* Client).documents.count(collection, filter))
  if (ids !== undefined) yield* dryRun(edit, ids)
  const references = action === "delete" ? yield* Deletions.fetchReferences : []
  if (references.some(({ to }) => to === collection)) {
    const root = { collection, ids: ids ?? (yield* idsOf(checked, collection, filter)) }
    const { consequences } = yield* Deletions.follow(checked, [root])
    yield* Effect.forEach(consequences, (each) => note(Deletions.describe(each)))
  }
  return yes ? { ids, total } : yield* askForYes(action, collection, total)
})

export const askForYes = (action: string, collection: string, total: number) =>
  failCommand(
    `this would ${action} ${plural(total, "document")} of ${collection}; confirm with --yes`
  )

const dryRun = Effect.fnUntraced(function* (edit: EditByFilter, ids: ReadonlyArray<string>) {
  const progress = yield* Progress.counter("checking", ids.length)
  const replies = yield* editByFilter(yield* Client, edit, ids, true).pipe(
    Stream.tap(({ matched }) => progress(matched)),
    Stream.runCollect,
    Effect.catchTag("EditRefused", ({ id, reason }) =>
      failCommand(explainRefusal(reason, id && JSON.stringify(id), "would"))
    )
  )
  if (replies.some(({ lacks }) => lacks)) yield* noteIncomplete
}, Effect.scoped)

/** Each batch of an update starts at the cursor of the previous one, so no document is updated twice. */
const editStored = ({ documents }: Client["Service"], edit: EditByFilter) =>
  Stream.paginate({} as { readonly cursor?: string }, (cursorField) =>
    Effect.map(
      documents.execute({ ...edit, limit: matchesMax, ...cursorField }, { timeout: "1 minute" }),
      (written) => {
        const { modified, next } = written
        // Unlike an update, a delete has no limit in bytes, so a short batch is the last.
        const isFull = edit._tag === "DeleteDocuments" && modified === matchesMax
        const rest = isFull ? {} : next === undefined ? undefined : { cursor: next }
        return [[written], Option.fromUndefinedOr(rest)] as const
      }
    )
  )
