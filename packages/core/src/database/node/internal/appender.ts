/** Appends commands to the log, with retries, unless they were already applied or exceed a limit. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { findStoredResult } from "@distri/store/apply/deduplication"
import type { Result as StoreResult } from "@distri/store/command/Result"
import * as Base from "@distri/store/state/Base"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { ExternalDocuments } from "../../../log/ExternalDocuments.ts"
import { Ambiguous, type AppendError, type ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { isExemptFromLimits, limitError, type Limits, mayAddDocument } from "./limits.ts"
import type { Batch, Proposal } from "./propose.ts"
import type { Replica } from "./replica.ts"
import { type RetryPlan, retryRejected, retryUnknown } from "./retryPolicy.ts"

/** A command that is in the log. */
export interface Appended {
  /** The index of its entry, or its stored result if it was applied earlier. */
  readonly indexOrResult: LogIndex | StoreResult
  /** An earlier attempt may be in the log as well. */
  readonly mayBeDuplicate: boolean
}

/** The result of a first append: final, an error that may be retried, or `undefined` if not attempted. */
type FirstAttempt = Result.Result<Appended, WriteError> | AppendError | undefined

export const isSettled = (attempt: FirstAttempt): attempt is Result.Result<Appended, WriteError> =>
  Result.isResult(attempt)

export interface Appender {
  /**
   * Makes the first attempt for all proposals in one append, if the log can. The wait ends at
   * most one tick of the log's timer after the timeout. A single write is left to `retryRest`.
   */
  readonly tryAll: (batch: Batch, timeoutMs: number) => Effect.Effect<ReadonlyArray<FirstAttempt>>
  /** Appends individually the proposals that `tryAll` did not settle. */
  readonly retryRest: (
    proposals: ReadonlyArray<Proposal>,
    attempts: ReadonlyArray<FirstAttempt>,
    plan: RetryPlan
  ) => Effect.Effect<ReadonlyArray<Result.Result<Appended, WriteError>>>
}

export const makeAppender = (
  log: ReplicatedLog["Service"],
  replica: Replica,
  limits: Limits
): Appender => {
  const { documents } = log

  const appendAll = (
    { kind, proposals }: Batch,
    known: ReadonlyArray<Known>,
    timeoutMs: number
  ): Effect.Effect<ReadonlyArray<FirstAttempt>> => {
    if (kind === "single") return Effect.succeed(known)
    const toAppend = proposals.filter((_, at) => known[at] === undefined)
    const append = toAppend.length === 0 ? undefined : log.appendAll?.(toAppend, timeoutMs)
    if (append === undefined) return Effect.succeed(known)
    return Effect.map(append, (appendResults) => {
      let next = 0
      return known.map((result): FirstAttempt => {
        if (result !== undefined) return result
        const appendResult = appendResults[next++]
        return typeof appendResult === "number"
          ? Result.succeed({ indexOrResult: appendResult, mayBeDuplicate: false })
          : appendResult
      })
    })
  }

  const tryAll: Appender["tryAll"] = (batch, timeoutMs) => {
    const { proposals } = batch
    const known = proposals.map((each) => knownResult(replica.current(), each, limits))
    if (documents === undefined || !known.some(isRefused)) return appendAll(batch, known, timeoutMs)
    const ask = (each: Proposal, at: number) =>
      isRefused(known[at]) ? askEngine(documents, replica, each, limits) : Effect.succeed(known[at])
    return Effect.matchEffect(Effect.forEach(proposals, ask, { concurrency: 4 }), {
      onSuccess: (answers) => appendAll(batch, answers, timeoutMs),
      onFailure: (error) => Effect.succeed(proposals.map(() => Result.fail(error)))
    })
  }

  const retryRest: Appender["retryRest"] = (proposals, attempts, plan) => {
    const settle = (first: FirstAttempt, at: number) =>
      isSettled(first)
        ? Effect.succeed(first)
        : Effect.result(appendWithRetries(log, proposals[at]!, plan, first))
    // Every single write comes here, and needs neither a loop nor a fiber.
    return attempts.length === 1
      ? Effect.map(settle(attempts[0], 0), (result) => [result])
      : Effect.forEach(attempts, settle, { concurrency: "unbounded" })
  }
  return { tryAll, retryRest }
}

/** The result of a command that needs no append: the stored one of a retry, or the error of a limit. */
type Known = Result.Result<Appended, WriteError> | undefined

const isRefused = (known: Known) => known?._tag === "Failure"

const knownResult = (
  state: State,
  { command, grows }: Proposal,
  limits: Limits,
  addsDocument?: boolean
): Known => {
  const stored = findStoredResult(state, command.sender)
  if (stored !== undefined) return Result.succeed({ indexOrResult: stored, mayBeDuplicate: false })
  const error = limitError(state, command, limits, grows, addsDocument)
  if (error === undefined) return undefined
  // A mutation that writes only its outcome, to a system collection, still takes a key.
  const isExempt =
    error._tag !== "Unavailable" && grows === undefined && isExemptFromLimits(command.operation)
  return isExempt ? undefined : Result.fail(error)
}

/**
 * Before a limit refuses a write, asks an engine what the state does not tell: whether the write is a retry of one that
 * was applied, and whether the documents of its upserts exist (PG73).
 */
const askEngine = Effect.fnUntraced(function* (
  documents: ExternalDocuments,
  { current }: Replica,
  proposal: Proposal,
  limits: Limits
) {
  const [{ command }, state] = [proposal, current()]
  if (documents.isRetry && (yield* documents.isRetry(command)))
    return knownResult(current(), { ...proposal, grows: false }, limits)
  const adds = yield* documents.run(() => mayAddDocument(state, command.operation, Base.get))
  return knownResult(current(), proposal, limits, adds)
})

/** Appends the command, retrying as `plan` allows. `firstError`: if set, an attempt has failed with it. */
const appendWithRetries = (
  log: ReplicatedLog["Service"],
  { data, id, owner }: Proposal,
  plan: RetryPlan,
  firstError?: AppendError
): Effect.Effect<Appended, WriteError> => {
  // The option `deadline` takes a duration. The caller stops waiting a little earlier, at `plan.giveUpMs`.
  const appendOnce = log.append(data, { id, owner, deadline: plan.timeoutMs })
  return retryRejected(
    plan,
    appendOnce,
    firstError === undefined ? appendOnce : Effect.fail(firstError)
  ).pipe(
    Effect.map((indexOrResult): Appended => ({ indexOrResult, mayBeDuplicate: false })),
    Effect.catchTag("Ambiguous", () =>
      retryUnknown(plan, appendOnce).pipe(
        Effect.map((indexOrResult): Appended => ({ indexOrResult, mayBeDuplicate: true })),
        // Even if the retry was rejected, the earlier attempt may be in the log.
        Effect.mapError(() => new Ambiguous({ id }))
      )
    )
  )
}
