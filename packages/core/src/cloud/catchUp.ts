/**
 * Waits until a starting node has caught up with the log, and says meanwhile what it does or waits for (OB12).
 *
 * A node that only waits for others starts to serve after a while, because services work without the log. The
 * time in which it loads or applies data does not count towards that (LM18).
 */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { Database } from "@distri/database/node/Database"
import { LogMember } from "@distri/log/protocol/LogMember"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import {
  CurrentStart,
  describeStep,
  OnStart,
  StartProgress,
  type Step
} from "@distri/rpc/base/StartProgress"

/** A start that takes no longer logs nothing. */
const reportEveryMs = 5000
/** After it has waited for others this long, a node serves even if it has not caught up. */
const waitMaxSeconds = 60
/** A node that is behind, and has applied nothing for this long, waits rather than works. */
const stuckAfterMs = 10_000

/** Makes the progress of a start, and logs it for as long as the start lasts. */
export const reportProgress = Effect.fnUntraced(function* (options: {
  readonly engine?: unknown
  readonly restore?: string | undefined
}) {
  const progress = new StartProgress()
  const enter = (doing: string) =>
    Effect.sync(() => void (progress.stage = Effect.succeed({ doing, isWork: true })))
  const source = options.restore === undefined ? "its data folder" : "its backup"
  yield* enter(options.engine ? "connects to its engine" : `reads ${source}`)
  ;(yield* OnStart)(progress)
  const startedMs = yield* monotonicMs
  const seconds = Effect.map(monotonicMs, (now) => Math.round((now - startedMs) / 1000))
  let hasReported = false
  yield* Effect.forkScoped(
    Effect.gen(function* () {
      for (;;) {
        yield* Effect.sleep(reportEveryMs)
        const step = progress.stage && (yield* progress.current)
        if (step === undefined) return
        // The search for a leader has warnings of its own, which name the nodes that are missing.
        if (step === noLeader) continue
        hasReported = true
        yield* Effect.logInfo(
          `this node has been starting for ${yield* seconds} s, and ${describeStep(step)}`
        )
      }
    })
  )
  const finish = Effect.gen(function* () {
    progress.stage = undefined
    if (hasReported) yield* Effect.logInfo(`this node is ready after ${yield* seconds} s`)
  })
  return { progress, logOpened: enter("starts its services"), finish }
})

const noLeader: Step = { doing: "waits for a leader", isWork: false }

/**
 * Waits until this node has a settled role in the log, and has applied all entries committed by then. If
 * every known address refuses connections, the wait ends early. Returns whether the node has caught up.
 */
export const catchUp = Effect.gen(function* () {
  const { barrier } = yield* Database
  const { awaitIsolated, awaitRole } = yield* LogMember
  const progress = yield* CurrentStart
  progress.stage = yield* makeStage
  const isWorking = Effect.map(progress.current, (step) => step?.isWork === true)
  const giveUp = Effect.gen(function* () {
    for (let waited = 0; waited < waitMaxSeconds; waited += (yield* isWorking) ? 0 : 1)
      yield* Effect.sleep("1 second")
    const step = (yield* progress.current) ?? noLeader
    const cause =
      step === noLeader
        ? "the log has no leader, or too few voters answer"
        : `it still ${describeStep(step)}`
    yield* Effect.logWarning(`this node serves without having caught up: ${cause}`)
  })
  return yield* Effect.raceAllFirst([
    Effect.as(Effect.andThen(awaitRole, Effect.retry(barrier, Schedule.spaced("20 millis"))), true),
    Effect.as(awaitIsolated, false),
    Effect.as(giveUp, false)
  ]).pipe(Effect.orElseSucceed(() => false))
})

/** Makes the effect that tells what keeps this node from having caught up, while it loads no snapshot. */
const makeStage = Effect.gen(function* () {
  const { running, version } = yield* Database
  const { status } = yield* LogMember
  const { nodes } = yield* NodeTable
  let lastChange = { applied: -1, atMs: 0 }
  return Effect.gen(function* (): Effect.fn.Return<Step> {
    const [{ commit, leader, role }, applied, now] = [
      yield* status,
      yield* version,
      yield* monotonicMs
    ]
    if (applied !== lastChange.applied) lastChange = { applied, atMs: now }
    if (!(yield* Effect.isSuccess(running)))
      return { doing: "cannot use its replica, for the reason in its log", isWork: false }
    const isWork = now - lastChange.atMs < stuckAfterMs
    if (commit > applied && (isWork || leader !== undefined))
      return { doing: `replays the log, with ${commit - applied} entries left`, isWork }
    if (leader === undefined) return noLeader
    const ofLeader = SubscriptionRef.getUnsafe(nodes).get(leader as NodeId)?.info.version ?? 0
    const detail = `the leader is ${leader}`
    if (ofLeader > applied)
      return { doing: `catches up, with ${ofLeader - applied} entries left`, detail, isWork }
    const awaited = role === "learner" ? "make it a voter" : "confirm that it has caught up"
    return { doing: `waits for the leader to ${awaited}`, detail, isWork: false }
  })
})
