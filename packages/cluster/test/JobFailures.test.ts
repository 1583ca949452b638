import { Collection, db, Vector } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Redacted, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { checkpoint, Queue, RetryAfterError, transact, UnrecoverableError } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { type Commit, intercept, noReply } from "./commits.ts"
import { Mails, makeDiary, steer, untilJobs } from "./jobs.ts"
import { makeCloud, Notes, written } from "./runners.ts"

const fatal = new UnrecoverableError({ message: "no such address" })

const onFailed = (value: string, { attempts, error }: Queue.FailedJobInfo) =>
  db(Notes).add({ text: `${value} ${attempts} ${String(error)}` })

simulated("[WF87] an unrecoverable error and an oversized transaction are not retried", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const half = { text: "x".repeat(480_000) }
    const worker = Mails.consume(function* (kind) {
      if (kind === "failed") yield* fatal
      if (kind === "thrown") yield* Effect.die(new Error("wrapped", { cause: fatal }))
      if (kind === "document") yield* checkpoint(db(Notes).add({ text: half.text + half.text }))
      yield* transact(() => Effect.asVoid(db(Notes).addAll([half, half, half])))
    })
    yield* deploy(worker)
    for (const kind of ["failed", "thrown", "document", "commit"]) yield* run(Mails.offer(kind))
    const jobs = yield* run(untilJobs("failed", 4))
    assert.deepEqual(
      jobs.map(({ attempts }) => attempts),
      [1, 1, 1, 1]
    )
  })
)

simulated(
  "[WF87] a vector of the wrong dimensions is not retried, but another invalid document is",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const document = Schema.Struct({
        _id: Schema.String,
        size: Schema.Int,
        vector: Vector.schema(3)
      })
      const embeddings = db(Collection.make("embeddings", { document }))
      const [right, vector] = [Vector.from([1, 2, 3]), Vector.from([1, 2])]
      const steps: Record<string, () => any> = {
        add: () => embeddings.add({ size: 1, vector }),
        set: () => embeddings.updateOne({}, { set: { vector } }),
        search: () => embeddings.find({ filter: { $near: { field: "vector", vector } } }),
        other: () => embeddings.add({ size: 0.5, vector: right })
      }
      yield* deploy(
        Mails.consume(
          (kind) => transact(() => Effect.asVoid(steps[kind]!() as Effect.Effect<unknown>)) as never
        )
      )
      for (const kind of Object.keys(steps)) yield* run(Mails.offer(kind))
      const jobs = yield* run(untilJobs("failed", 4))
      assert.deepEqual(jobs.map(({ attempts }) => attempts).toSorted(), [1, 1, 1, 3])
    })
)

simulated("[FN27] a huge checkpoint is refused at a write, with advice for a job", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const notes = Array.from({ length: 200 }, () => ({ text: "x".repeat(256 * 1024) }))
    let added = 0
    const add = (note: (typeof notes)[0]) => Effect.map(db(Notes).add(note), () => added++)
    // The store would refuse the last document, if it got that far.
    const addAll = db(Notes).addAll([...notes, { text: "x".repeat(600_000) }])
    yield* deploy(
      Mails.consume(function* (kind) {
        if (kind === "addAll") yield* checkpoint(addAll)
        else yield* checkpoint(Effect.forEach(notes, add))
      })
    )
    for (const kind of ["add", "addAll"]) yield* run(Mails.offer(kind))
    for (const job of yield* run(untilJobs("failed", 2)))
      assert.match(JSON.stringify(job), /921600 bytes of writes.*another checkpoint/)
    assert.isBelow(added, 20)
  })
)

simulated("[WF87] [WF88] a valid delay replaces the schedule, and uses up an attempt", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const times: Array<number> = []
    const worker = Mails.consume(
      function* (_, { attempts }) {
        times.push(yield* Clock.currentTimeMillis)
        return yield* new RetryAfterError({ message: "busy", delay: attempts === 1 ? 1500 : NaN })
      },
      { onFailed }
    )
    yield* Effect.all([deploy(worker), run(Mails.offer("a")), run(untilJobs("failed", 1))])
    assert.isAtLeast(times[1]! - times[0]!, 1450)
    assert.isAtLeast(times[2]! - times[1]!, 350)
    assert.deepEqual(yield* run(written), ["a 3 RetryAfterError: busy"])
  })
)

