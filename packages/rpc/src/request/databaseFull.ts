/** Recognizes the failures that a full database causes, and keeps them from flooding the log (FL4). */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import { FailureSink } from "./FailureSink.ts"
import { codeOfDefect } from "./refusedValues.ts"

const intervalNanos = 60_000_000_000n

/** Whether `cause` is a `DatabaseFull`, wraps one, or is the failure of a call that met one. */
export const isDatabaseFull = (cause: Cause.Cause<unknown>): boolean =>
  codeOfDefect(Cause.squash(cause)) === "DatabaseFull"

/** Each node has a sink of its own. */
const lastLoggedOf = memoize<FailureSink, Map<string, bigint>>(() => new Map())

/** Logs `line` once a minute for each `subject`, such as a service or a queue. */
export const logFull = Effect.fnUntraced(function* (subject: string, line: string) {
  const [lastLogged, now] = [lastLoggedOf(yield* FailureSink), yield* Clock.monotonicTimeNanos]
  if (now - (lastLogged.get(subject) ?? now - intervalNanos) < intervalNanos) return
  lastLogged.set(subject, now)
  yield* Effect.logWarning(`${line}: the database is full; see "distri stats"`)
})

/** Logs `line` with the stack of `cause`, unless a full database is the cause. */
export const logFailure = (
  subject: string,
  line: string,
  cause: Cause.Cause<unknown>,
  log = Effect.logError
): Effect.Effect<void> => (isDatabaseFull(cause) ? logFull(subject, line) : log(line, cause))
