/**
 * Runs long computations of the database in time slices, one per event loop tick, so that timers and
 * sockets are served in between.
 *
 * A computation (`Work` in `@distri/store`) pauses after each step. Steps are sized for the worst case, so
 * most steps are short. A slice runs steps until `sliceMs` has passed.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Scheduler from "effect/Scheduler"
import * as Work from "@distri/store/Work"

const sliceMs = 20
/**
 * The minimum time charged for a step that ends in a pause, so that a slice also ends under a frozen test
 * clock.
 */
const pausedStepMinMs = 0.25
/** The minimum time charged for a final step, after which the caller encodes and sends the result. */
const finalStepMinMs = 0.05

export const minMsOf = (isPaused: boolean): number => (isPaused ? pausedStepMinMs : finalStepMinMs)

export interface Pacer {
  /**
   * Runs one slice synchronously, without sharing it with other work. Returns the result, or the paused work.
   * Used for applying the log.
   */
  readonly slice: <A>(begin: () => Work.Work<A>) => Work.Work<A>
  /** How many times `slice` was called. The replica uses it as its progress counter. */
  readonly sliceCount: () => number
  /**
   * Runs work round-robin with other work in shared slices. The first step runs when the Effect does, or is
   * queued if the current slice is used up.
   */
  readonly run: <A>(begin: () => Work.Work<A>) => Effect.Effect<A>
  /** Runs the first step in this call, and charges no slice for it. Single-step jobs therefore finish in call order. */
  readonly start: <A>(begin: () => Work.Work<A>) => Effect.Effect<A>
}

/** A first step often runs in an I/O callback, after which the next tick comes before any timer or socket. */
const afterYield = <A>(rest: Effect.Effect<A>) => Effect.andThen(Effect.yieldNow, rest)

export const make: Effect.Effect<Pacer> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  /** Each job takes one step, and adds itself again if it has more. */
  const jobs = new Set<() => void>()
  let sliceCount = 0
  /** The time charged to the current shared slice. */
  let usedMs = 0
  let isScheduled = false

  const charge = (startMs: number, isPaused: boolean) => {
    usedMs += Math.max(nowMs() - startMs, minMsOf(isPaused))
  }

  /** Schedules the next shared slice, if jobs are queued or the current slice is used up. */
  const schedule = () => {
    if (isScheduled || (jobs.size === 0 && usedMs < sliceMs)) return
    isScheduled = true
    dispatcher.scheduleTask(() => {
      usedMs = 0
      // The loop also visits jobs that are added while it runs, so a paused job gets another turn.
      for (const job of jobs) {
        const startMs = nowMs()
        jobs.delete(job)
        job()
        const isPaused = jobs.has(job)
        charge(startMs, isPaused)
        if (usedMs >= sliceMs) break
      }
      // Reset the budget, so that `run` can start new work before the next tick. Otherwise a small read
      // would queue behind the large ones that used up this slice.
      usedMs = 0
      isScheduled = false
      schedule()
    }, 0)
  }

  const enqueue = <A>(begin: () => Work.Work<A>) =>
    Effect.callback<A>((resumeFiber) => {
      let nextStep = withResultAsEffect(begin)
      const job = () => {
        const work = Work.step(nextStep)
        if (!Work.isPaused(work)) return resumeFiber(work)
        nextStep = work.resume
        jobs.add(job)
      }
      jobs.add(job)
      schedule()
      return Effect.sync(() => jobs.delete(job))
    })

  const enqueueIfPaused = <A>(work: Work.Work<A>) =>
    Work.isPaused(work) ? afterYield(enqueue(work.resume)) : Effect.succeed(work)

  const runEager: Pacer["run"] = (begin) => {
    if (usedMs >= sliceMs) return enqueue(begin)
    const startMs = nowMs()
    const work = Work.step(begin)
    charge(startMs, Work.isPaused(work))
    schedule()
    return enqueueIfPaused(work)
  }

  return {
    sliceCount: () => sliceCount,
    slice: (begin) => {
      sliceCount += 1
      const endMs = nowMs() + sliceMs
      let work = Work.step(begin)
      let chargedMs = 0
      while (Work.isPaused(work) && chargedMs < sliceMs && nowMs() < endMs) {
        work = Work.step(work.resume)
        chargedMs += pausedStepMinMs
      }
      return work
    },
    run: (begin) => Effect.suspend(() => runEager(begin)),
    start: (begin) => enqueueIfPaused(Work.step(begin))
  }
})

/** An exception in the work becomes a defect of its own fiber, so that the other jobs keep running. */
export const withResultAsEffect =
  <A>(begin: () => Work.Work<A>) =>
  () =>
    Work.orElse<Effect.Effect<A>>(() => Work.andThen(begin(), Effect.succeed), Effect.die)
