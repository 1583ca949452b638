/**
 * Runs the background work that the leader does for the whole cloud (LT1-LT5). A task says which items have work, and
 * takes one short step for an item. This file decides when, by the rules of `pure/Agenda.ts`.
 *
 * ```
 *   no work --a change--> not the leader --elected--> a step for each item, and a rest after each
 *                                                     all items delayed: until one is due, or a change
 * ```
 *
 * **Gotcha**: two nodes may briefly both lead, and a step that has begun is not interrupted. So a step reads the
 * current state, and its write must be harmless if it comes late or twice.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import * as Agenda from "./pure/Agenda.ts"
import { ReplicatedLog } from "./protocol/ReplicatedLog.ts"

export interface LeaderTask<R> {
  /** The subject of a warning, such as "a cascade". */
  readonly name: string
  /** Subscribes to whatever may change `hasWork` or `items`, such as `host.onState`. */
  readonly onChange?: (wake: () => void) => void
  /** Runs on every node at each change, so it must be cheap. Default: true. */
  readonly hasWork?: () => boolean
  /**
   * The keys of some items that have work. Each gets one step, and then this is called again. Those in `delayed` get
   * none, so a list with a limit must leave them out. Default: one item, "".
   */
  readonly items?: (delayed: ReadonlySet<string>) => Effect.Effect<Iterable<string>, unknown, R>
  // A node can become leader before it has applied its whole log. If a step's commit does not validate the step's
  // reads, the step must first wait for `host.latest`.
  /** After an error or a defect, the item is delayed, and the others go on. */
  readonly step: (item: string) => Effect.Effect<Stepped | void, unknown, R>
  /** Errors that are retried soon and without a warning, as those of an unavailable log are. */
  readonly isTransient?: (error: { readonly _tag?: string }) => boolean
  /** For all errors. Default: from 100 ms to 30 s, or to 500 ms for transient ones. */
  readonly backoff?: Agenda.Backoff
  /** A line for the log, every 10 s and when `hasWork` ends. `changed` is the sum of the steps. */
  readonly progress?: (changed: number, hasEnded: boolean) => string
  /** Forgets what the steps have kept in memory. Called when the work has ended, or another node is found to lead. */
  readonly reset?: () => void
}

export interface Stepped {
  /** The item has no further step for so long, whatever changes. */
  readonly afterMs?: number
  readonly changed?: number
  /** How much the step's time counts against the node's budget. Default 1. With 0 there is no rest. */
  readonly weight?: number
}

type Log = Pick<ReplicatedLog["Service"], "leads">

const progressEveryMs = 10_000
const warnEveryMs = 60 * 60_000
const warningsMax = 100
/** While all items are delayed, a stream of changes lists them only this often. */
const listEveryMs = 100
/** Lets a new leader apply its log, and bounds the cost of an `elected` that completes too early. */
const settleMs = 250
/** The key under which a failure of `items` is delayed. */
const listing = "\0"

/** When the rests of a node's tasks end. A node has one log. */
const spentUntilMs = new WeakMap<Log, number>()

/** Never ends. Dies only if a step violates an invariant. */
export const leaderTask = Effect.fnUntraced(function* <R = never>(
  task: LeaderTask<R>
): Effect.fn.Return<never, never, R | ReplicatedLog> {
  const log = yield* ReplicatedLog
  const { hasWork = () => true } = task
  const changed = Latch.makeUnsafe()
  const warn = makeWarn(task.name)
  let isWorking = false
  task.onChange?.(() => void ((isWorking || hasWork()) && changed.openUnsafe()))
  const mayStep = Effect.map(log.leads, (leads) => leads && hasWork())
  const elected = log.elected ? Effect.andThen(log.elected, Effect.sleep(settleMs)) : coarseSleep(0)
  for (;;) {
    changed.closeUnsafe()
    if (!hasWork()) yield* changed.await
    else if (!(yield* log.leads)) yield* elected
    else {
      isWorking = true
      const progress = makeProgress(task.progress)
      const run: Run<R> = { task, log, mayStep, changed, warn, progress, agenda: new Map() }
      while (yield* mayStep) yield* round(run)
      isWorking = false
      if (!hasWork()) yield* progress.end
      task.reset?.()
    }
    // No step runs inside the call that has reported a change.
    yield* Effect.yieldNow
  }
})

/** Lasts while this node leads and the task has work. */
interface Run<R> {
  readonly task: LeaderTask<R>
  readonly log: Log
  readonly mayStep: Effect.Effect<boolean>
  readonly changed: Latch.Latch
  readonly warn: ReturnType<typeof makeWarn>
  readonly progress: ReturnType<typeof makeProgress>
  readonly agenda: Map<string, Agenda.Delay>
}

