/** Queues with limits, pauses, rates and a hold. Each job adds a line to the trace of its queue. */
import { ListJobs, Mutation } from "distri"
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import * as assert from "node:assert/strict"
import { has, reaches, same } from "../shared/assertions.ts"
import { call } from "../shared/cloud.ts"
import { trace, traceOf } from "../shared/traces.ts"

/** A job is the name of its team, and a number: `a1`. */
const group = (job: string) => job[0]!
const rate = { jobs: 3, per: "1 day" } as const

const queues = {
  renders: Queue.make("renders", Schema.String, { limits: { running: 2 } }),
  mails: Queue.make("mails", Schema.String, { group, limits: { running: 1 } }),
  imports: Queue.make("imports", Schema.String, { group }),
  reports: Queue.make("reports", Schema.String, { limits: { rate } }),
  tags: Queue.make("tags", Schema.String, { group, groupLimits: { rate } }),
  hooks: Queue.make("hooks", Schema.String, { limits: { running: 1 } })
}

type QueueName = keyof typeof queues

/** Offers the job `b2`. */
export class Offer extends Mutation.make("Offer", {
  payload: Schema.Literals(["imports", "tags"])
}) {}

/** Resumes `mails`, and the group `a` of `imports`. Returns whether each was paused. */
export class Resume extends Mutation.make("Resume", { success: Schema.Array(Schema.Boolean) }) {}

export const handlers = [
  Offer.toLayer((queue) => Effect.asVoid(queues[queue].offer("b2", { id: "b2" }))),
  Resume.toLayer(() => Effect.all([queues.mails.resume(), queues.imports.resumeGroup("a")]))
] as const

/** How many jobs of `renders` this process runs, and the most that it has run at once. */
const renders = { running: 0, most: 0 }

/** More workers than any limit allows, so that only the limits hold jobs back. */
const options = { concurrency: 4 }

export const workers = [
  queues.renders.consume(function* (job, { idempotencyKey }) {
    const step = (name: string) =>
      transact(name, () => trace("renders", `${name} ${job} ${idempotencyKey}`))
    renders.most = Math.max(renders.most, ++renders.running)
    yield* Effect.all([step("begin"), Effect.sleep("200 millis"), step("end")]).pipe(
      Effect.ensuring(Effect.sync(() => renders.running--))
    )
  }, options),
  ...(["mails", "imports", "reports", "tags", "hooks"] as const).map((name) =>
    queues[name].consume((job) => transact("trace", () => trace(name, job)), options)
  )
]

/** Waits until these are the pending jobs of the queue, by id. */
const pendingReach = (queue: QueueName, expected: ReadonlyArray<object>) => {
  const pending = Effect.map(call(ListJobs, { queue, state: "pending" }), ({ jobs }) =>
    jobs.toSorted((a, b) => a.id.localeCompare(b.id))
  )
  return reaches(`the pending jobs of ${queue}`, pending, expected)
}

const traceAtEnd = (queue: QueueName) => Effect.andThen(pendingReach(queue, []), traceOf(queue))

/** Each step runs once, and both steps of a job have the same idempotency key. `begun` is the trace at the kill. */
export const finishesRenders = Effect.fnUntraced(function* (begun: ReadonlyArray<string>) {
  const steps = yield* traceAtEnd("renders")
  const begins = steps.filter((line) => line.startsWith("begin"))
  has("the first steps", begins, [...begun, String, String])
  const ends = begins.map((line) => line.replace("begin", "end"))
  same("the steps", steps.toSorted(), [...begins, ...ends].toSorted())
  assert.ok(renders.most <= 2, `${renders.most} jobs ran at once, with a limit of 2`)
})

const paused = (id: string, priority?: number) => ({
  id,
  group: id[0],
  priority,
  waitsFor: "paused"
})

/** A new job of the group `b` runs beside the group `a`, which must wait. */
export const keepsPauses = Effect.gen(function* () {
  yield* call(Offer, "imports")
  same("the imports", yield* traceOf("imports", 1), ["b2"])
  same("the mails", yield* traceOf("mails"), [])
  yield* pendingReach("imports", [paused("a1")])
  const usual = ["a2", "a3", "b1", "b2"].map((id) => paused(id))
  yield* pendingReach("mails", [paused("a1", 5), ...usual, paused("c1", 1)])
})

export const finishesResumedJobs = Effect.gen(function* () {
  same("the imports", yield* traceAtEnd("imports"), ["b2", "a1"])
  // The highest priority, the turns of two groups, and the lowest priority.
  const mails = yield* traceAtEnd("mails")
  assert.match(mails.join(" "), /^c1 (a[23] b. a[23] b.|b. a[23] b. a[23]) a1$/)
})

export const resumes = Effect.gen(function* () {
  same("what was paused", yield* call(Resume, undefined), [true, true])
  yield* finishesResumedJobs
})

export const keepsRates = Effect.gen(function* () {
  yield* call(Offer, "tags")
  has("the tags", yield* traceOf("tags", 5), [String, String, String, String, "b2"])
  has("the reports", yield* traceOf("reports"), [String, String, String])
  same("the hooks", yield* traceOf("hooks"), [])
  yield* pendingReach("reports", [{ id: "a4", waitsFor: "rate" }])
  yield* pendingReach("tags", [{ id: "a4", group: "a", waitsFor: "rate" }])
  yield* pendingReach("hooks", [
    { id: "a1", attempts: 1 },
    { id: "a2", attempts: 0, waitsFor: "rate" }
  ])
})

export const finishesTimedJobs = Effect.gen(function* () {
  const expected = { reports: "a1 a2 a3 a4", tags: "a1 a2 a3 a4 b1 b2", hooks: "a1 a2" }
  for (const queue of ["reports", "tags", "hooks"] as const)
    same(queue, (yield* traceAtEnd(queue)).toSorted().join(" "), expected[queue])
})
