/** Chooses between the data path of `db` and raw access, for the commands that change many documents (DA44). */
import { Client } from "@distri/core"
import { fetchShapes } from "@distri/core/operator/editing"
import { formatIssues } from "@distri/features/admin/services/EditServices"
import { findMatches } from "@distri/core/operator/bulkEditing"
import type { EditRefused } from "@distri/features/admin/services/BulkEditServices"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { note } from "../terminal/Output.ts"
import { streamDocuments } from "./Arguments.ts"
import { dateAdvice } from "./schema/filterMistakes.ts"

/** The collections that a command uses through the data path. */
export type Checked = ReadonlySet<string>

export const listChecked = Effect.fnUntraced(function* (isUnchecked: boolean) {
  const shapes = isUnchecked ? [] : (yield* fetchShapes(yield* Client)).collections
  const names: Checked = new Set(
    shapes.map(({ name }) => name).filter((name) => !name.startsWith("distri--"))
  )
  return names
})

/** Each match has only `_id` and the top-level `fields`. A missing collection is empty. */
export const matchesOf = Effect.fnUntraced(function* (
  checked: Checked,
  collection: string,
  filter: Fields,
  fields: ReadonlyArray<string> = []
) {
  if (checked.has(collection))
    return yield* Stream.runCollect(findMatches(yield* Client, collection, filter, fields))
  const projection = { include: [...new Set(["_id", ...fields])] }
  return yield* streamDocuments({ collection, filter, projection }, Infinity, {}).pipe(
    Stream.catchTag("CollectionNotFound", () => Stream.empty),
    Stream.map((found) => found as Document),
    Stream.runCollect
  )
})

export const idsOf = (checked: Checked, collection: string, filter: Fields) =>
  Effect.map(matchesOf(checked, collection, filter), (all) => all.map(({ _id }) => _id))

/** JSON has no dates, and the schema's message does not say how to write one. */
export const withDateAdvice = (issue: string) =>
  /Expected [^;]*\bDate\b/.test(issue) ? `${issue}; ${dateAdvice}` : issue

/** TG18. */
export const noteIncomplete = note(
  "the dry run cannot judge what the triggers do, because they lacked some of its writes: a node keeps 8 MB of those, for one dry run at a time. A trigger may still stop the real run midway"
)

/** Words the refusal of a dry run. `subject` names the document. */
export const explainRefusal = (
  reason: EditRefused["reason"],
  subject: string | undefined,
  verb: "does" | "would"
) => {
  const issue =
    reason._tag === "DocumentMisfit"
      ? `${subject} ${verb} not match the schema of "${reason.collection}": ${formatIssues(reason.issues)}`
      : `${subject === undefined ? "" : `${subject}: `}${reason.message}`
  const isOfCheck = ["DocumentMisfit", "DocumentNotFound", "ConditionFailed"].includes(reason._tag)
  return `${verb === "would" ? withDateAdvice(issue) : issue}\nnothing was written${isOfCheck ? "; --unchecked skips this check" : ""}`
}
