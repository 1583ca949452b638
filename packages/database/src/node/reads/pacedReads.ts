/** Runs the steps of a read as a task of the node's thread, which says when the read has to wait (`timeshare.ts`). */
import * as Effect from "effect/Effect"
import * as Work from "@distri/store/Work"
import { type Task, taskIn } from "@distri/rpc/admission/task"
import type { Timeshare } from "@distri/rpc/admission/timeshare"
import { minMsOf, withResultAsEffect } from "../../caller/pacer.ts"

export interface PacedReads {
  readonly timeshare: Timeshare
  /** By default for the task of the fiber that runs it. */
  readonly run: <A>(begin: () => Work.Work<A>, task?: Task) => Effect.Effect<A>
  /** The first step may run in this call, so short work returns an `Exit`. */
  readonly runEager: <A>(
    begin: () => Work.Work<A>,
    task: Task,
    hasSlot?: boolean
  ) => Effect.Effect<A>
}

/** What a fast CPU takes to begin a read, and for a unit of `Work`. */
const [readMs, unitMs] = [0.05, 1e-5]

const countedFor =
  <A>(task: Task, begin: () => Work.Work<A>) =>
  () => {
    const work = begin()
    task.slotWorkMs += readMs + unitMs * (Work.stepCost - Work.budgetLeft())
    return work
  }

export const make = (timeshare: Timeshare): PacedReads => {
  const step = <A>(begin: () => Work.Work<A>, startMs: number) => {
    const work = Work.step(begin)
    timeshare.spend(Math.max(timeshare.nowMs() - startMs, minMsOf(Work.isPaused(work))))
    return work
  }

  const enqueue = <A>(task: Task, begin: () => Work.Work<A>) =>
    Effect.callback<A>((resumeFiber) => {
      let nextStep = withResultAsEffect(begin)
      const go = () => {
        const work = step(nextStep, timeshare.nowMs())
        if (!Work.isPaused(work)) return resumeFiber(work)
        nextStep = work.resume
        withdraw = timeshare.wait(task, go)
      }
      let withdraw = timeshare.wait(task, go)
      return Effect.sync(() => withdraw())
    })

  const runEager: PacedReads["runEager"] = (begin, task, hasSlot) => {
    const nowMs = timeshare.nowMs()
    const mayGoOn = hasSlot ? timeshare.mayKeepSlot(task, nowMs) : timeshare.mayRead(task, nowMs)
    if (!mayGoOn) return enqueue(task, begin)
    const work = timeshare.run(task, () => step(hasSlot ? countedFor(task, begin) : begin, nowMs))
    return Work.isPaused(work) ? enqueue(task, work.resume) : Effect.succeed(work)
  }

  return {
    timeshare,
    run: (begin, task) =>
      Effect.withFiber(({ context }) => runEager(begin, task ?? taskIn(context))),
    runEager
  }
}
