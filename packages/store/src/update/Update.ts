/**
 * Applies an update: replaces a document, or changes the fields at dotted paths.
 *
 * - Missing parents of a path are created as objects.
 * - In an array, a numeric segment selects an element. An index equal to the length appends an element.
 * - A path through a scalar, or through an array by field name, is refused.
 * - `unset` removes a field, and ignores a missing one. It refuses to remove an array element.
 * - `inc` treats a missing field as 0. From language 2 on, it refuses a sum that fails `isPreciseEnough`.
 * - `operators.ts` has the other operators.
 *
 * The result is normalized (see `value/Normal.ts`) if the input was, and shares the unchanged parts with it.
 * `Collections.toStored` checks its size and depth later.
 */
import type { Operators, UpdateDocument } from "../command/Command.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import { step as resolveSegment } from "../filter/Path.ts"
import { isObject } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import { layoutFieldsMax } from "../value/layout.ts"
import { normalize } from "../value/Normal.ts"
import type { Document, Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Changes from "./Changes.ts"
import type { Compute, Environment } from "./operators.ts"

/** @category models */
export interface Updated {
  readonly _tag: "Updated"
  readonly document: Document
}

/**
 * `op` must have passed `Validate.check`. Without `environment`, the time is 0 and the language is 1.
 *
 * @category combinators
 */
export const update = (
  document: Document,
  op: typeof UpdateDocument.Type,
  environment?: Environment
): Updated | OperationRefused => Work.finish(updateInSteps(document, op, environment))

/** Like `update`, with pauses (see `Work.ts`). @category combinators */
export const updateInSteps = (
  document: Document,
  op: Operators & { readonly replace?: Fields },
  environment: Environment = { nowMs: 0, isInsert: false, language: 1 }
): Work.Work<Updated | OperationRefused> => {
  const { _id } = document
  if (op.replace !== undefined)
    return { _tag: "Updated", document: { ...normalize(op.replace), _id } }
  return Work.andThen(Changes.of(op), (rootOrRefusal) =>
    rootOrRefusal._tag === "Branch"
      ? applyChanges(document, rootOrRefusal, environment)
      : rootOrRefusal
  )
}

/** Like `updateInSteps`, for changes that are already parsed. @category combinators */
export const applyChanges = (
  document: Document,
  changes: Changes.Root,
  environment: Environment
): Work.Work<Updated | OperationRefused> => {
  const context: Context = {
    language: environment.language,
    computedValues: undefined,
    issue: undefined
  }
  // A `Compute` change derives its value with a function from `operators.ts`. That may pause, so all such
  // values are computed before the document is traversed.
  const computation = Work.reduce(changes.computed, context, (_, { compute, path }) => {
    Work.spend(Work.entryCost)
    const current = path.segments.reduce(resolveSegment, document)
    return Work.andThen(compute(current, environment, document), (result) => {
      if (result._tag === "Value") (context.computedValues ??= new Map()).set(compute, result.value)
      else context.issue ??= Issue.inField(result, path.text)
      return context
    })
  })
  return Work.andThen(computation, (): Updated | OperationRefused => {
    const changed =
      context.issue === undefined ? changeFields(context, document, changes) : document
    if (context.issue === undefined) return { _tag: "Updated", document: changed as Document }
    const { issue, path } = context.issue
    return { _tag: "InvalidDocument", path, issue }
  })
}

interface Context {
  readonly language: number
  computedValues: Map<Compute, Value | undefined> | undefined
  /** The first error. Once it is set, return values are ignored. */
  issue: Issue.Issue | undefined
}

const refuse = (context: Context, reason: string): undefined => {
  context.issue = Issue.make(reason)
}

/** Returns the changed `value`. In both input and result, undefined means a missing field. */
const applyChange = (
  context: Context,
  value: Value | undefined,
  change: Changes.Branch | Changes.Change
): Value | undefined => {
  switch (change._tag) {
    case "Set":
      return change.value
    case "Unset":
      return undefined
    case "Inc":
      return increment(context, value === undefined ? 0 : value, change.by)
    case "Compute":
      return context.computedValues!.get(change.compute)
    case "Branch":
      return applyBranch(context, value, change)
  }
}

const increment = (context: Context, value: Value, amount: number): Value | undefined => {
  if (typeof value !== "number") return refuse(context, "a value that is not a number")
  const sum = value + amount
  if (!Number.isFinite(sum)) return refuse(context, "a sum that is too large for a number")
  return context.language === 1 || isPreciseEnough(value, amount, sum)
    ? sum
    : refuse(
        context,
        `${value} + ${amount} is not exact, since a number has 53 bits; use a larger unit`
      )
}

/**
 * Within the range of safe integers, `inc` accepts rounding, unless that loses the whole increment. Beyond
 * that range, it accepts only an unrounded sum, and only if `value` was not a safe integer either: an integer
 * counter cannot grow out of the range.
 */
const isPreciseEnough = (value: number, amount: number, sum: number): boolean =>
  Math.abs(sum) <= Number.MAX_SAFE_INTEGER
    ? amount === 0 || sum !== value
    : !Number.isSafeInteger(value) && sum - value === amount && sum - amount === value

const applyBranch = (
  context: Context,
  value: Value | undefined,
  branch: Changes.Branch
): Value | undefined => {
  if (value === undefined) {
    if (branch.isUnsetOnly) return undefined
    const created = changeFields(context, {}, branch)
    // If no change below has produced a value, do not create the object.
    return Object.keys(created).length === 0 ? undefined : created
  }
  if (Array.isArray(value)) return changeElements(context, value, branch)
  if (isObject(value)) return changeFields(context, value, branch)
  return refuse(context, "a value that has no fields")
}

const changeFields = (context: Context, fields: Fields, { children }: Changes.Branch): Fields => {
  const names = Object.keys(fields)
  const isWide = names.length > layoutFieldsMax
  const out: Record<string, Value> = isWide ? {} : { ...fields }
  if (isWide) for (const name of names) out[name] = fields[name]!
  let hasRemoved = false
  Work.spend(Work.entryCost * children.size)
  for (const [name, change] of children) {
    const value = applyChange(
      context,
      Object.hasOwn(fields, name) ? fields[name] : undefined,
      change
    )
    if (context.issue !== undefined) {
      context.issue = Issue.inField(context.issue, name)
      return fields
    }
    if (value !== undefined) out[name] = value
    else if (Object.hasOwn(fields, name)) hasRemoved = delete out[name]
  }
  // `delete` switches a narrow object to V8's slower dictionary mode, and a spread switches it back.
  return hasRemoved && !isWide ? { ...out } : out
}

const changeElements = (
  context: Context,
  items: ReadonlyArray<Value>,
  { children }: Changes.Branch
): ReadonlyArray<Value> => {
  const out = [...items]
  // Apply in index order, so that several appends leave no gap.
  const elementChanges = [...children].map(([name, change]) => ({
    name,
    at: parseArrayIndex(name),
    change
  }))
  for (const { at, change, name } of elementChanges.toSorted((a, b) => a.at - b.at)) {
    const value =
      at < 0
        ? refuse(context, "a name, where an array has numbers")
        : applyChange(context, out[at], change)
    if (context.issue === undefined && value === undefined && at < items.length)
      refuse(context, "an element that cannot be taken away; set the array")
    if (context.issue === undefined && value !== undefined && at > out.length)
      refuse(context, "an element that does not follow the last one")
    if (context.issue !== undefined) {
      context.issue = at < 0 ? Issue.inField(context.issue, name) : Issue.inItem(context.issue, at)
      return items
    }
    if (value !== undefined) out[at] = value
  }
  return out
}

/** Parses an array index. Returns -1 unless `name` is a non-negative integer in canonical form. */
const parseArrayIndex = (name: string): number => {
  const at = Number(name)
  return Number.isInteger(at) && at >= 0 && String(at) === name ? at : -1
}
