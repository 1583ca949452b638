/** Prepares values that have no schema, such as defects and log messages, to be copied to another thread. */
import * as Cause from "effect/Cause"
import * as Formatter from "effect/Formatter"
import * as Predicate from "effect/Predicate"

/** A structured clone of the error itself would lose its name, and fail on a cause that holds a function. */
export interface ClonedError {
  readonly name: string
  readonly message: string
  readonly stack?: string | undefined
  readonly cause?: ClonedError | undefined
}

/** Ends the search in a value that contains itself. */
const depthMax = 16

const cloneError = ({ cause, message, name, stack }: Error, depth = 0): ClonedError => ({
  name,
  message,
  stack,
  cause: cause instanceof Error && depth < depthMax ? cloneError(cause, depth + 1) : undefined
})

/** The first error of a cause that is not empty. */
export const cloneCause = (cause: Cause.Cause<unknown>): ClonedError =>
  cloneError(Cause.prettyErrors(cause)[0] ?? new Error("interrupted"))

export const restoreError = ({ cause, message, name, stack }: ClonedError): Error =>
  Object.defineProperties(new Error(message, cause && { cause: restoreError(cause) }), {
    name: { value: name, configurable: true, writable: true },
    stack: { value: stack ?? `${name}: ${message}`, configurable: true, writable: true }
  })

const plainPrototypes: ReadonlyArray<unknown> = [null, Object.prototype, Array.prototype]

/** Whether a structured clone of `value` loses nothing. */
export const isPlainData = (value: unknown, depth = 0): boolean => {
  if (typeof value === "function" || typeof value === "symbol") return false
  if (typeof value !== "object" || value === null) return true
  if (Predicate.isDate(value) || value instanceof Uint8Array) return true
  return (
    depth < depthMax &&
    plainPrototypes.includes(Object.getPrototypeOf(value)) &&
    Object.values(value).every((each) => isPlainData(each, depth + 1))
  )
}

/** Plain data stays as it is. Any other value becomes a string, in which a `Redacted` stays hidden. */
export const forDisplay = (value: unknown): unknown => {
  if (isPlainData(value)) return value
  return value instanceof Error ? Cause.pretty(Cause.die(value)) : Formatter.format(value)
}