/** Gives each item that is due a step. If there is none, waits until there may be one. */
const round = Effect.fnUntraced(function* <R>(run: Run<R>) {
  const { agenda, changed, task } = run
  const { items = () => Effect.succeed([""]) } = task
  changed.closeUnsafe()
  const startMs = yield* monotonicMs
  for (const item of Agenda.gone(agenda, startMs)) agenda.delete(item)
  const delayed = Agenda.delayed(agenda, startMs)
  const listed = delayed.has(listing) ? [] : yield* attempt(run, listing, () => items(delayed))
  const due = Array.from(listed ?? []).filter((item) => !delayed.has(item))
  for (const item of due) if (yield* run.mayStep) yield* stepAndRest(run, item)
  if (due.length > 0 || !(yield* run.mayStep)) return
  const waitMs = Math.max(1, Math.ceil(Agenda.nextDueMs(agenda, startMs) - (yield* monotonicMs)))
  if (task.onChange === undefined) return yield* Effect.sleep(waitMs)
  const nextChange = Effect.andThen(changed.await, Effect.sleep(listEveryMs))
  yield* waitMs === Infinity ? nextChange : Effect.timeoutOption(nextChange, waitMs)
})

const stepAndRest = Effect.fnUntraced(function* <R>(run: Run<R>, item: string) {
  const startMs = yield* monotonicMs
  const stepped = (yield* attempt(run, item, () => run.task.step(item))) as Stepped | undefined
  const { afterMs = 0, changed, weight = 1 } = stepped ?? {}
  const nowMs = yield* monotonicMs
  if (afterMs > 0) run.agenda.set(item, { untilMs: nowMs + afterMs, failures: 0 })
  if (changed !== undefined) yield* run.progress.add(changed, nowMs)
  if (weight === 0) return yield* Effect.yieldNow
  const workMs = weight * (nowMs - startMs)
  const untilMs = Agenda.restUntilMs(spentUntilMs.get(run.log) ?? nowMs, workMs, nowMs)
  spentUntilMs.set(run.log, untilMs)
  yield* Effect.sleep(untilMs - nowMs)
})

/** If `work` fails, delays the item and returns undefined. */
const attempt = Effect.fnUntraced(function* <A, R>(
  { agenda, task, warn }: Run<R>,
  item: string,
  work: () => Effect.Effect<A, unknown, R>
) {
  const exit = yield* Effect.exit(Effect.suspend(work))
  if (exit._tag === "Success") {
    agenda.delete(item)
    return exit.value
  }
  const error = Object(Cause.squash(exit.cause))
  if (error.name === "InvariantViolation") return yield* Effect.die(error)
  // A log that stops interrupts the requests that wait for it.
  const isTransient =
    Cause.hasInterruptsOnly(exit.cause) || isLogFault(error) || task.isTransient?.(error) === true
  const backoff = task.backoff ?? (isTransient ? Agenda.transientBackoff : Agenda.defaultBackoff)
  const nowMs = yield* monotonicMs
  agenda.set(item, Agenda.afterFailure(agenda.get(item), backoff, nowMs))
  if (!isTransient) yield* warn(String(error.message || error), nowMs)
  return undefined
})

/** Whether the log has failed, and not the item. */
export const isLogFault = ({ _tag }: { readonly _tag?: string }): boolean =>
  _tag === "Ambiguous" || _tag === "Unavailable" || _tag === "Overloaded"

/** Logs each reason once an hour. */
const makeWarn = (name: string) => {
  let [reasons, untilMs] = [new Set<string>(), -Infinity]
  return (reason: string, nowMs: number) => {
    if (nowMs >= untilMs) [reasons, untilMs] = [new Set(), nowMs + warnEveryMs]
    if (reasons.has(reason) || reasons.size >= warningsMax) return Effect.void
    reasons.add(reason)
    return Effect.logWarning(`${name} cannot go on, and tries again: ${reason}`)
  }
}

const makeProgress = (describe: LeaderTask<never>["progress"]) => {
  let [total, nextMs] = [0, Infinity]
  const log = (hasEnded: boolean) =>
    describe ? Effect.logInfo(describe(total, hasEnded)) : Effect.void
  return {
    add: (changed: number, nowMs: number) => {
      total += changed
      nextMs = Math.min(nextMs, nowMs + progressEveryMs)
      if (nowMs < nextMs) return Effect.void
      nextMs = nowMs + progressEveryMs
      return log(false)
    },
    end: Effect.suspend(() => log(true))
  }
}
