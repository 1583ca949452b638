// @module-tag long
import { Client, Collection, Database, db, ListJobs, SummarizeWork } from "@distri/core"
import { assert } from "@effect/vitest"
import { Duration, Effect, Latch, Layer, Schema } from "effect"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { checkpoint, CronJob, Queue, transact } from "../src/index.ts"
import { claimsIdOf, Controls, scopeOf } from "../src/jobs/controls.ts"
import { eventually } from "./cloud.ts"
import { inCronRun, inJob, inWorkflow, type Work } from "./places.ts"
import { makeCloud, Notes, written } from "./runners.ts"

class Once extends Queue.make("once", Schema.String, { maxAttempts: 1 }) {}
class Twice extends Queue.make("twice", Schema.String, { maxAttempts: 2 }) {}

const ballast = { _id: "ballast", text: "x".repeat(100_000) }
const addNote = db(Notes).add({ text: "later" })
const asStep = (write: Effect.Effect<unknown, unknown>) =>
  Activity.make({ name: "fill", execute: Effect.orDie(Effect.asVoid(write)) })

for (const place of [inJob, inWorkflow])
  simulated(`[FL2] in a full database, ${place.name} commits a block that adds no data`, () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
      const notes = (yield* run(Client)).collection(Notes)
      const counts: Array<number> = []
      const count = transact("count", () => db(Notes).count(), { success: Schema.Int })
      const fill = Effect.orDie(Effect.asVoid(notes.add(ballast)))
      const work = Effect.andThen(place === inJob ? fill : asStep(fill), count)
      yield* deploy(place.layer(Effect.map(work, (each) => counts.push(each))))
      yield* run(place.start)
      yield* eventually(Effect.void, () => counts.length > 0)
      assert.deepEqual(counts, [1])
    })
  )

const addDirectly = Client.use((it) => it.collection(Notes).add({ text: "later" }))

const writers: Array<[string, Work, number, typeof Once?]> = [
  ["transact", transact(() => Effect.asVoid(addNote)), 20],
  ["the client", addDirectly, 20, Twice as never],
  // Longer than it waits for a database that does not answer.
  ["checkpoint", checkpoint(addNote), 330]
]

for (const [name, write, seconds, Jobs = Once] of writers)
  simulated(`[FL5] a job that writes with ${name} waits for room, and says so`, () =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud({ maxBytes: 100_000 })
      const { call, collection } = yield* run(Client)
      const isFull = Latch.makeUnsafe()
      yield* deploy(Jobs.consume(() => Effect.andThen(isFull.await, write)) as never)
      for (const job of ["a", "b"]) yield* run(Jobs.offer(job))
      yield* collection(Notes).add(ballast)
      yield* Effect.andThen(isFull.open, Effect.sleep(seconds * 1000))

      const summary = Effect.map(call(SummarizeWork, undefined), ({ queues }) => queues[0]!)
      assert.isTrue((yield* summary).waitsForRoom)
      const [job] = (yield* call(ListJobs, { queue: Jobs.name.toLowerCase(), state: "waiting" }))
        .jobs
      assert.deepInclude(job, { cause: "the database is full", waitsForRoom: true })
      assert.lengthOf(
        logs.filter((line) => line.includes(Jobs.name.toLowerCase())),
        Math.ceil(seconds / 60)
      )

      yield* collection(Notes).delete("ballast")
      yield* Effect.sleep("20 seconds")
      const after = yield* summary
      assert.deepEqual(after.jobs, { pending: 0, waiting: 0, completed: 2, failed: 0 })
      assert.isUndefined(after.waitsForRoom)
      assert.deepEqual(yield* run(written), ["later", "later"])
    })
  )

for (const [name, write] of writers.filter(([name]) => name !== "the client"))
  simulated(`[FL5] a job that waits in ${name} leaves its worker to the job that makes room`, () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
      const isFull = Latch.makeUnsafe()
      const started: Array<string> = []
      const purge = transact(() => Effect.asVoid(db(Notes).delete("ballast")))
      const work = (job: string) =>
        Effect.andThen(isFull.await, () => (started.push(job), job === "add" ? write : purge))
      yield* deploy(Twice.consume(work) as never)
      for (const job of ["add", "purge"]) yield* run(Twice.offer(job))
      yield* (yield* run(Client)).collection(Notes).add(ballast)
      yield* Effect.andThen(isFull.open, Effect.sleep("20 seconds"))
      assert.deepEqual(started, ["add", "purge", "add"])
      assert.deepEqual(yield* run(written), ["later"])
    })
  )

