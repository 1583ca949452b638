/**
 * Runs the store's long work (`Work`) in slices, one in each pass of the event loop, so that timers and
 * sockets are served in between.
 *
 * The store counts the worst case, so most of its steps are short. The clock says how many fit into a slice.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Scheduler from "effect/Scheduler"
import * as Work from "@distri/store/Work"

const sliceMs = 20
/** A full step counts as at least this long, so a slice also ends on a clock that stands still. */
const stepMinMs = 0.25
/** The same for a last step: its caller goes on to encode and send the result. */
const resultMinMs = 0.05

export interface Pacer {
  /** One slice of work that has the node's attention by itself: applying the log. */
  readonly slice: <A>(begin: () => Work.Work<A>) => Work.Work<A>
  /** How often `slice` was called. */
  readonly slices: () => number
  /** All work that is run here shares the slices, in turns. It starts at once if there is time left. */
  readonly run: <A>(begin: () => Work.Work<A>) => Effect.Effect<A>
  /** As `run`, but the first step is taken in this call: short work keeps its order. */
  readonly start: <A>(begin: () => Work.Work<A>) => Effect.Effect<A>
}

export const make: Effect.Effect<Pacer> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  /** Each job takes one step, and adds itself again if it has more. */
  const jobs = new Set<() => void>()
  let slices = 0
  let usedMs = 0
  let isScheduled = false

  const charge = (startMs: number, isFullStep: boolean) => {
    usedMs += Math.max(nowMs() - startMs, isFullStep ? stepMinMs : resultMinMs)
  }

  const schedule = () => {
    if (isScheduled || (jobs.size === 0 && usedMs < sliceMs)) return
    isScheduled = true
    dispatcher.scheduleTask(() => {
      usedMs = 0
      for (const job of jobs) {
        const startMs = nowMs()
        jobs.delete(job)
        job()
        charge(startMs, jobs.has(job))
        if (usedMs >= sliceMs) break
      }
      // New work gets a slice of its own: a small read does not queue behind large ones.
      usedMs = 0
      isScheduled = false
      schedule()
    }, 0)
  }

  const queue = <A>(begin: () => Work.Work<A>) =>
    Effect.callback<A>((resume) => {
      let next = caught(begin)
      const job = () => {
        const work = Work.step(next)
        if (!Work.isPaused(work)) return resume(work)
        next = work.resume
        jobs.add(job)
      }
      jobs.add(job)
      schedule()
      return Effect.sync(() => jobs.delete(job))
    })

  const rest = <A>(work: Work.Work<A>) =>
    Work.isPaused(work) ? queue(work.resume) : Effect.succeed(work)

  return {
    slices: () => slices,
    slice: (begin) => {
      slices += 1
      const endMs = nowMs() + sliceMs
      let work = Work.step(begin)
      for (let ms = 0; Work.isPaused(work) && ms < sliceMs && nowMs() < endMs; ms += stepMinMs)
        work = Work.step(work.resume)
      return work
    },
    run: (begin) =>
      Effect.suspend(() => {
        if (usedMs >= sliceMs) return queue(begin)
        const startMs = nowMs()
        const work = Work.step(begin)
        charge(startMs, Work.isPaused(work))
        schedule()
        return rest(work)
      }),
    start: (begin) => rest(Work.step(begin))
  }
})

/** What a job throws is a defect of its own fiber, and not of the task that runs all jobs. */
const caught =
  <A>(begin: () => Work.Work<A>) =>
  () =>
    Work.orElse<Effect.Effect<A>>(() => Work.andThen(begin(), Effect.succeed), Effect.die)
