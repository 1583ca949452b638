/**
 * Keeps secrets and control characters out of what a program's loggers print (DA48, DA49).
 *
 * Every logger gets masked lines. Only Effect's default logger gets escaped ones: a structured logger escapes by
 * itself, and its reader wants the original string.
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Logger from "effect/Logger"
import { replaceLoggers } from "@distri/rpc/base/effectInternals"
import { sinkIn } from "@distri/rpc/request/FailureSink"
import { maskCredentials, maskValues, secretsIn } from "./mask.ts"

type Line = Logger.Options<unknown>
type AnyLogger = Logger.Logger<unknown, unknown>

/** What the `FailureSink` of a node adds. */
export interface KnowsSecrets {
  /** The `Redacted` values of the work that logs `line`. */
  readonly secretsOf: (line: Line) => ReadonlyArray<string>
}

export const isFailure = ({ logLevel }: Line): boolean =>
  logLevel === "Warn" || logLevel === "Error" || logLevel === "Fatal"

/** For a failure whose secrets only the caller knows. */
export const maskCause = (
  cause: Cause.Cause<unknown>,
  secrets: ReadonlyArray<string>
): Cause.Cause<unknown> => rewriteCause(cause, (text) => maskValues(text, secrets))

/** Masks a text about the work with this decoded payload, as a log line of that work is masked. */
export const maskFor = (payload?: unknown): ((text: string) => string) => {
  const secrets = secretsIn(payload)
  return (text) => maskCredentials(text, secrets)
}

const rewriteParts = (message: unknown, edit: Edit) =>
  Array.isArray(message) ? message.map((part) => rewrite(part, edit)) : rewrite(message, edit)

const masked = (line: Line): Line => {
  if (!isFailure(line)) return line
  const secrets = (sinkIn(line.fiber.context) as Partial<KnowsSecrets>).secretsOf?.(line) ?? []
  const edit = (text: string) => maskCredentials(text, secrets)
  return {
    ...line,
    message: rewriteParts(line.message, edit),
    cause: rewriteCause(line.cause, edit)
  }
}

const controls = /[^\P{Cc}\n\t]|[\u2028-\u202e\u2066-\u2069]/gu
/** A console leaves only these in a literal. */
const directions = /[\u2028-\u202e\u2066-\u2069]/gu
const codeOf = (control: string) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`

/** Stacks need their line breaks. Further lines are indented, so that none can pose as an entry of the log. */
const escape: Edit = (text, isQuoted) =>
  isQuoted
    ? text.replaceAll(directions, codeOf)
    : text.replaceAll(controls, codeOf).replaceAll(/\n(?! {2}|\n|$)/g, "\n  ")

const escaped = (line: Line): Line => {
  const printed = line.cause.reasons.length > 0 ? [Cause.pretty(line.cause)] : []
  const message = rewriteParts([line.message, printed].flat(), escape)
  return { ...line, message, cause: Cause.empty }
}

/** Also maps each guard to itself. */
const guards = new WeakMap<AnyLogger, AnyLogger>()

const guardOf = (logger: AnyLogger): AnyLogger => {
  const guard =
    guards.get(logger) ??
    Logger.make((line: Line) =>
      logger.log(logger === Logger.defaultLogger ? escaped(masked(line)) : masked(line))
    )
  guards.set(logger, guard).set(guard, guard)
  return guard
}

/** Changes the set of loggers of `context` in place, as `keeper.ts` explains. `last` joins it without a guard. */
export const guardLoggers = (context: Context.Context<never>, last?: AnyLogger): void => {
  if (last !== undefined) guards.set(last, last)
  const loggers = Context.get(context, Logger.CurrentLoggers)
  const guarded = [...loggers].filter((each) => each !== last).map(guardOf)
  replaceLoggers(loggers, last === undefined ? guarded : [...guarded, last])
}

// Changes the strings in a logged value or cause. What needs no change keeps its identity.

/** `isQuoted`: a console prints this string as a literal, with escapes. */
export type Edit = (text: string, isQuoted: boolean) => string

const depthMax = 6
const itemsMax = 1000

/** Looks into errors, arrays and plain objects. A changed error becomes a plain `Error` with the same fields. */
const rewrite = (root: unknown, edit: Edit): unknown => {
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

const rewriteCause = (cause: Cause.Cause<unknown>, edit: Edit): Cause.Cause<unknown> => {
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
