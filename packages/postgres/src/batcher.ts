/** Serves the jobs that arrive in one tick, or while earlier ones are being served, with one call. */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"

export interface Job<I, A, E> {
  readonly input: I
  readonly weight: number
  readonly resume: (result: Exit.Exit<A, E>) => void
}

export interface Batcher<I, A, E> {
  /** The function that it returns withdraws the job, unless that is being served. */
  readonly submit: (job: Job<I, A, E>) => () => void
  readonly run: (input: I, weight: number) => Effect.Effect<A, E>
  /** The weight of the jobs that wait. */
  readonly backlog: () => number
}

export interface Options<E> {
  readonly concurrency: number
  /** Of the jobs of one call. A heavier job is served alone. */
  readonly weightMax: number
  /** For the jobs that are open when the scope closes. */
  readonly stopped: E
}

/** `serve` returns one result for each input. It is called after the inputs were submitted, never before. */
export const make = Effect.fnUntraced(function* <I, A, E>(
  { concurrency, stopped, weightMax }: Options<E>,
  serve: (inputs: ReadonlyArray<I>) => Effect.Effect<ReadonlyArray<A>, E>
) {
  const waiting = new Set<Job<I, A, E>>()
  const hasJobs = Latch.makeUnsafe()
  let backlog = 0
  let isStopped = false

  const withdraw = (job: Job<I, A, E>) => {
    if (waiting.delete(job)) backlog -= job.weight
  }
  const round = Effect.suspend(() => {
    const jobs: Array<Job<I, A, E>> = []
    let weight = 0
    for (const job of waiting) {
      if (jobs.length > 0 && weight + job.weight > weightMax) break
      weight += job.weight
      jobs.push(job)
      withdraw(job)
    }
    if (waiting.size === 0) hasJobs.closeUnsafe()
    if (jobs.length === 0) return Effect.void
    const end = (exit: Exit.Exit<ReadonlyArray<A>, E>) => {
      const ended = Exit.hasInterrupts(exit) ? Exit.fail(stopped) : exit
      for (const [at, { resume }] of jobs.entries()) resume(Exit.map(ended, (all) => all[at]!))
    }
    const served = Effect.suspend(() => serve(jobs.map(({ input }) => input)))
    return Effect.exit(Effect.onExit(served, (exit) => Effect.sync(() => end(exit))))
  })
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isStopped = true
      for (const { resume } of waiting) resume(Exit.fail(stopped))
    })
  )
  // The latch opens in the middle of a tick, whose other jobs join during the yield.
  const work = Effect.andThen(hasJobs.await, Effect.andThen(Effect.yieldNow, round))
  for (let n = 0; n < concurrency; n += 1)
    yield* Effect.forkScoped(Effect.forever(work, { disableYield: true }))

  const submit = (job: Job<I, A, E>) => {
    if (isStopped) job.resume(Exit.fail(stopped))
    else {
      waiting.add(job)
      backlog += job.weight
      hasJobs.openUnsafe()
    }
    return () => withdraw(job)
  }
  const batcher: Batcher<I, A, E> = {
    submit,
    run: (input, weight) =>
      Effect.callback((resume) => Effect.sync(submit({ input, weight, resume }))),
    backlog: () => backlog
  }
  return batcher
})
