/**
 * Reads what a program's callback has returned, where that admits somebody, passes a check or commits writes.
 * Whatever is not plainly a yes is a no (SE15).
 *
 * A *slip* is an error that was returned instead of raised, or work that was returned instead of run. All slips
 * are objects, and so would count as a yes.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { constVoid } from "effect/Function"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { isPlain } from "@distri/store/value/Compare"

/** `what` completes "it returned ...", and has none of the value's data. */
export interface No {
  readonly what: string
  readonly cure: string
}

/** The slip that `value` is, if any. `Effect.succeed(...)` is none, since it holds no work. */
export const slipOf = (value: unknown): No | undefined => {
  if (!Predicate.isObjectKeyword(value)) return undefined
  if (value instanceof Error) return returnedError(value.name)
  if (Effect.isEffect(value))
    return Exit.isExit(value) && Exit.isSuccess(value) ? undefined : notYielded("an Effect")
  if (Predicate.isPromiseLike(value)) {
    // Nobody awaits it, and an unhandled rejection would end the process.
    if (value instanceof Promise) value.catch(constVoid)
    return { what: "a promise", cure: "write yield* Effect.promise(() => ...) around it" }
  }
  return isGenerator(value) ? notYielded("a generator") : undefined
}

/** The slip of returning the error with this name. */
export const returnedError = (name: string): No => ({
  what: `the error ${name}`,
  cure: "to fail with it, write return yield* Effect.fail(...) around it"
})

/**
 * Why `value` is no yes, for a check that passes by returning nothing, `true`, or what it has found. An `Option`,
 * a `Result`, a list and an object without an id count as what they hold. `emptyListPasses`: for a check of each of no items.
 */
export const refusalOf = (value: unknown, emptyListPasses = false): No | undefined => {
  if (value === undefined) return undefined
  if (Option.isOption(value) && Option.isSome(value)) return refusalOf(value.value, emptyListPasses)
  if (Result.isResult(value) && Result.isSuccess(value))
    return refusalOf(value.success, emptyListPasses)
  if (Array.isArray(value) && (value.length > 0 || emptyListPasses)) {
    const [no] = value.flatMap((each) => refusalOf(each, emptyListPasses) ?? [])
    return no && { ...no, what: `a list with ${no.what}` }
  }
  const slip = slipOf(value)
  if (slip !== undefined) return slip
  const [field] = decidingFieldsOf(value).flatMap((each) => refusalOf(each, emptyListPasses) ?? [])
  if (field !== undefined) return { ...field, what: `an object with ${field.what}` }
  if (Effect.isEffect(value)) return notYielded("an Effect")
  if (typeof value === "function") return { what: "a function", cure: "call it" }
  if (Fiber.isFiber(value) || Stream.isStream(value))
    return { what: "a fiber or a stream", cure: "wait for its end" }
  const isNo =
    !value ||
    Array.isArray(value) ||
    Option.isOption(value) ||
    Result.isResult(value) ||
    Cause.isCause(value)
  return isNo ? { what: describe(value), cure: plainNo } : undefined
}

/** What a guard or a lookup admits by: `true`, or a document that it has found (AC10). */
export const isYes = (value: unknown): boolean =>
  value === true || (Option.isOption(value) ? Option.exists(value, isYes) : "_id" in Object(value))

/** A document or a user, which may hold anything. */
const hasId = (value: unknown) => "_id" in Object(value) || "id" in Object(value)

/** For a page, or the result of `Effect.all({ ... })`. Beside a document, a flag or a list is only information. */
const decidingFieldsOf = (value: unknown): ReadonlyArray<unknown> => {
  if (!Predicate.isObject(value) || !isPlain(value) || hasId(value)) return []
  const fields = Object.values(value)
  return fields.some(hasId) ? fields.filter(Predicate.isObject) : fields
}

const plainNo =
  "that is a no. To say no, fail with an error; to say yes whatever the value is, return true"

/** Whether the callback has answered no, such as by `false` or `Option.none`, and made no mistake. */
export const isPlainNo = (no: No | undefined): boolean => no?.cure === plainNo

/** Completes "it returned ...", for a callback that has to return one type. */
export const describe = (value: unknown): string => {
  if (typeof value === "string") return value === "" ? "an empty text" : "a text"
  if (!value || value === true) return String(value)
  const slip = slipOf(value)
  if (slip !== undefined) return slip.what
  if (Effect.isEffect(value)) return "an Effect"
  if (Option.isOption(value)) return Option.isSome(value) ? "Option.some" : "Option.none"
  if (Result.isResult(value)) return Result.isSuccess(value) ? "a Result" : "a failed Result"
  if (Array.isArray(value)) return value.length === 0 ? "an empty list" : "a list"
  return typeof value === "object" ? "an object" : `a ${typeof value}`
}

/** The defect of the callback `who`. */
export const errorOf = (who: string, { cure, what }: No): TypeError =>
  new TypeError(`${who} returned ${what}; ${cure}`)

const notYielded = (what: string): No => ({
  what: `${what} that was not yielded`,
  cure: "write yield* before it"
})

const isGenerator = (value: object) =>
  String((value as Generator)[Symbol.toStringTag as never]).endsWith("Generator")