simulated(
  "[WF130] another worker replaces one whose last attempt waits for room, until that ends",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
      const isFull = Latch.makeUnsafe()
      const started: Array<string> = []
      const work = (job: string): Work => {
        started.push(job)
        if (job === "slow") return Effect.sleep("1 minute")
        if (job === "add") return transact(() => Effect.asVoid(addNote))
        return transact(() => db(Notes).delete("ballast"))
      }
      yield* deploy(Once.consume((job) => Effect.andThen(isFull.await, () => work(job))) as never)
      for (const job of ["add", "add", "purge"]) yield* run(Once.offer(job))
      yield* (yield* run(Client)).collection(Notes).add(ballast)
      yield* Effect.andThen(isFull.open, Effect.sleep("20 seconds"))
      assert.deepEqual(yield* run(written), ["later", "later"])

      for (const job of ["slow", "slow"]) yield* run(Once.offer(job))
      yield* Effect.sleep("20 seconds")
      assert.deepEqual(started, ["add", "add", "purge", "slow"])
    })
)

for (const [scope, limits] of [
  ["queue", { limits: { running: 1 } }],
  ["group", { group: () => "all", groupLimits: { running: 1 } }]
] as const)
  simulated(`[WF130] a last attempt that waits for room lends its slot of the ${scope}`, () =>
    Effect.gen(function* () {
      const Limited = Queue.make("limited", Schema.String, { maxAttempts: 1, ...limits })
      const { deploy, run } = yield* makeCloud({ maxBytes: 100_000, nodes: 3 })
      const isFull = Latch.makeUnsafe()
      const events: Array<string> = []
      const work = Effect.fnUntraced(function* (job: string) {
        yield* isFull.await
        if (job === "add") yield* transact(() => Effect.asVoid(addNote))
        if (job === "purge") yield* transact(() => db(Notes).delete("ballast"))
        events.push(job)
        yield* Effect.sleep("5 seconds")
        events.push("end")
      })
      yield* deploy(Limited.consume(work) as never)
      for (const job of ["add", "add", "purge", "next"]) yield* run(Limited.offer(job))
      yield* (yield* run(Client)).collection(Notes).add(ballast)
      yield* Effect.andThen(isFull.open, Effect.sleep("45 seconds"))
      assert.equal(events.join(" "), "purge end add end add end next end")
      assert.deepEqual(yield* run(written), ["later", "later"])
    })
  )

simulated("[WF130] a handler that may give up its wait for room keeps its slot", () =>
  Effect.gen(function* () {
    const Limited = Queue.make("limited", Schema.String, { maxAttempts: 1, limits: { running: 1 } })
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const isFull = Latch.makeUnsafe()
    const events: Array<string> = []
    const add = transact(() => Effect.asVoid(addNote))
    const work = Effect.fnUntraced(function* (job: string) {
      yield* isFull.await
      if (job === "add") yield* Effect.timeoutOption(add, "8 seconds")
      events.push(job)
      yield* Effect.sleep("10 seconds")
      events.push(`/${job}`)
    })
    yield* deploy(Limited.consume(work) as never)
    for (const job of ["add", "b", "c"]) yield* run(Limited.offer(job))
    yield* (yield* run(Client)).collection(Notes).add(ballast)
    yield* Effect.andThen(isFull.open, Effect.sleep("32 seconds"))
    assert.equal(events.join(" "), "add /add b /b c")
  })
)

simulated("[WF130] only the jobs of its key wait behind a last attempt that lacks room", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const { call, collection } = yield* run(Client)
    const isFull = Latch.makeUnsafe()
    const started: Array<string> = []
    const add = transact(() => Effect.asVoid(addNote))
    const work = (job: string) =>
      Effect.andThen(isFull.await, () => (started.push(job), job === "a1" ? add : Effect.void))
    yield* deploy(Once.consume(work) as never)
    for (const id of ["a1", "a2", "b1"]) yield* run(Once.offer(id, { id, key: id[0]! }))
    yield* collection(Notes).add(ballast)
    yield* Effect.andThen(isFull.open, Effect.sleep("20 seconds"))
    assert.deepEqual(started, ["a1", "b1"])
    const list = (state: "waiting" | "pending") => call(ListJobs, { queue: "once", state })
    assert.deepInclude((yield* list("waiting")).jobs[0], { id: "a1", waitsForRoom: true })
    assert.deepInclude((yield* list("pending")).jobs[0], { id: "a2", waitsFor: "key" })
  })
)

simulated("[WF95] each claim changes the revision that orders the claims of its queue", () =>
  Effect.gen(function* () {
    const Limited = Queue.make("limited", Schema.String, { limits: { running: 1 } })
    const { deploy, run } = yield* makeCloud()
    const { getAll } = yield* run(Database)
    const revs = new Set<number>()
    const read = getAll(Controls.collection, [claimsIdOf(scopeOf("limited"))])
    yield* deploy(Limited.consume(() => Effect.map(read, ([found]) => revs.add(found!.rev))))
    for (const job of ["a", "b", "c"])
      yield* Effect.andThen(run(Limited.offer(job)), Effect.sleep("1 second"))
    assert.equal(revs.size, 3)
  })
)

