/** Appends commands to the log, with retries, unless they were already applied or exceed a limit. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import { findStoredResult } from "@distri/store/apply/deduplication"
import * as Draft from "@distri/store/apply/Draft"
import type { Operation, UserOperation } from "@distri/store/command/Command"
import type { Result as StoreResult } from "@distri/store/command/Result"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import { Ambiguous, type AppendError, type ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import type { Pacer } from "../../caller/pacer.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { mayAddTo } from "../pure/Reserve.ts"
import {
  beginsSwap,
  growthOf,
  isExemptFromLimits,
  limitError,
  type Limits
} from "../replica/limits.ts"
import type { Batch, Proposal } from "./propose.ts"
import type { Replica } from "../replica/replica.ts"
import { type RetryPlan, retryRejected, retryUnknown } from "../replica/retryPolicy.ts"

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
  limits: Limits,
  pacer: Pacer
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
    if (!known.some(isRefused)) return appendAll(batch, known, timeoutMs)
    const ask = (each: Proposal, at: number) =>
      isRefused(known[at])
        ? reconsider(documents, pacer, replica, each, limits, known[at])
        : Effect.succeed(known[at])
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

/** By a limit. The hold of a move refuses a write whatever its effect. */
const isRefused = (known: Known) =>
  known?._tag === "Failure" && known.failure._tag !== "Unavailable"

const knownResult = (state: State, { command, grows }: Proposal, limits: Limits): Known => {
  const stored = findStoredResult(state, command.sender)
  if (stored !== undefined) return Result.succeed({ indexOrResult: stored, mayBeDuplicate: false })
  const error = limitError(state, command, limits, grows)
  if (error === undefined) return undefined
  // A mutation that writes only its outcome, to a system collection, still takes a key.
  const isExempt =
    error._tag !== "Unavailable" && grows === undefined && isExemptFromLimits(command.operation)
  return isExempt ? undefined : Result.fail(error)
}

/**
 * Before a limit refuses a write, finds out what the command does not tell: whether an engine has applied it already
 * (PG73), and its net effect (FL1).
 */
const reconsider = Effect.fnUntraced(function* (
  documents: ExternalDocuments | undefined,
  pacer: Pacer,
  { current }: Replica,
  proposal: Proposal,
  limits: Limits,
  refusal: Known
) {
  const [{ command }, before] = [proposal, current()]
  const { operation } = command
  if (documents?.isRetry && (yield* documents.isRetry(command)))
    return knownResult(current(), { ...proposal, grows: false }, limits)
  if (proposal.grows !== undefined || beginsSwap(command) || !needsDryRun(before, operation))
    return refusal
  const grows = yield* (documents?.run ?? pacer.run)(() => {
    const draft = Draft.dryRun(before)
    // The log will refuse the write too, and its caller needs that reason: after a conflict, a transaction runs again.
    return Work.andThen(
      applyOperation(draft, operation),
      ({ _tag }) => _tag === "Written" && growthOf([{ before, after: draft.state }])
    )
  })
  return knownResult(current(), { ...proposal, grows }, limits)
})

/** False for a write that can only add data, and for a new index, which may take long. */
const needsDryRun = (state: State, operation: Operation): operation is UserOperation => {
  // A program repeats these two at each start.
  if (operation._tag === "CreateCollection") return true
  if (operation._tag === "CreateIndex") {
    const { indexes = [] } = Tree.get(state.collections, operation.collection) ?? {}
    return indexes.some(({ name }) => name === operation.index.name)
  }
  if (operation._tag === "Batch")
    return (
      operation.operations.every(isOfDocuments) &&
      operation.operations.some((each) => needsDryRun(state, each))
    )
  return operation._tag === "AddDocument"
    ? mayAddTo(operation.collection)
    : isOfDocuments(operation)
}

const isOfDocuments = ({ _tag }: Operation) => /^(?:Add|Update|Delete)Documents?$/.test(_tag)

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
