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
import * as Hold from "@distri/store/apply/hold"
import type { LogIndex } from "@distri/store/value/LogIndex"
import * as Work from "@distri/store/Work"
import type { ExternalDocuments } from "@distri/log/protocol/ExternalDocuments"
import {
  Ambiguous,
  TooLarge,
  type Unavailable,
  ReplicatedLog
} from "@distri/log/protocol/ReplicatedLog"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import { type Appended, isSettled, makeAppender } from "./appender.ts"
import { type Growth, heldError, type Limits } from "../replica/limits.ts"
import type { Pacer } from "../../caller/pacer.ts"
import { reject } from "../../protocol/refusals.ts"
import type { Replica } from "../replica/replica.ts"
import { type Caller, makePlan, type RetryPlan } from "../replica/retryPolicy.ts"
import { makeWithin, type Within } from "../replica/sharedTimeout.ts"

/**
 * A validated command, and its encoding for the log. The log may hold it several times after retries. It
 * still takes effect once, because the store deduplicates by `command.sender`: a session or idempotency key.
 */
export interface Proposal {
  /** Names the write in errors. A log engine may also use it to drop a repeated append. */
  readonly id: string
  readonly command: Command
  readonly data: Uint8Array
  /** See `Commit.grows`. Absent if the write has had no dry run. */
  readonly grows?: Growth
  /** The remote caller that must own the command's session, which an engine with `documents` checks. */
  readonly owner?: string | undefined
}

/** Commands that are proposed together. Each has a result of its own. */
export interface Batch {
  /** One write, the writes that a client sent in one request, or the calls of `FunctionHost.commit` in one tick. */
  readonly kind: "single" | "request" | "commits"
  readonly proposals: ReadonlyArray<Proposal>
  readonly timeout: Duration.Input
  readonly caller: Caller
}

type Results = ReadonlyArray<Result.Result<Written, WriteError>>

/** Returns the results in the order of the proposals: `Ambiguous` for one that is still unknown near the timeout. */
export type Propose = (batch: Batch) => Effect.Effect<Results, Unavailable>

/** A stage before the append. `checks.ts` lists them. */
export interface Check {
  /** Runs for every write, so it must be cheap. If it is false, the check costs no step of the fiber. */
  readonly appliesTo: (batch: Batch) => boolean
  /** Passes the batch to `next`, or a part of it with `proposeValid`. */
  readonly run: (batch: Batch, next: Propose) => Effect.Effect<Results, Unavailable>
}

export const make = Effect.fnUntraced(function* (
  replica: Replica,
  limits: Limits,
  pacer: Pacer
): Effect.fn.Return<Propose, never, ReplicatedLog | Scope.Scope> {
  const within = yield* makeWithin
  const appender = makeAppender(yield* ReplicatedLog, replica, limits, pacer)
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)

  const append = (
    batch: Batch,
    plan: RetryPlan,
    withRetryTimeout: (retries: Effect.Effect<Results>) => Effect.Effect<Results>
  ): Effect.Effect<Results> =>
    Effect.flatMap(appender.tryAll(batch, plan.giveUpMs), (attempts) => {
      const { kind, proposals } = batch
      // Fast path, usual on the leader: the entries are already applied when the append returns.
      if (attempts.every(isSettled) && highestIndex(attempts) <= replica.current().index)
        return Effect.succeed(resultsOf(replica, proposals, attempts))
      return withRetryTimeout(
        Effect.flatMap(appender.retryRest(proposals, attempts, plan), (appended) => {
          const index = highestIndex(appended)
          const results = () => resultsOf(replica, proposals, appended)
          return Effect.match(awaitApplied(replica, within, index, plan), {
            onSuccess: results,
            // Of several entries, the earlier ones may have been applied.
            onFailure: () => (kind === "single" && index > 0 ? allAmbiguous(batch) : results())
          })
        })
      )
    })

  return (batch) => {
    const plan = makePlan(batch.timeout, batch.caller)
    const startMs = nowMs()
    const withTimeout = (results: Effect.Effect<Results>) =>
      within(results, plan.giveUpMs - (nowMs() - startMs), () =>
        Effect.succeed(allAmbiguous(batch))
      )
    // The log ends `appendAll` at `giveUpMs`, or up to one tick later. With a long timeout that is
    // still in time, so only what follows that attempt needs a timer.
    const reliesOnLogTimer = batch.kind !== "single" && plan.timeoutMs >= logTimerSufficesFromMs
    return Effect.andThen(
      replica.ensureRunning,
      reliesOnLogTimer
        ? append(batch, plan, withTimeout)
        : withTimeout(append(batch, plan, identity))
    )
  }
})

