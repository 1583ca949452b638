/** Runs a guard or a handler once, at one version: records what it reads, and stops it after a second (FN14). */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { State } from "@distri/store/state/State"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import type { Task } from "@distri/rpc/admission/task"
import { withSubject } from "@distri/rpc/request/FailureSink"
import { DbRead } from "../DbRead.ts"
import type { Meter } from "../meter.ts"
import { type Reader, readerOf } from "../queries/reader.ts"
import { ReadSet } from "../queries/readSet.ts"
import { ownRun } from "../run/ownRun.ts"
import { makeDbRead } from "../run/reads.ts"
import type { Run } from "./pure/Subscriptions.ts"

export interface EndedRun {
  readonly run: Run
  readonly exit: Exit.Exit<unknown, unknown>
  readonly reads: ReadSet
  readonly meter: Meter | undefined
  /** Without the time for which it has waited for the thread. */
  readonly ms: number
  readonly task: Task
}

export type Fork = (effect: Effect.Effect<unknown>) => void

/** The exit of a run that was stopped. */
export const tooSlow = Exit.die(
  new Error(
    "a live query ran for a second; it must wait for nothing but db, and may need an index or a limit"
  )
)
/** The exit of a run whose documents an engine could not load. Nothing is delivered, and the query runs again. */
export const abandoned = Exit.interrupt()
const giveUp = Effect.as(Effect.sleep(100), abandoned)

/** A run is stopped after this many ticks in which it did not wait for the thread. Ticks, so that a paused process stops none. */
const ticksMax = 10
const tickMs = 100

/** Most runs end at once. One that pauses returns undefined, and later calls `onEnded`. */
export const startRun = (
  host: FunctionHost,
  { run, state }: { readonly run: Run; readonly state: State },
  task: Task,
  fork: Fork,
  onEnded: (ended: EndedRun) => void
): EndedRun | undefined => {
  const { spec, subscriptions } = run.shared
  const reads = new ReadSet()
  let meter: Meter | undefined
  let ticks = 0
  const endWith = (exit: EndedRun["exit"]) => {
    // An engine works for it while it waits.
    const ms = host.isExternal ? Math.max(task.ms, ticks * tickMs) : task.ms
    return { run, exit, reads, meter, ms, task }
  }
  if (subscriptions.size === 0) return endWith(Exit.void)
  let reader!: Reader
  const running = ownRun({ host, name: spec.service._tag, task }, (own) => {
    reader = readerOf(host, state, (meter = own.meter), reads)
    const db = withSubject(makeDbRead(own, reader), spec.subject)
    return Effect.provideService(spec.effect, DbRead, db)
  })
  const begin = () => Effect.runForkWith(spec.context)(running)
  const fiber = host.timeshare.run(task, begin, /* isChosen */ true)
  const exit = fiber.pollUnsafe()
  if (exit !== undefined && reader.redirected() === undefined) return endWith(exit)

  const isOverdue = () => {
    if (task.waiting === 0) ticks += 1
    return ticks >= ticksMax || task.ms >= ticksMax * tickMs
  }
  const timeLimit = Effect.matchEffect(Effect.repeat(tick(host), { until: isOverdue }), {
    onSuccess: () => Effect.succeed(tooSlow),
    onFailure: () => giveUp
  })
  Effect.raceFirst(Fiber.await(fiber), timeLimit).pipe(
    Effect.ensuring(Effect.sync(() => fiber.interruptUnsafe())),
    Effect.flatMap((lateExit) => (reader.redirected() ? giveUp : Effect.succeed(lateExit))),
    Effect.map((lateExit) => onEnded(endWith(lateExit))),
    fork
  )
  return undefined
}

const sleep = Effect.sleep(tickMs)

/** A tick ends only when the engine answers and has memory, so that no outage or overload counts as the time of a run. */
const tick = ({ isExternal, latest, memory }: FunctionHost): Effect.Effect<unknown, Error> =>
  isExternal
    ? Effect.andThen(Effect.repeat(sleep, { while: () => memory?.isShort() === true }), latest)
    : sleep
