/**
 * The update operators that compute a field's new value, with MongoDB's semantics. Those for arrays are in
 * `arrayOperators.ts`. Every node must compute the same results and error texts, because both are stored.
 */
import { parsePath, step as resolveSegment } from "../filter/Path.ts"
import * as Canonical from "../value/Canonical.ts"
import { compare, date } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import { normalizeValue } from "../value/Normal.ts"
import type { Document, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"

/** What an update depends on, apart from the document. @category models */
export interface Environment {
  /** The timestamp of the log entry. */
  readonly nowMs: number
  /** Whether an upsert is adding the document. */
  readonly isInsert: boolean
  /** The enabled version of the command language. */
  readonly language: number
}

/** The new value of a field; undefined leaves the field absent. @category models */
export type Computed = { readonly _tag: "Value"; readonly value: Value | undefined } | Issue.Issue

/** Computes the new value of a field from its `current` value in `document`. @category models */
export type Compute = (
  current: Value | undefined,
  environment: Environment,
  document: Document
) => Work.Work<Computed>

/**
 * Validates the operand, such as the 2 in `mul: { price: 2 }`, and returns the function that applies it.
 *
 * @category models
 */
export type Operator = (operand: Value) => Compute | Issue.Issue

/** @category constructors */
export const succeed = (value: Value | undefined): Computed => ({ _tag: "Value", value })

/**
 * If `operand` can be stored, calls `make` with a normalized copy of it. Otherwise returns the issue.
 *
 * @category combinators
 */
export const withStorable = <A>(operand: Value, make: (value: Value) => A): A | Issue.Issue => {
  // The bound is `Infinity` if the operand is large or may be invalid.
  const bytesUpperBound = Canonical.bytesAtMost(operand)
  const measured =
    bytesUpperBound < Infinity ? void Work.spend(bytesUpperBound) : Canonical.measure(operand)
  return measured?._tag === "Issue" ? measured : make(normalizeValue(operand))
}

/** With `sign` 1, the greater value wins; with -1, the smaller. */
const minOrMax =
  (sign: 1 | -1): Operator =>
  (operand) =>
    withStorable<Compute>(
      operand,
      (value) => (current) =>
        succeed(current === undefined || compare(value, current) * sign > 0 ? value : current)
    )

/** @category operators */
export const min = minOrMax(-1)
/** @category operators */
export const max = minOrMax(1)

/** @category operators */
export const setOnInsert: Operator = (operand) =>
  withStorable<Compute>(
    operand,
    (value) => (current, environment) => succeed(environment.isInsert ? value : current)
  )

/** A missing field counts as 0. @category operators */
export const mul: Operator = (factor) => {
  if (typeof factor !== "number" || !Number.isFinite(factor))
    return Issue.make("the factor must be a finite number")
  return (current = 0) => {
    if (typeof current !== "number") return Issue.make("mul needs a number, and this is not one")
    const product = current * factor
    const isIntegerOverflow =
      Number.isSafeInteger(current) && Math.abs(product) > Number.MAX_SAFE_INTEGER
    return isIntegerOverflow
      ? Issue.make("the product is beyond 2^53, where integers are not exact")
      : succeed(normalizeValue(product))
  }
}

/** The operand is `true`, or the milliseconds to add to the entry's timestamp. @category operators */
export const currentDate: Operator = (operand) => {
  const offsetMs = operand === true ? 0 : operand
  if (typeof offsetMs !== "number" || !Number.isFinite(offsetMs))
    return Issue.make("expected true, or a finite number of milliseconds from now")
  return (_, { nowMs }) => succeed(date(nowMs + offsetMs))
}

/**
 * Computes the target field of a `rename`: the value at the path `source`, if there is one. Does not remove
 * the source field.
 *
 * @category operators
 */
export const copyFrom = (source: string): Compute | Issue.Issue => {
  const path = parsePath(source)
  if (path._tag === "Issue") return Issue.make(path.issue)
  return (current, _, document) => {
    const sourceValue = path.segments.reduce(resolveSegment, document)
    return succeed(sourceValue === undefined ? current : sourceValue)
  }
}
