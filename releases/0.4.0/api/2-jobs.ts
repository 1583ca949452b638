/** Jobs that save their progress, control their retries, and are interrupted. */
import { Client, Collection, db, Mutation, Query } from "distri"
import { App } from "distri/app"
import { checkpoint, Queue, RetryAfterError, UnrecoverableError } from "distri/cluster"
import { TestCloud } from "distri/simulation"
import { Deferred, Effect, Schedule, Schema } from "effect"
import { has, patiently, reaches, run } from "./support.ts"

class Steps extends Collection.make("steps", {
  document: Schema.Struct({ _id: Schema.String, count: Schema.Int }),
  open: true
}) {}

/** The program ends only if both errors override this schedule. */
class Tasks extends Queue.make("tasks", Schema.String, {
  retrySchedule: Schedule.spaced("1 day")
}) {}

class Start extends Mutation.make("Start", { payload: Schema.String }) {}
class Stop extends Mutation.make("Stop", { payload: Schema.String, success: Schema.Boolean }) {}
class ReadSteps extends Query.make("ReadSteps", { success: Schema.Array(Steps.document) }) {}

const count = (step: string) => db(Steps).update(step, { inc: { count: 1 } }, { upsert: true })

/** Saves one more part, up to two. Returns whether both were saved before. */
const savePart = Effect.gen(function* () {
  const isComplete = (yield* db(Steps).count({ _id: "parts", count: 2 })) === 1
  if (!isComplete) yield* count("parts")
  return isComplete
})

const keys = new Set<string>()
const [started, interrupted, completed] = [
  Deferred.makeUnsafe<void>(),
  Deferred.makeUnsafe<void>(),
  Deferred.makeUnsafe<void>()
]

const worker = Tasks.consume(
  function* (task, { idempotencyKey }) {
    keys.add(idempotencyKey)
    if (task === "invalid") return yield* new UnrecoverableError({ message: "invalid" })
    if (task === "endless")
      return yield* Deferred.succeed(started, undefined).pipe(
        Effect.andThen(Effect.never),
        Effect.onInterrupt(() => Deferred.succeed(interrupted, undefined))
      )
    if (!(yield* checkpoint(savePart)))
      return yield* new RetryAfterError({ message: "busy", delay: 10 })
    yield* Deferred.succeed(completed, undefined)
  },
  { concurrency: 3, interruptible: true, onFailed: (task) => count(`failed ${task}`) }
)

const app = App.make({
  api: [Start, Stop, ReadSteps],
  collections: [Steps],
  handlers: [
    Start.toLayer((id) => Effect.asVoid(Tasks.offer(id, { id }))),
    Stop.toLayer((id) => Tasks.withdraw(id)),
    ReadSteps.toLayer(() => db(Steps).find({ sort: [["_id", 1]] }))
  ],
  workers: [worker]
})

const program = Effect.gen(function* () {
  const { call } = yield* Client
  for (const task of ["invalid", "endless", "throttled"]) yield* call(Start, task, patiently)
  yield* Deferred.await(started)
  has(yield* call(Stop, "endless", patiently), true)
  yield* Deferred.await(interrupted)
  yield* Deferred.await(completed)
  yield* reaches(call(ReadSteps, undefined, patiently), [
    { _id: "failed invalid", count: 1 },
    { _id: "parts", count: 2 }
  ])
  has(keys.size, 3)
})

await run(Effect.provide(program, TestCloud.layer(app)))
console.log("ok jobs: checkpoints, retries, permanent failures, interruption, idempotency keys")
