/** Runs the handler of `Queue.consume` for each job that this node takes. */
import { Acting } from "@distri/core/rpc/Actor"
import { chargeFiber } from "@distri/core/rpc/chargeFiber"
import { keepDefect } from "@distri/core/rpc/FailureSink"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Pull from "effect/Pull"
import * as Schedule from "effect/Schedule"
import type * as Schema from "effect/Schema"
import { ResultUnreadable } from "../../ClusterError.ts"
import type { JobInfo, QueueOptions } from "../../Queue.ts"
import { attemptOf, reserve } from "../attempts.ts"

interface Definition extends QueueOptions {
  readonly name: string
  readonly schema: Schema.Codec<unknown, unknown>
}

/** How long a node that stops waits for the handlers that are running. */
const grace = "5 seconds"

export const startWorkers = Effect.fnUntraced(function* (
  definition: Definition,
  handler: (value: unknown, info: JobInfo) => unknown,
  concurrency: number
) {
  yield* reserve("consumers of queues", definition.name)
  const maxAttempts = yield* attemptsOf(definition)
  const queue = yield* PersistedQueue.make({ ...definition, maxAttempts })
  const who = `the handler of the queue ${definition.name}`
  const attempt = (value: unknown, info: JobInfo) =>
    attemptOf(who, () => handler(value, info), info.id).pipe(
      // A worker that is stopped does not get here. An interrupted attempt would be repeated at once, without end.
      Effect.catchCause((given) => {
        if (Cause.squash(given) instanceof ResultUnreadable) return Effect.failCause(given)
        const cause = Cause.hasInterruptsOnly(given)
          ? Cause.die(new Error(`${who} has interrupted itself`))
          : given
        const text = `attempt ${info.attempts} of the job ${JSON.stringify(info.id)} of the queue ${definition.name} has failed`
        keepDefect(text, { cause, service: definition.name, payload: value })
        return Effect.andThen(Effect.logWarning(text, cause), Effect.failCause(cause))
      })
    )
  let isStopping = false
  const work = Effect.fnUntraced(function* (worker: { isBusy: boolean }) {
    const beginCharge = yield* chargeFiber(`the queue ${definition.name}`)
    const taking = queue.take((value, info) => {
      worker.isBusy = true
      beginCharge()
      return attempt(value, info)
    })
    for (;;) {
      yield* Effect.catchCause(taking, (cause) =>
        worker.isBusy ? Effect.void : pauseAfter(definition.name, cause)
      )
      if (isStopping) return
      worker.isBusy = false
    }
  })

  const workers = Array.from({ length: concurrency }, () => ({ isBusy: false }))
  const fibers = yield* Effect.forEach(workers, (worker) =>
    Effect.forkScoped(Effect.provideService(work(worker), Acting, undefined))
  )
  yield* Effect.addFinalizer(() => {
    isStopping = true
    const idle = fibers.filter((_, at) => !workers[at]!.isBusy)
    const ended = Effect.andThen(Fiber.interruptAll(idle), Fiber.awaitAll(fibers))
    return Effect.timeoutOption(Effect.interruptible(ended), grace)
  })
})

/** A schedule with more waits is taken for one without an end. */
const waitsMax = 1000

/** Effect's queue would go on with the last wait of a schedule that has ended. */
const attemptsOf = Effect.fnUntraced(function* ({ maxAttempts, retrySchedule }: Definition) {
  if (retrySchedule === undefined) return maxAttempts
  const step = yield* Schedule.toStep(retrySchedule)
  let nowMs = 0
  for (let attempts = 1; attempts <= Math.min(maxAttempts ?? Infinity, waitsMax); attempts += 1) {
    const next = yield* Pull.catchDone(step(nowMs, attempts), () => Effect.undefined)
    if (next === undefined) return attempts
    nowMs += Duration.toMillis(next[1])
  }
  return maxAttempts
})

const pauseAfter = (name: string, cause: Cause.Cause<unknown>) =>
  Effect.andThen(
    Effect.logError(`a worker cannot take a job of the queue ${name}, and tries again`, cause),
    Effect.sleep("5 seconds")
  )
