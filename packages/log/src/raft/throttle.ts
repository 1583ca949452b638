/**
 * Slows the writers by delaying acknowledgements, at the pace of `WritePace.ts`, and reports why (RL26).
 *
 * A leader delays its replies to appends, and a follower its responses to the leader's entries. To everyone else
 * that is a slow network, so no guarantee depends on it. Votes, heartbeats and reads are not delayed.
 */
import * as Effect from "effect/Effect"
import { type Backlog, nextDueAtMs, type Reason } from "./pure/WritePace.ts"

export interface Options {
  readonly backlog: () => Backlog | undefined
  readonly nowMs: () => number
  /** Runs an effect in the background, until the node stops. */
  readonly fork: (effect: Effect.Effect<void>) => void
}

/** Delayed acknowledgements are sent at most this long after the backlog has gone. */
const checkEveryMs = 50
/** An acknowledgement needs this long to reach its caller before the deadline. */
const deadlineMarginMs = 250
const warnEveryMs = 60_000

const explanations: Record<Reason, string> = {
  snapshot: "its snapshot does not keep up with them. Check its disk and its CPU",
  catchUp: "it keeps the recent entries in memory for a node that catches up from a snapshot"
}

export class Throttle {
  /** For how long acknowledgements have been waiting. */
  readonly totalMs: Record<Reason, number> = { snapshot: 0, catchUp: 0 }
  readonly #options: Options
  /** In the order of `dueAtMs`. */
  readonly #waiting: Array<{ readonly dueAtMs: number; readonly send: () => void }> = []
  readonly #warnedAtMs: Record<Reason, number> = { snapshot: -Infinity, catchUp: -Infinity }
  #dueAtMs = -Infinity
  #isSending = false

  constructor(options: Options) {
    this.#options = options
  }

  /** Whether acknowledgements may have to wait. If not, the caller can skip `charge` and `acknowledge`. */
  get isActive(): boolean {
    return this.#options.backlog() !== undefined
  }

  /** Postpones the following acknowledgements, for `bytes` of entries that have committed. */
  charge(bytes: number): void {
    const backlog = this.#options.backlog()
    if (backlog !== undefined)
      this.#dueAtMs = nextDueAtMs(backlog, bytes, this.#dueAtMs, this.#options.nowMs())
  }

  /** Calls `send` when it is due, or at once if that would be too late for `deadlineMs`. */
  acknowledge(send: () => void, deadlineMs = Infinity): void {
    const dueAtMs = this.#dueAtMs
    if (dueAtMs <= this.#options.nowMs() || dueAtMs > deadlineMs - deadlineMarginMs) return send()
    this.#waiting.push({ dueAtMs, send })
    if (this.#isSending) return
    this.#isSending = true
    this.#options.fork(this.#sendWhenDue)
  }

  /** Sends all acknowledgements that wait. */
  flush(): void {
    this.#dueAtMs = -Infinity
    this.#sendUpTo(Infinity)
  }

  warnOfSlowCatchUp(): void {
    this.#options.fork(
      Effect.logWarning(
        "another node catches up too slowly, so writes no longer wait for it, and it may stay behind while there are many. Check its disk and its network connection, or raise log.retainedMaxBytes"
      )
    )
  }

  #sendUpTo(atMs: number): void {
    const count = this.#waiting.findLastIndex(({ dueAtMs }) => dueAtMs <= atMs) + 1
    for (const { send } of this.#waiting.splice(0, count)) send()
  }

  readonly #sendWhenDue = Effect.gen({ self: this }, function* () {
    const { backlog, nowMs } = this.#options
    while (this.#waiting.length > 0) {
      const reason = backlog()?.reason
      if (reason !== undefined) yield* this.#warn(reason)
      const startMs = nowMs()
      const leftMs = (this.#waiting[0]?.dueAtMs ?? startMs) - startMs
      // Even without a backlog, because `acknowledge` may have started this fiber in the middle of its caller's work.
      yield* Effect.sleep(Math.min(Math.max(1, Math.ceil(leftMs)), checkEveryMs))
      if (reason !== undefined) this.totalMs[reason] += nowMs() - startMs
      if (backlog() === undefined) this.flush()
      else this.#sendUpTo(nowMs())
    }
    this.#isSending = false
  })

  #warn(reason: Reason): Effect.Effect<void> {
    const nowMs = this.#options.nowMs()
    if (nowMs - this.#warnedAtMs[reason] < warnEveryMs) return Effect.void
    this.#warnedAtMs[reason] = nowMs
    return Effect.logWarning(
      `this node slows down writes, because ${explanations[reason]}. A larger log.retainedMaxBytes allows more writes meanwhile`
    )
  }
}
