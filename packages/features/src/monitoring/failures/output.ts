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
import { type Edit, rewrite, rewriteCause } from "./rewrite.ts"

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
