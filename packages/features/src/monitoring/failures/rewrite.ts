/** Changes the strings in a logged value or cause. What needs no change keeps its identity. */
import * as Cause from "effect/Cause"

/** `isQuoted`: a console prints this string as a literal, with escapes. */
export type Edit = (text: string, isQuoted: boolean) => string

const depthMax = 6
const itemsMax = 1000

/** Looks into errors, arrays and plain objects. A changed error becomes a plain `Error` with the same fields. */
export const rewrite = (root: unknown, edit: Edit): unknown => {
  const seen = new Map<object, unknown>()
  let isEdited = false
  const visit = (value: unknown, depth: number, isQuoted: boolean): unknown => {
    if (typeof value === "string") {
      const edited = edit(value, isQuoted)
      isEdited ||= edited !== value
      return edited
    }
    if (depth > depthMax || !isSearched(value)) return value
    if (seen.has(value)) return seen.get(value)
    // A copy must not lead back to its original.
    seen.set(value, "[Circular]")
    const own = value instanceof Error ? ["name", "message", "stack", "cause"] : []
    const keys = new Set([...own.filter((key) => key in value), ...Object.keys(value)])
    const fields = Array.from(keys, (key) => {
      const before: unknown = Reflect.get(value, key)
      return { key, before, after: visit(before, depth + 1, !own.includes(key)) }
    })
    seen.set(value, value)
    if (fields.every(({ after, before }) => Object.is(after, before))) return value
    const copy = value instanceof Error ? new Error() : Array.isArray(value) ? [] : {}
    for (const { after, key } of fields)
      Object.defineProperty(copy, key, {
        value: after,
        enumerable: !own.includes(key),
        writable: true
      })
    seen.set(value, copy)
    return copy
  }
  try {
    const copy = visit(root, 0, false)
    return isEdited ? copy : root
  } catch {
    // A getter has thrown. That must not fail the code that logs.
    return root
  }
}

const isSearched = (value: unknown): value is object =>
  value instanceof Error ||
  (Array.isArray(value) && value.length <= itemsMax) ||
  (typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype)

export const rewriteCause = (cause: Cause.Cause<unknown>, edit: Edit): Cause.Cause<unknown> => {
  const reasons = cause.reasons.map((reason): Cause.Reason<unknown> => {
    if (reason._tag === "Interrupt") return reason
    const before = reason._tag === "Die" ? reason.defect : reason.error
    const after = rewrite(before, edit)
    if (Object.is(after, before)) return reason
    const copy = reason._tag === "Die" ? Cause.makeDieReason(after) : Cause.makeFailReason(after)
    return copy.annotate(Cause.reasonAnnotations(reason))
  })
  return reasons.every((each, at) => each === cause.reasons[at])
    ? cause
    : Cause.fromReasons(reasons)
}
