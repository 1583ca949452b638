/**
 * Appends validated commands to the replicated log, waits until this node's replica (its copy of the
 * database) has applied them, and returns their results.
 *
 * Once an attempt may be in the log, a failure to append or apply is reported as `Ambiguous`: the outcome is
 * unknown.
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Result from "effect/Result"
import type * as Scope from "effect/Scope"
import { findStoredResult } from "@distri/store/apply/deduplication"
import type { Command, Operation, Sender } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as Language from "@distri/store/command/Language"
import { commandMaxBytes } from "@distri/store/command/Limits"
import type { Result as StoreResult, Written } from "@distri/store/command/Result"
import { transientRefusals } from "@distri/store/command/retries"
import { keyName } from "@distri/store/state/resultFingerprints"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import type { ExternalDocuments } from "../../../log/ExternalDocuments.ts"
import { Ambiguous, TooLarge, type Unavailable, ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { type Appended, type Appender, isSettled, makeAppender } from "./appender.ts"
import type { Limits } from "./limits.ts"
import type { Pacer } from "../../caller/internal/pacer.ts"
import { reject } from "../../protocol/internal/refusals.ts"
import type { Replica } from "./replica.ts"
import { type Caller, makePlan, type RetryPlan } from "./retryPolicy.ts"
import { makeWithin, type Within } from "./sharedTimeout.ts"

/**
 * A validated command, and its encoding for the log. The log may hold it several times after retries. It
 * still takes effect once, because the store deduplicates by `command.sender`: a session or idempotency key.
 */
export interface Proposal {
  /** Names the write in errors. A log engine may also use it to drop a repeated append. */
  readonly id: string
  readonly command: Command
  readonly data: Uint8Array
  /** Whether a dry run made the database larger. Only the commit of a mutation knows. */
  readonly grows?: boolean
  /** The remote caller that must own the command's session, which an engine with `documents` checks. */
  readonly owner?: string | undefined
}

export interface Propose {
  /** Proposes one operation. Fails with `Ambiguous` if its outcome is still unknown near the timeout. */
  readonly one: (
    operation: Operation,
    sender: Sender,
    id: string,
    timeout: Duration.Input,
    caller: Caller,
    owner?: string
  ) => Effect.Effect<Written, WriteError>
  /** Proposes a remote caller's commands together, and returns their results in the same order. */
  readonly all: (
    proposals: ReadonlyArray<Proposal>,
    timeout: Duration.Input
  ) => Effect.Effect<Results, Unavailable>
}

export const make = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  pacer: Pacer
): Effect.fn.Return<Propose, never, ReplicatedLog | Scope.Scope> {
  const within = yield* makeWithin
  const appender = makeAppender(yield* ReplicatedLog, replica, limits)
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6

  /** The result of the entry at `index`, which the replica has applied. */
  const resultOf = (state: State, index: LogIndex, proposal: Proposal, mayBeDuplicate: boolean) =>
    toResult(
      replica.resultAt(index) ?? findStoredResult(state, proposal.command.sender),
      proposal.id,
      mayBeDuplicate
    )

  const proposeOne = Effect.fnUntraced(function* (
    operation: Operation,
    sender: Sender,
    id: string,
    plan: RetryPlan,
    owner: string | undefined
  ): Effect.fn.Return<Written, WriteError> {
    yield* replica.ensureRunning
    const encoded = yield* pacer.start(() =>
      encode({ language: Language.of(operation), sender, operation }, id, replica)
    )
    const proposal = { ...(yield* Effect.fromResult(encoded)), owner }
    const { mayBeDuplicate, indexOrResult } = yield* appender.one(proposal, plan)
    if (typeof indexOrResult !== "number")
      return yield* Effect.fromResult(toResult(indexOrResult, id))
    // The command is in the log, so from here on any failure means that the outcome is unknown.
    const state = yield* Effect.mapError(
      awaitApplied(replica, within, indexOrResult, plan),
      () => new Ambiguous({ id })
    )
    return yield* Effect.fromResult(resultOf(state, indexOrResult, proposal, mayBeDuplicate))
  })

  return {
    one: (operation, sender, id, timeout, caller, owner) => {
      const plan = makePlan(timeout, caller)
      return within(proposeOne(operation, sender, id, plan, owner), plan.giveUpMs, () =>
        Effect.fail(new Ambiguous({ id }))
      )
    },
    all: makeProposeAll(replica, appender, within, nowMs, resultOf)
  }
})

type Results = ReadonlyArray<Result.Result<Written, WriteError>>

/** Proposes the commands that passed validation. The others keep their error, and their position. */
export const proposeValid = (
  propose: Propose,
  commands: ReadonlyArray<Result.Result<Proposal, WriteError>>,
  timeout: Duration.Input
): Effect.Effect<Results, Unavailable> => {
  const proposals = commands.filter(Result.isSuccess).map(({ success }) => success)
  return Effect.map(propose.all(proposals, timeout), (results) => {
    let next = 0
    return commands.map((command) => Result.flatMap(command, () => results[next++]!))
  })
}

/** A check before `Propose` lets a retry pass, so that it gets the result of its first attempt. */
export const isRetry = Effect.fnUntraced(function* (
  documents: ExternalDocuments | undefined,
  state: State,
  sender: Sender
) {
  const keys =
    documents && sender._tag === "Key" ? yield* documents.recall([keyName(sender)]) : state.keys
  return findStoredResult({ ...state, keys }, sender) !== undefined
})