long(simulated)(
  "[WF88] onFailed commits once, through crashes before and in it, and a lost reply",
  () =>
    Effect.gen(function* () {
      const { crash, deploy, run } = yield* makeCloud({ options: { lease: 1000 } })
      const { lines, note, until } = makeDiary()
      const Once = Queue.make(Mails.queue, Schema.String, { maxAttempts: 1 })
      const worker = Once.consume(() => Effect.andThen(note("attempt"), Effect.never), { onFailed })
      let arrives = false
      const send = (commit: Commit) => Effect.andThen(arrives ? commit : note("commit"), noReply)
      yield* Effect.all([run(intercept(send)), deploy(worker), run(Once.offer("a")), until(1)])
      yield* Effect.all([crash, deploy(worker), until(2), crash, deploy(worker)])
      arrives = true
      yield* Effect.andThen(run(untilJobs("failed", 1)), Effect.sleep("2 seconds"))
      assert.equal(lines.lastIndexOf("attempt"), 0)
      assert.match(
        (yield* run(written)).join("|"),
        /^a 1 Error: its last attempt had no outcome[^|]*$/
      )
    })
)

simulated("[WF88] an onFailed that fails is logged, and one that withdraws frees the key", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const worker = Mails.consume(() => Effect.fail(fatal), {
      *onFailed(text, { id }) {
        yield* db(Notes).add({ text })
        if (text === "second") yield* db(Notes).getOrFail("none")
        yield* Mails.withdraw(id)
      }
    })
    yield* deploy(worker)
    for (const text of ["first", "second"]) yield* run(Mails.offer(text, { key: "k" }))
    const [job] = yield* run(untilJobs("failed", 1))
    assert.match(job!.cause!, /onFailed has failed too.*no such address/)
    assert.match(logs.at(-1)!, /onFailed of the job .* no effect.*DocumentNotFound/)
    assert.deepEqual(yield* run(written), ["first"])
  })
)

simulated("[WF88] onFailed gets what a promise has thrown, and runs again after a retry", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const send = Effect.tryPromise(() => Promise.reject(new UnrecoverableError("refused")))
    yield* deploy(Mails.consume(() => send, { onFailed }))
    const id = yield* run(Mails.offer("a"))
    const [job] = yield* run(untilJobs("failed", 1))
    assert.match(job!.cause!, /^handled by onFailed: UnrecoverableError: refused/)
    yield* run(Effect.andThen(steer("retry", id), untilJobs("failed", 1)))
    assert.deepEqual(yield* run(written), Array(2).fill("a 1 UnrecoverableError: refused"))
  })
)

simulated("[WF93] the cause of a job has no secret, before and after its last attempt", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Pins = Queue.make(Mails.queue, Schema.Redacted(Schema.String), { maxAttempts: 2 })
    yield* deploy(
      Pins.consume((pin) => Effect.fail(`bad ${Redacted.value(pin)} sk-${"a".repeat(20)}`))
    )
    yield* run(Pins.offer(Redacted.make("hunter2")))
    for (const state of ["pending", "failed"] as const) {
      const [job] = yield* run(eventually(untilJobs(state, 1), ([one]) => one!.cause !== undefined))
      assert.include(job!.cause, "bad *** ***")
    }
  })
)

const busyFor = (delay: unknown) => () =>
  new RetryAfterError({ message: "busy", delay: delay as 0 })

it("[WF87] a delay without a unit is refused", () => {
  assert.throws(busyFor("3"), /"busy" has the delay "3"; write/)
  for (const delay of ["3 seconds", NaN, undefined]) assert.doesNotThrow(busyFor(delay))
})
