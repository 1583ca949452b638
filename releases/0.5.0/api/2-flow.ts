/** The flow control of queues, on three nodes in simulated time. */
import { Client, Mutation, Query } from "distri"
import { App } from "distri/app"
import { Queue, RetryAfterError } from "distri/cluster"
import { Sim } from "distri/simulation"
import { Clock, Effect, Schema } from "effect"
import * as assert from "node:assert/strict"
import { has, reaches } from "./support.ts"

/** A job is the name of its team, and a number: `a1`. */
const group = (job: string) => job[0]!
const rate: Queue.Rate = { jobs: 2, per: "2 seconds" }
const limits: Queue.Limits = { running: 3 }

class Ordered extends Queue.make("ordered", Schema.String, { group, limits: { running: 1 } }) {}
class Metered extends Queue.make("metered", Schema.String, { limits: { rate } }) {}
class Held extends Queue.make("held", Schema.String, { limits: { running: 1 } }) {}
class Slots extends Queue.make("slots", Schema.String, {
  group,
  limits,
  groupLimits: { running: 2 }
}) {}

class Offer extends Mutation.make("Offer", {}) {}
class Resume extends Mutation.make("Resume", {}) {}
class ResumeGroup extends Mutation.make("ResumeGroup", {}) {}
class Pauses extends Query.make("Pauses", { success: Schema.Array(Schema.Boolean) }) {}

interface Start {
  readonly job: string
  readonly atMs: number
  /** The jobs that were running then, including this one. */
  readonly running: ReadonlyArray<string>
}

const traceOf = (durationMs: number) => {
  const starts: Array<Start> = []
  const running = new Set<string>()
  const handle = Effect.fnUntraced(function* (job: string) {
    starts.push({ job, atMs: yield* Clock.currentTimeMillis, running: [...running.add(job)] })
    yield* Effect.sleep(durationMs).pipe(Effect.ensuring(Effect.sync(() => running.delete(job))))
  })
  const reach = (count: number) =>
    reaches(
      Effect.sync(() => starts.length),
      count
    )
  return { starts, handle, reach }
}

const [ordered, metered, held, slots] = [traceOf(10), traceOf(10), traceOf(10), traceOf(2000)]

const offer = Offer.toLayer(function* () {
  has([yield* Ordered.pause(), yield* Ordered.pause()], [true, false])
  yield* Ordered.pauseGroup("d")
  yield* Ordered.offer("a0", { priority: 5 })
  for (const job of ["a1", "a2", "b1", "b2", "d1"]) yield* Ordered.offer(job)
  yield* Ordered.offer("c1", { priority: 1 })
  for (const job of ["a1", "a2", "a3", "a4", "a5"]) yield* Metered.offer(job)
  for (const job of ["a1", "a2"]) yield* Held.offer(job)
  for (const job of ["a1", "a2", "a3", "a4", "a5", "a6", "b1", "b2"]) yield* Slots.offer(job)
})

const app = App.make({
  api: [Offer, Resume, ResumeGroup, Pauses],
  collections: [],
  handlers: [
    offer,
    Resume.toLayer(() => Effect.asVoid(Ordered.resume())),
    ResumeGroup.toLayer(() => Effect.asVoid(Ordered.resumeGroup("d"))),
    Pauses.toLayer(() => Effect.all([Ordered.isPaused(), Ordered.isGroupPaused("d")]))
  ],
  workers: [
    Ordered.consume(ordered.handle),
    Metered.consume(metered.handle, { concurrency: 5 }),
    Slots.consume(slots.handle),
    Held.consume(function* (job) {
      yield* held.handle(job)
      if (held.starts.length === 1)
        return yield* new RetryAfterError({ message: "busy", delay: 3000, holdBack: "queue" })
    })
  ]
})

const story = Effect.gen(function* () {
  const { call } = yield* Client
  yield* call(Offer, undefined)
  yield* Effect.all([metered.reach(5), held.reach(3), slots.reach(8)])
  has([ordered.starts, yield* call(Pauses, undefined)], [[], [true, true]])
  yield* call(Resume, undefined)
  yield* ordered.reach(6)
  has(yield* call(Pauses, undefined), [false, true])
  yield* call(ResumeGroup, undefined)
  yield* ordered.reach(7)
})

const { violations } = await Effect.runPromise(
  Sim.run({
    seed: 1,
    nodes: 3,
    clients: 1,
    duration: "2 minutes",
    faults: [],
    node: ({ address, others }) => app.node({ listen: address, seeds: others }),
    client: ({ nodes }) => Effect.provide(story, Client.layer({ seeds: nodes }))
  })
)
has(violations, [])

// The highest priority, the turns of two groups, the lowest priority, and the resumed group.
assert.match(
  ordered.starts.map(({ job }) => job).join(" "),
  /^c1 (a[12] b. a[12] b.|b. a[12] b. a[12]) a0 d1$/
)
for (const [index, { atMs }] of metered.starts.slice(2).entries())
  assert.ok(atMs - metered.starts[index]!.atMs >= 2000, "three jobs started within one period")
assert.ok(held.starts[1]!.atMs - held.starts[0]!.atMs >= 3000, "a job started during the hold")

const mostRunning = (prefix: string) =>
  Math.max(
    ...slots.starts.map(({ running }) => running.filter((job) => job.startsWith(prefix)).length)
  )
has([mostRunning(""), mostRunning("a")], [3, 2])

console.log("ok flow control: running limits, rates, turns, priorities, pauses and holds")