simulated("[WF51] completed debounced jobs make room", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { bytesMax: 10_000 } })
    let runs = 0
    const edit = Once.consume((id) =>
      transact(() => Effect.asVoid(Twice.offer(id, { id, debounce: { wait: 10 } })))
    )
    yield* deploy(
      Layer.merge(
        edit,
        Twice.consume(() => Effect.sync(() => runs++))
      ) as never
    )
    for (let page = 0; page < 60; page++)
      yield* Effect.andThen(run(Once.offer(`${page}`)), Effect.sleep(200))
    assert.equal(runs, 60)
  })
)

simulated("[FL5] a full database does not repeat a handler beyond its attempts", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const { call, collection } = yield* run(Client)
    const isFull = Latch.makeUnsafe()
    const sent: Array<string> = []
    const send = (mail: string) =>
      Effect.andThen(isFull.await, () => (sent.push(mail), addDirectly))
    yield* deploy(Layer.merge(Once.consume(send), Twice.consume(send)) as never)
    yield* run(Effect.andThen(Once.offer("once"), Twice.offer("twice")))
    yield* collection(Notes).add(ballast)
    yield* Effect.andThen(isFull.open, Effect.sleep("20 seconds"))
    assert.sameMembers(sent, ["once", "twice"])
    const { jobs } = yield* call(ListJobs, { queue: "once", state: "failed" })
    assert.include(jobs[0]!.cause, "the database is full")
  })
)

simulated("[FL2] cron jobs go on in a full database, and log no stack", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud({ maxBytes: 100_000 })
    const notes = (yield* run(Client)).collection(Notes)
    let runs = 0
    const count = () => Effect.sync(() => void (runs += 1))
    yield* deploy(CronJob.make("cleanup", "*/2 * * * * *", { zone: "UTC" }, count))
    yield* eventually(Effect.void, () => runs > 0)
    yield* notes.add(ballast)
    yield* Effect.sleep("11 seconds")
    assert.isAtLeast(runs, 6)
    assert.isEmpty(logs.filter((line) => line.includes("Failed to schedule")))
  })
)

simulated("[FL2] a workflow without an end leaves half of the reserve for sign-in", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const { collection } = yield* run(Client)
    const sessions = collection(Collection.make("auth-session", { document: Notes.document }))
    yield* sessions.create
    let steps = 0
    const count = Effect.suspend(() =>
      transact(`count ${++steps}`, () => db(Notes).count(), { success: Schema.Int })
    )
    const fill = collection(Notes).add({ ...ballast, text: "x".repeat(97_000) })
    yield* deploy(
      inWorkflow.layer(Effect.andThen(asStep(fill), Effect.replicateEffect(count, 300)))
    )
    yield* run(inWorkflow.start)
    yield* Effect.sleep("10 seconds")
    assert.isTrue(steps > 1 && steps < 300, `${steps} steps`)
    yield* sessions.add({ text: "a" })
  })
)

simulated("[FL5] a cron run that waits for room does not delay a stop, and runs again", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const notes = (yield* run(Client)).collection(Notes)
    const program = inCronRun.layer(transact(() => Effect.asVoid(addNote)))
    yield* deploy(program)
    yield* Effect.andThen(notes.add(ballast), Effect.sleep("5 seconds"))
    const [duration] = yield* Effect.timed(deploy(program))
    assert.isBelow(Duration.toSeconds(duration), 5)
    yield* notes.delete("ballast")
    yield* run(eventually(written, (texts) => texts.join() === "later"))
  })
)

simulated("[WF111] in a full database, occurrences wait, and one line a minute says so", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud({ maxBytes: 100_000 })
    const notes = (yield* run(Client)).collection(Notes)
    const times: Array<number> = []
    const options = { every: "5 seconds", overlap: "allow", catchUp: "all" } as const
    const setUp = Once.consume((id) =>
      transact(() => Effect.ignore(Twice.schedule(id, "", options)))
    )
    const tick = Twice.consume((_, { occurrence }) =>
      Effect.sync(() => times.push(occurrence!.at.getTime()))
    )
    yield* deploy(Layer.merge(setUp, tick) as never)
    yield* run(Once.offer("a"))
    yield* eventually(Effect.void, () => times.length > 0)
    yield* Effect.andThen(notes.add(ballast), Effect.sleep("50 seconds"))
    assert.lengthOf(times, 1)
    assert.lengthOf(
      logs.filter((line) => line.startsWith("schedules")),
      1
    )
    yield* Effect.andThen(notes.delete("ballast"), Effect.sleep("3 seconds"))
    assert.deepEqual(
      times.slice(0, 11).map((ms) => (ms - times[0]!) / 5000),
      [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
    )
  })
)