const makeProposeAll = (
  replica: Replica,
  appender: Appender,
  within: Within,
  nowMs: () => number,
  resultOf: (
    state: State,
    index: LogIndex,
    proposal: Proposal,
    mayBeDuplicate: boolean
  ) => Result.Result<Written, WriteError>
) => {
  const resultsOf = (
    proposals: ReadonlyArray<Proposal>,
    appended: ReadonlyArray<Result.Result<Appended, WriteError>>
  ): Results => {
    const state = replica.current()
    return appended.map((each, at): Result.Result<Written, WriteError> => {
      if (Result.isFailure(each)) return Result.fail(each.failure)
      const { mayBeDuplicate, indexOrResult } = each.success
      const proposal = proposals[at]!
      if (typeof indexOrResult !== "number") return toResult(indexOrResult, proposal.id)
      return indexOrResult <= state.index
        ? resultOf(state, indexOrResult, proposal, mayBeDuplicate)
        : Result.fail(new Ambiguous({ id: proposal.id }))
    })
  }

  const proposeAll = (
    proposals: ReadonlyArray<Proposal>,
    plan: RetryPlan,
    withRetryTimeout: (retries: Effect.Effect<Results>) => Effect.Effect<Results>
  ): Effect.Effect<Results> =>
    Effect.flatMap(appender.tryAll(proposals, plan.giveUpMs), (attempts) => {
      // Fast path, usual on the leader: the entries are already applied when the append returns.
      if (attempts.every(isSettled) && highestIndex(attempts) <= replica.current().index)
        return Effect.succeed(resultsOf(proposals, attempts))
      return withRetryTimeout(
        Effect.flatMap(appender.retryRest(proposals, attempts, plan), (appended) =>
          Effect.map(
            Effect.ignore(awaitApplied(replica, within, highestIndex(appended), plan)),
            () => resultsOf(proposals, appended)
          )
        )
      )
    })

  return (
    proposals: ReadonlyArray<Proposal>,
    timeout: Duration.Input
  ): Effect.Effect<Results, Unavailable> => {
    const plan = makePlan(timeout, "remote")
    const startMs = nowMs()
    const withTimeout = (results: Effect.Effect<Results>) =>
      within(results, plan.giveUpMs - (nowMs() - startMs), () =>
        Effect.succeed(proposals.map(({ id }) => Result.fail(new Ambiguous({ id }))))
      )
    // The log ends the first attempt at `giveUpMs`, or up to one tick later. With a long timeout that is
    // still in time, so only what follows that attempt needs a timer.
    const reliesOnLogTimer = plan.timeoutMs >= logTimerSufficesFromMs
    return Effect.andThen(
      replica.ensureRunning,
      reliesOnLogTimer
        ? proposeAll(proposals, plan, withTimeout)
        : withTimeout(proposeAll(proposals, plan, identity))
    )
  }
}

/** From this value on, a timeout exceeds its `giveUpMs` by at least 200 ms: two default ticks of the log. */
const logTimerSufficesFromMs = 4000

const highestIndex = (appended: ReadonlyArray<Result.Result<Appended, WriteError>>): LogIndex =>
  appended.reduce<number>((last, each) => {
    const indexOrResult = Result.isSuccess(each) ? each.success.indexOrResult : 0
    return typeof indexOrResult === "number" ? Math.max(last, indexOrResult) : last
  }, 0) as LogIndex

/**
 * Waits until `index` is applied. If the caller can try another node, fails once the replica has made no
 * progress for `redirectAfterMs`, for example because its disk hangs.
 */
const awaitApplied = (
  replica: Replica,
  within: Within,
  index: LogIndex,
  plan: RetryPlan
): Effect.Effect<State, Unavailable | Cause.TimeoutError> => {
  const applied = replica.awaitApplied(index)
  if (plan.redirectAfterMs === undefined) return applied
  const before = replica.progress()
  return within(applied, plan.redirectAfterMs, () =>
    replica.progress() === before
      ? Effect.fail(new Cause.TimeoutError())
      : awaitApplied(replica, within, index, plan)
  )
}

const encode = (
  command: Command,
  id: string,
  replica: Replica
): Work.Work<Result.Result<Proposal, WriteError>> => {
  const data = CommandCodec.encode(command)
  // Verify that the bytes decode: an undecodable entry would stop every replica permanently.
  return Work.andThen(decode(data), (parsed) =>
    Result.map(parsed, (decoded) => {
      replica.cacheDecoded(data, decoded)
      return { id, command, data }
    })
  )
}

/** Decodes a command. Fails if the bytes are malformed or too large for the log. */
export const decode = (data: Uint8Array): Work.Work<Result.Result<Command, WriteError>> =>
  Work.atomic(data.length, () => decodeNow(data))

const decodeNow = (data: Uint8Array): Result.Result<Command, WriteError> => {
  if (data.length > commandMaxBytes)
    return Result.fail(new TooLarge({ bytes: data.length, maxBytes: commandMaxBytes }))
  const decoded = CommandCodec.decode(data)
  return decoded._tag === "Known"
    ? Result.succeed(decoded.command)
    : reject({ _tag: "InvalidCommand", path: "", issue: decoded.issue })
}

/** Converts the store's result into the caller's. `mayBeDuplicate`: an earlier attempt may be in the log. */
const toResult = (
  storeResult: StoreResult | undefined,
  id: string,
  mayBeDuplicate = false
): Result.Result<Written, WriteError> => {
  if (storeResult === undefined) return Result.fail(new Ambiguous({ id }))
  // Some refusals, such as `SessionExpired`, concern this attempt only. The earlier one may still have run.
  if (mayBeDuplicate && transientRefusals.includes(storeResult._tag))
    return Result.fail(new Ambiguous({ id }))
  return storeResult._tag === "Written" ? Result.succeed(storeResult) : reject(storeResult)
}
