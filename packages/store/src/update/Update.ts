/**
 * Changes a document: all of it, or the fields under dotted paths.
 *
 * - Missing parents of a path are created as objects.
 * - A numeric segment selects an array element. An index equal to the length appends an element.
 * - A path through a scalar, or through an array by field name, is refused.
 * - `unset` removes fields but not array elements, and ignores missing fields.
 * - `inc` treats a missing field as 0.
 *
 * The result is normalized if the input was, and shares the unchanged parts with it. `Collections.store`
 * checks its size and depth later.
 */
import type { UpdateDocument } from "../command/Command.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import { isFields } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import { normalize } from "../value/Normal.ts"
import type { Document, Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Changes from "./Changes.ts"

/** @category models */
export interface Updated {
  readonly _tag: "Updated"
  readonly document: Document
}

/** Returns the updated document. `op` must have passed `Validate.check`. @category combinators */
export const update = (
  document: Document,
  op: typeof UpdateDocument.Type
): Updated | OperationRefused => Work.finish(updateInSteps(document, op))

/** Like `update`, with pauses. @category combinators */
export const updateInSteps = (
  document: Document,
  op: typeof UpdateDocument.Type
): Work.Work<Updated | OperationRefused> => {
  const { _id } = document
  if (op.replace !== undefined)
    return { _tag: "Updated", document: { ...normalize(op.replace), _id } }
  return Work.andThen(Changes.of(op), (changes) =>
    changes._tag === "Branch" ? changeDocument(document, changes) : changes
  )
}

const changeDocument = (
  document: Document,
  changes: Changes.Branch
): Updated | OperationRefused => {
  const run: Run = { issue: undefined }
  const changed = changeFields(run, document, changes)
  if (run.issue === undefined) return { _tag: "Updated", document: changed as Document }
  const { issue, path } = run.issue
  return { _tag: "InvalidDocument", path, issue }
}

interface Run {
  /** The first error. Once it is set, return values are ignored. */
  issue: Issue.Issue | undefined
}

const refuse = (run: Run, issue: string): undefined => {
  run.issue = Issue.make(issue)
}

/** Returns the changed `value`. In both input and result, undefined means a missing field. */
const change = (
  run: Run,
  value: Value | undefined,
  by: Changes.Branch | Changes.Change
): Value | undefined => {
  switch (by._tag) {
    case "Set":
      return by.value
    case "Unset":
      return undefined
    case "Inc":
      return increment(run, value === undefined ? 0 : value, by.by)
    case "Branch":
      return changeBelow(run, value, by)
  }
}

const increment = (run: Run, value: Value, by: number): Value | undefined => {
  if (typeof value !== "number") return refuse(run, "a value that is not a number")
  const sum = value + by
  return Number.isFinite(sum) ? sum : refuse(run, "a sum that is too large for a number")
}

const changeBelow = (
  run: Run,
  value: Value | undefined,
  branch: Changes.Branch
): Value | undefined => {
  if (value === undefined) {
    const made = changeFields(run, {}, branch)
    // If all changes below are `unset`, do not create the object.
    return Object.keys(made).length === 0 ? undefined : made
  }
  if (Array.isArray(value)) return changeElements(run, value, branch)
  if (isFields(value)) return changeFields(run, value, branch)
  return refuse(run, "a value that has no fields")
}

const changeFields = (run: Run, fields: Fields, { below }: Changes.Branch): Fields => {
  const out: Record<string, Value> = { ...fields }
  let gone: Set<string> | undefined
  Work.spend(Work.entryCost * below.size)
  for (const [name, by] of below) {
    const value = change(run, Object.hasOwn(fields, name) ? fields[name] : undefined, by)
    if (run.issue !== undefined) {
      run.issue = Issue.inField(run.issue, name)
      return fields
    }
    if (value !== undefined) out[name] = value
    else if (Object.hasOwn(fields, name)) (gone ??= new Set()).add(name)
  }
  // Avoid `delete`, which switches the object to V8's slower dictionary mode.
  return gone === undefined
    ? out
    : Object.fromEntries(Object.entries(out).filter(([name]) => !gone.has(name)))
}

const changeElements = (
  run: Run,
  items: ReadonlyArray<Value>,
  { below }: Changes.Branch
): ReadonlyArray<Value> => {
  const out = [...items]
  // Apply in index order, so that several appends leave no gap.
  const steps = [...below].map(([name, by]) => ({ name, at: elementOf(name), by }))
  for (const { at, by, name } of steps.toSorted((a, b) => a.at - b.at)) {
    const value =
      at < 0 ? refuse(run, "a name, where an array has numbers") : change(run, out[at], by)
    if (run.issue === undefined && value === undefined && at < items.length)
      refuse(run, "an element that cannot be taken away; set the array")
    if (run.issue === undefined && value !== undefined && at > out.length)
      refuse(run, "an element that does not follow the last one")
    if (run.issue !== undefined) {
      run.issue = at < 0 ? Issue.inField(run.issue, name) : Issue.inItem(run.issue, at)
      return items
    }
    if (value !== undefined) out[at] = value
  }
  return out
}

/** Parses an array index. Returns -1 unless `name` is a non-negative integer in canonical form. */
const elementOf = (name: string): number => {
  const at = Number(name)
  return Number.isInteger(at) && at >= 0 && String(at) === name ? at : -1
}
