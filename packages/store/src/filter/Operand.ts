/**
 * Validates the operand of a filter's field operator, such as the 5 in `{ $gt: 5 }`, and builds the
 * operator's node in the syntax tree, a `Test`.
 *
 * Do not reword the issue texts: they can become part of a command's result, which every replica stores.
 */
import { containsMax, filterListMax } from "../command/Limits.ts"
import { fold as foldForSearch } from "../text/fold.ts"
import * as Canonical from "../value/Canonical.ts"
import { isDate, typeNames } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import { normalizeValue } from "../value/Normal.ts"
import type { Value } from "../value/Value.ts"
import type { RangeValue, Test, TypeName } from "./Expression.ts"

/**
 * Parses any field operator except `$not` and `$elemMatch`, which contain nested filters. `listMax` limits
 * `$in` and `$nin`.
 *
 * @category constructors
 */
export const parseTest = (
  name: string,
  operand: unknown,
  listMax = filterListMax
): Test | Issue.Issue => {
  switch (name) {
    case "$eq":
      return checkValue(operand) ?? eqTest(operand)
    case "$ne":
      return checkValue(operand) ?? not(eqTest(operand))
    case "$in":
      return checkList(operand, listMax) ?? inTest(operand)
    case "$nin":
      return checkList(operand, listMax) ?? not(inTest(operand))
    case "$gt":
    case "$gte":
    case "$lt":
    case "$lte":
      if (!isRangeValue(operand))
        return Issue.make("a range is over numbers, texts, booleans, dates or bytes")
      return { _tag: "Range", op: name, value: normalizeValue(operand) as RangeValue }
    // `$prefix` compares exactly. `$contains` and `$startsWith` ignore case and accents.
    case "$prefix":
      if (typeof operand !== "string") return Issue.make("it takes a text")
      return { _tag: "Prefix", prefix: operand }
    case "$contains":
      return foldedTextTest("Contains", operand)
    case "$startsWith":
      return foldedTextTest("StartsWith", operand)
    case "$folded":
      return foldedTextTest("Folded", operand)
    case "$all":
      return checkList(operand, filterListMax) ?? allTest(operand as ReadonlyArray<Value>)
    case "$size":
      if (!Number.isSafeInteger(operand) || (operand as number) < 0)
        return Issue.make("it takes a whole number from 0")
      // Normalizes -0 to 0.
      return { _tag: "Size", size: operand === 0 ? 0 : (operand as number) }
    case "$exists":
      if (typeof operand !== "boolean") return Issue.make("it takes true or false")
      return { _tag: "Exists", exists: operand }
    case "$type":
      return parseTypes(operand)
    default:
      return unknownOperator
  }
}

/** @category constructors */
export const unknownOperator = Issue.make("it is not an operator")

/**
 * Validates a comparison operand. The enclosing filter has already passed `Canonical.ofFilter`, but that
 * allows field names that no document can have: those that contain a dot or begin with `$`.
 *
 * @category predicates
 */
export const checkValue = (operand: unknown): Issue.Issue | undefined => {
  // Ignoring the clause would make the filter match more documents than its author intended.
  if (operand === undefined) return Issue.make("it is undefined; what is missing matches null")
  if (typeof operand !== "object") return undefined
  const canonical = Canonical.of(operand)
  return canonical._tag === "Issue" ? canonical : undefined
}

const eqTest = (operand: unknown): Test => ({ _tag: "Eq", value: normalizeValue(operand as Value) })
const inTest = (operand: unknown): Test => ({
  _tag: "In",
  values: normalizeValue(operand as Value) as ReadonlyArray<Value>
})
const not = (negated: Test): Test => ({ _tag: "Not", tests: [negated] })

const foldedTextTest = (
  _tag: "Contains" | "StartsWith" | "Folded",
  operand: unknown
): Test | Issue.Issue => {
  if (typeof operand !== "string") return Issue.make("the operand must be a string")
  const folded = foldForSearch(operand)
  return _tag === "Contains" && folded.length > containsMax
    ? Issue.make(`the operand has at most ${containsMax} characters after folding`)
    : { _tag, folded }
}

const allTest = (values: ReadonlyArray<Value>): Test | Issue.Issue =>
  values.length === 0
    ? Issue.make("the list is empty")
    : { _tag: "All", values: normalizeValue(values) as ReadonlyArray<Value> }

const checkList = (operand: unknown, max: number): Issue.Issue | undefined => {
  if (!Array.isArray(operand)) return Issue.make("it takes a list")
  if (operand.length > max) return Issue.make(`a list has at most ${max} values`)
  // Only an object can have a field name to refuse.
  return operand.some((item) => typeof item === "object") ? checkValue(operand) : undefined
}

const isRangeValue = (operand: unknown): operand is RangeValue =>
  typeof operand === "number" ||
  typeof operand === "string" ||
  typeof operand === "boolean" ||
  isDate(operand) ||
  operand instanceof Uint8Array

const parseTypes = (operand: unknown): Test | Issue.Issue => {
  if (isTypeName(operand)) return { _tag: "Type", types: [operand] }
  const issue = Issue.make(`it takes a type, or a list of types: ${typeNames.join(", ")}`)
  if (!Array.isArray(operand) || operand.length === 0) return issue
  const invalidAt = operand.findIndex((name) => !isTypeName(name))
  return invalidAt < 0 ? { _tag: "Type", types: [...operand] } : Issue.inItem(issue, invalidAt)
}

const isTypeName = (name: unknown): name is TypeName =>
  (typeNames as ReadonlyArray<unknown>).includes(name)