export type Single = (
  operation: Operation,
  sender: Sender,
  id: string,
  timeout: Duration.Input,
  caller: Caller,
  owner?: string
) => Effect.Effect<Written, WriteError>

/** Encodes an operation, and proposes it as a batch of one. */
export const single =
  (propose: Propose, replica: Replica, pacer: Pacer): Single =>
  (operation, sender, id, timeout, caller, owner) => {
    const command = { language: Language.of(operation), sender, operation }
    return Effect.flatMap(
      pacer.start(() => encode(command, replica)),
      (encoded) => {
        if (Result.isFailure(encoded)) return Effect.fail(encoded.failure)
        const proposals = [{ id, command, data: encoded.success, owner }]
        return Effect.flatMap(propose({ kind: "single", proposals, timeout, caller }), (results) =>
          Effect.fromResult(results[0]!)
        )
      }
    )
  }

/** Proposes the commands that passed validation. The others keep their error, and their position. */
export const proposeValid = (
  propose: Propose,
  commands: ReadonlyArray<Result.Result<Proposal, WriteError>>,
  { caller, kind, timeout }: Omit<Batch, "proposals">
): Effect.Effect<Results, Unavailable> => {
  const proposals = commands.filter(Result.isSuccess).map(({ success }) => success)
  return Effect.map(propose({ kind, proposals, timeout, caller }), (results) => {
    let next = 0
    return commands.map((command) => Result.flatMap(command, () => results[next++]!))
  })
}

/** A `Check` lets a retry pass, so that it gets the result of its first attempt. */
export const isRetry = Effect.fnUntraced(function* (
  documents: ExternalDocuments | undefined,
  state: State,
  sender: Sender
) {
  const keys =
    documents && sender._tag === "Key" ? yield* documents.recall([keyName(sender)]) : state.keys
  return findStoredResult({ ...state, keys }, sender) !== undefined
})

const resultsOf = (
  replica: Replica,
  proposals: ReadonlyArray<Proposal>,
  appended: ReadonlyArray<Result.Result<Appended, WriteError>>
): Results => {
  const state = replica.current()
  return appended.map((each, at): Result.Result<Written, WriteError> => {
    if (Result.isFailure(each)) return Result.fail(each.failure)
    const { mayBeDuplicate, indexOrResult } = each.success
    const { command, id } = proposals[at]!
    if (typeof indexOrResult !== "number") return withId(command, toResult(indexOrResult, id))
    if (indexOrResult > state.index) return Result.fail(new Ambiguous({ id }))
    const result = replica.resultAt(indexOrResult) ?? findStoredResult(state, command.sender)
    return withId(command, toResult(result, id, mayBeDuplicate))
  })
}

/** The first attempt of an add may have been a batch, by a node that has guarded its id (RF9). */
const withId = ({ operation }: Command, result: Result.Result<Written, WriteError>) =>
  operation._tag === "AddDocument" && Result.isSuccess(result) && result.success.id === undefined
    ? Result.succeed({ ...result.success, id: operation.document["_id"] as string })
    : result

const allAmbiguous = ({ proposals }: Batch): Results =>
  proposals.map(({ id }) => Result.fail(new Ambiguous({ id })))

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

export const encode = (
  command: Command,
  replica?: Replica
): Work.Work<Result.Result<Uint8Array, WriteError>> => {
  const data = CommandCodec.encode(command)
  // Verify that the bytes decode: an undecodable entry would stop every replica permanently.
  return Work.andThen(decode(data), (parsed) =>
    Result.map(parsed, (decoded) => {
      replica?.cacheDecoded(data, decoded)
      return data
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
  if (storeResult === Hold.refusal)
    return Result.fail(mayBeDuplicate ? new Ambiguous({ id }) : heldError())
  // Some refusals, such as `SessionExpired`, concern this attempt only. The earlier one may still have run.
  if (mayBeDuplicate && transientRefusals.includes(storeResult._tag))
    return Result.fail(new Ambiguous({ id }))
  return storeResult._tag === "Written" ? Result.succeed(storeResult) : reject(storeResult)
}
