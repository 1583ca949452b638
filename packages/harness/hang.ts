/**
 * Detects a hang of real processes, without mistaking a busy machine for one.
 *
 * The clock leaves out the time in which this process or its children wait for a CPU. A deadlock therefore times out
 * in real time, and an infinite loop in CPU time. Only Linux reports the waits; elsewhere this is the wall clock.
 */
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { readdirSync, readFileSync } from "node:fs"

export interface Sample {
  readonly wallMs: number
  /** For each thread id, how long the thread has run, and how long it has waited for a CPU. */
  readonly threads: ReadonlyMap<number, { readonly runMs: number; readonly waitMs: number }>
}

/** Empty if the thread has exited, or if there is no `/proc`. */
const numbersIn = (thread: number, file: string): ReadonlyArray<number> => {
  const text = Result.try(() => readFileSync(`/proc/${thread}/task/${thread}/${file}`, "utf8"))
  return Result.getOrUndefined(text)?.match(/\d+/g)?.map(Number) ?? []
}

const sampleOf = (threads: ReadonlyArray<number>): Sample => ({
  wallMs: performance.now(),
  threads: new Map(
    threads.flatMap((thread) => {
      const [runNanos, waitNanos] = numbersIn(thread, "schedstat")
      return waitNanos === undefined
        ? []
        : [[thread, { runMs: runNanos! / 1e6, waitMs: waitNanos / 1e6 }]]
    })
  )
})

/** Samples the main threads of this process and its children. A main thread has the id of its process. */
const sampleProcesses = () => sampleOf([process.pid, ...numbersIn(process.pid, "children")])

const threadsOfTree = (pid: number): ReadonlyArray<number> =>
  (Result.getOrUndefined(Result.try(() => readdirSync(`/proc/${pid}/task`))) ?? [])
    .map(Number)
    .flatMap((thread) => [thread, ...numbersIn(thread, "children").flatMap(threadsOfTree)])

/** Samples all threads of this process and its descendants, such as a browser's. */
export const sampleProcessTree = () => sampleOf(threadsOfTree(process.pid))

/** Returns a function that gives the milliseconds since this call, without the waits for a CPU. */
export const startStopwatch = (sample = sampleProcesses) => {
  let previous = sample()
  let elapsedMs = 0
  return (): number => {
    const current = sample()
    let [longestRunMs, totalWaitMs] = [0, 0]
    for (const [thread, { runMs, waitMs }] of current.threads) {
      const before = previous.threads.get(thread) ?? { runMs: 0, waitMs: 0 }
      longestRunMs = Math.max(longestRunMs, runMs - before.runMs)
      totalWaitMs += waitMs - before.waitMs
    }
    // Waits can overlap, so their sum may exceed the interval.
    elapsedMs += Math.max(longestRunMs, current.wallMs - previous.wallMs - totalWaitMs)
    previous = current
    return elapsedMs
  }
}

/** Like `Effect.sleep`, by the stopwatch. */
const sleep = (duration: Duration.Input) =>
  Effect.suspend(() => {
    const elapsedMs = startStopwatch()
    return Effect.repeat(Effect.sleep("500 millis"), {
      until: () => elapsedMs() >= Duration.toMillis(duration)
    })
  })

/** Like `Effect.timeoutOrElse`, by the stopwatch. */
export const timeoutOrElse =
  <B, E2, R2>(options: {
    readonly duration: Duration.Input
    readonly orElse: () => Effect.Effect<B, E2, R2>
  }) =>
  <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A | B, E | E2, R | R2> =>
    Effect.flatMap(
      Effect.raceFirst(
        Effect.asSome(work),
        Effect.andThen(sleep(options.duration), Effect.succeedNone)
      ),
      (result): Effect.Effect<A | B, E2, R2> =>
        result._tag === "Some" ? Effect.succeed(result.value) : options.orElse()
    )

/** Like `Effect.timeout`, by the stopwatch. */
export const timeout = (duration: Duration.Input) =>
  timeoutOrElse({ duration, orElse: () => Effect.fail(new Cause.TimeoutError()) })
