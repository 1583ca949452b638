/**
 * Makes a read wait until this node's replica (its copy of the database) is recent enough for the requested
 * `Consistency`:
 *
 * - `linearizable`: until a new barrier is applied.
 * - `bounded`: the same, unless the last barrier began at most `maxLag` ago.
 * - `session`: until the highest version that the caller has seen is applied (unrelated to write sessions).
 * - `local`: does not wait, and fails only while the replica is condemned.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import type { State } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import { ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { CurrentRequest, type Request } from "@distri/rpc/request/RequestContext"
import type { ReadOptions } from "../../protocol/Documents.ts"
import type { Replica } from "./replica.ts"
import { retryTransient } from "./retryPolicy.ts"
import { makeWithin } from "./sharedTimeout.ts"

/** The minimum version that a watch, or a read with the consistency `session`, must see on this node. */
export interface SessionPosition {
  /** The id of the log that this node follows. */
  readonly log: string
  /** The highest version of that log that the caller has seen. */
  readonly seen: number
}

export interface ReadConsistency {
  /** Gets the commit index from the leader, and waits until it is applied here (Raft's ReadIndex). */
  readonly barrier: Effect.Effect<LogIndex, Unavailable>
  /**
   * Verifies that this node has caught up with the cloud's current log, and returns that log's id. A cloud
   * that lost its data starts a new log with a new id.
   */
  readonly confirmLog: Effect.Effect<string, Unavailable>
  /** The id of the log, once it was confirmed. */
  readonly logId: () => string | undefined
  readonly sessionPosition: Effect.Effect<SessionPosition, Unavailable>
  /** Waits for a state that satisfies `options`. Each run of the effect checks them again. */
  readonly stateFor: (options: ReadOptions) => Effect.Effect<State, Unavailable>
  /** Like `stateFor`, but returns `undefined` instead of waiting. */
  readonly stateNow: (options: ReadOptions, request: Request) => State | undefined
}

export const make = Effect.fnUntraced(function* (
  replica: Replica
): Effect.fn.Return<ReadConsistency, never, ReplicatedLog | Scope.Scope> {
  const log = yield* ReplicatedLog
  const within = yield* makeWithin
  const clock = yield* Clock.Clock
  const monotonicMs = () => monotonicMsOf(clock)
  const wallMs = () => clock.currentTimeMillisUnsafe()
  let logId: string | undefined
  /** When the last successful barrier began. All writes acknowledged before then are applied here. */
  let lastBarrier = { monotonicMs: -Infinity, wallMs: -Infinity }
  /** Uses both clocks, because the monotonic clock stops while the machine is suspended. */
  const barrierAgeMs = () =>
    Math.max(monotonicMs() - lastBarrier.monotonicMs, wallMs() - lastBarrier.wallMs)

  const barrier = Effect.gen(function* () {
    yield* replica.ensureRunning
    const started = { monotonicMs: monotonicMs(), wallMs: wallMs() }
    const index = yield* log.barrier
    yield* replica.awaitApplied(index)
    if (started.monotonicMs > lastBarrier.monotonicMs) lastBarrier = started
    return index
  })

  const confirmLog = Effect.andThen(barrier, () =>
    logId === undefined ? log.identity : Effect.succeed(logId)
  ).pipe(
    Effect.tap((id) => Effect.sync(() => (logId = id))),
    Effect.timeoutOrElse({ duration: confirmTimeout, orElse: () => failJoining }),
    // Without a leader, this node cannot verify that it follows the current log.
    Effect.catch((error) => (error.reason === "NoLeader" ? failJoining : Effect.fail(error)))
  )
  // Confirm at startup, because the leader may be gone by the time of the first session read.
  yield* confirmLog.pipe(
    Effect.retry(Schedule.spaced("200 millis")),
    Effect.ignore,
    Effect.forkScoped
  )

  /**
   * Fails if the replica has stopped or has never caught up, because what the caller saw elsewhere may then
   * never arrive.
   *
   * If the caller's log differs from this node's, either may be outdated, and only the leader can decide. A
   * version of another log means nothing here, and counts as 0.
   */
  const sessionPosition: Effect.Effect<SessionPosition, Unavailable> = Effect.gen(function* () {
    yield* replica.ensureRunning
    const { log: callerLogId, seen } = yield* CurrentRequest
    if (logId === undefined || !isSameLog(callerLogId, logId)) {
      const id = yield* confirmLog
      return { log: id, seen: isSameLog(callerLogId, id) ? seen : 0 }
    }
    return { log: logId, seen }
  })

  const stateNow = (
    { consistency = "linearizable", maxLag = maxLagDefault }: ReadOptions,
    { log: callerLogId, seen }: Pick<Request, "log" | "seen">
  ): State | undefined => {
    const state = replica.current()
    if (consistency === "local") return replica.damage() === undefined ? state : undefined
    if (consistency === "linearizable") return undefined
    if (!replica.isRunning()) return undefined
    if (consistency === "bounded")
      return barrierAgeMs() <= Duration.toMillis(maxLag) ? state : undefined
    if (logId === undefined || !isSameLog(callerLogId, logId)) return undefined
    return state.index >= seen ? state : undefined
  }

  const stateFor = (options: ReadOptions): Effect.Effect<State, Unavailable> =>
    Effect.withFiber(({ context }) => {
      const state = stateNow(options, Context.get(context, CurrentRequest))
      if (state !== undefined) return Effect.succeed(state)
      const { consistency, timeout = timeoutDefault } = options
      const wait: Effect.Effect<unknown, Unavailable> =
        consistency === "session"
          ? Effect.flatMap(sessionPosition, ({ seen }) => awaitVersion(log, replica, seen))
          : retryTransient(barrier, timeout)
      const recent = Effect.andThen(wait, replica.state)
      return within(recent, Duration.toMillis(timeout), () => failBehind)
    })

  return { barrier, confirmLog, sessionPosition, logId: () => logId, stateFor, stateNow }
})

/** An empty `callerLogId` stands for this node's log. */
const isSameLog = (callerLogId: string, logId: string) =>
  callerLogId === "" || callerLogId === logId

type Log = ReplicatedLog["Service"]

/** Waits until `seen` is applied. The number comes from the caller and may be bogus. */
const awaitVersion = (log: Log, replica: Replica, seen: number) =>
  replica.current().index >= seen
    ? Effect.void
    : Effect.raceFirst(replica.awaitApplied(seen), failIfBeyondLog(log, seen))

/** Fails if the leader reports a commit index below `seen`. Otherwise never completes. */
const failIfBeyondLog = (log: Log, seen: number) =>
  Effect.orElseSucceed(log.barrier, () => Infinity).pipe(
    Effect.delay(askLeaderDelay),
    Effect.flatMap((commitIndex) => (commitIndex < seen ? failBehind : Effect.never))
  )

const maxLagDefault = "5 seconds"
const timeoutDefault = Duration.seconds(10)

/** The timeout of `confirmLog`. After it, the request should try another node. */
const confirmTimeout = "1 second"

/** A healthy node catches up within this time, so `failIfBeyondLog` rarely asks the leader. */
const askLeaderDelay = "200 millis"

const failBehind = Effect.fail(new Unavailable({ reason: "Behind" }))

const failJoining = Effect.fail(new Unavailable({ reason: "Joining" }))
