/** Queues without keys. Those with keys are in `QueueKeys.test.ts`. */
import { Client, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Clock, Effect, Exit, Layer, Schedule, Schema } from "effect"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { ClusterDistri, Queue, transact } from "../src/index.ts"
import { countAccesses, Mails, makeDiary, steer, untilJobs } from "./jobs.ts"
import { failureOf, Flow, makeCloud, nap, summary } from "./runners.ts"

simulated("[WF20] a job starts after its delay, and its id adds it once", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    yield* deploy(Mails.consume((text, { id }) => note(`${text} ${id}`)))
    const startMs = yield* Clock.currentTimeMillis
    yield* run(Mails.offer("late", { id: "1", delay: "2 seconds" }))
    yield* run(Mails.offer("twin", { id: "1", ifExists: "keep" }))
    const id = yield* run(Mails.offer("soon"))
    assert.deepEqual(yield* until(2), [`soon ${id}`, "late 1"])
    assert.isAtLeast((yield* Clock.currentTimeMillis) - startMs, 2000)
  })
)

onPostgres(simulated)(
  "[WF20] [WF25] a worker gets the due jobs of another node, once each and concurrently",
  () =>
    Effect.gen(function* () {
      const { runners } = yield* makeCloud({ nodes: 2 })
      const [worker, other] = [runners[0]!, runners[1]!]
      const { lines, note, until } = makeDiary()
      yield* worker.deploy(
        Mails.consume((text) => Effect.andThen(note(text), until(2)), { concurrency: 3 })
      )
      yield* other.deploy(Layer.empty)
      yield* other.run(Mails.offer("tomorrow", { delay: "1 day" }))
      yield* other.run(Mails.offer("late", { id: "1", delay: 300 }))
      yield* other.run(
        Effect.all([Mails.offer("twin", { id: "1", ifExists: "keep" }), Mails.offer("now")])
      )
      yield* other.run(untilJobs("completed", 2))
      assert.sameMembers(lines, ["late", "now"])
    })
)

simulated("[WF20] an offer without a node, or of a wrong value, is a defect", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Layer.empty)
    assert.include(yield* failureOf(Mails.offer("a")), "call a mutation that offers it")
    assert.match(yield* failureOf(run(Mails.offer(7 as never))), /queue mails: Expected string/)
    for (const delay of [Infinity, 1e18])
      assert.throws(() => Mails.offer("a", { delay }), /delay.*at most 100 years/)
    assert.include(yield* failureOf(run(Mails.offer("a".repeat(600_000)))), "MessageTooLarge")
  })
)

onPostgres(long(simulated))("[WF21] offers that share a log entry start in their order", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    const texts = Array.makeBy(20, String)
    yield* deploy(Layer.empty)
    yield* run(Effect.forEach(texts, (text) => Mails.offer(text), { concurrency: "unbounded" }))
    yield* deploy(Mails.consume(note))
    assert.deepEqual(yield* until(20), texts)
  })
)

const inActivity = (name: string) =>
  Activity.make({ name, execute: Effect.asVoid(Mails.offer("step")) })

const offersOf = (id: string) => [
  Mails.offer("run", id === "bare" ? {} : { id }),
  inActivity("a"),
  nap(500),
  inActivity("b")
]

onPostgres(simulated)("[WF22] a workflow offers in a step or with an id, and else is refused", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Flow.toLayer(({ id }) => Effect.all(offersOf(id), { discard: true })))
    yield* run(Flow.execute({ id: "one" }))
    assert.match(yield* failureOf(run(Flow.execute({ id: "bare" }))), /each replay.*in a step/)
    const { queues } = yield* run(summary)
    assert.equal(queues[0]!.jobs.pending, 3)
  })
)

onPostgres(simulated)("[WF22] a run that is deleted and started again offers its jobs again", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    const flow = Flow.toLayer(({ id }) => Effect.asVoid(Mails.offer("mail", { id })))
    yield* deploy(Layer.merge(flow, Mails.consume(note)))
    yield* run(Effect.andThen(Flow.execute({ id: "a" }), untilJobs("completed", 1)))
    yield* run(
      Client.use(({ call }) => call(SteerRun, { workflow: "Flow", id: "a", action: "delete" }))
    )
    yield* run(Flow.execute({ id: "a" }))
    assert.deepEqual(yield* until(2), ["mail", "mail"])
  })
)

long(simulated)("[WF25] a node runs `concurrency` jobs at a time, and claims them together", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    yield* deploy(Layer.empty)
    yield* run(Effect.replicateEffect(Mails.offer("a"), 60, { concurrency: "unbounded" }))
    const counts = yield* run(countAccesses)
    let [running, runningMax] = [0, 0]
    const handler = function* (text: string) {
      runningMax = Math.max(runningMax, ++running)
      yield* Effect.sleep("100 millis")
      running -= 1
      yield* note(text)
    }
    yield* deploy(Mails.consume(handler, { concurrency: 20 }))
    yield* until(60)
    assert.equal(runningMax, 20)
    assert.isBelow(counts.writes, 40)
  })
)

simulated("[WF25] idle workers neither read nor write, and wake for a job of another node", () =>
  Effect.gen(function* () {
    const { runners } = yield* makeCloud({ nodes: 2 })
    const [worker, other] = [runners[0]!, runners[1]!]
    const { note, until } = makeDiary()
    yield* worker.deploy(Mails.consume(note, { concurrency: 4 }))
    yield* other.deploy(Layer.empty)
    yield* other.run(Mails.offer("tomorrow", { delay: "1 day" }))
    yield* Effect.sleep("1 second")
    const counts = yield* worker.run(countAccesses)
    yield* Effect.sleep("5 seconds")
    assert.deepEqual(counts, { reads: 0, writes: 0 })
    yield* other.run(Mails.offer("now"))
    assert.deepEqual(yield* until(1), ["now"])
    assert.isAbove(counts.reads, 0)
  })
)

long(simulated)("[WF26] a job is retried ever later, given up, and retried by an operator", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const starts: Array<{ attempts: number; atMs: number }> = []
    yield* deploy(
      Mails.consume(function* (_, { attempts }) {
        starts.push({ attempts, atMs: yield* Clock.currentTimeMillis })
        if (starts.length <= 3) yield* Effect.fail(new Error("no route"))
      })
    )
    const id = yield* run(Mails.offer("a"))
    const [job] = yield* run(untilJobs("failed", 1))
    assert.include(job!.cause, "no route")
    assert.include(logs.at(-1), "failed permanently, until an operator retries it")
    assert.isAtLeast(starts[1]!.atMs - starts[0]!.atMs, 200)
    assert.isAtLeast(starts[2]!.atMs - starts[1]!.atMs, 400)
    yield* run(Effect.andThen(steer("retry", id), untilJobs("completed", 1)))
    assert.deepEqual(
      starts.map(({ attempts }) => attempts),
      [1, 2, 3, 1]
    )
  })
)

simulated("[WF26] a handler that slips has failed, and its worker goes on", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const slips: Record<string, () => unknown> = {
      "never async": () => Promise.reject(new Error("late")),
      "yield*": () => Effect.succeed(new Error("returned")),
      "interrupted itself": () => Effect.interrupt,
      thrown: () => assert.fail("thrown")
    }
    const Once = Queue.make(Mails.queue, Schema.String, { maxAttempts: 1 })
    yield* deploy(Once.consume((cure) => slips[cure]!() as Effect.Effect<void>))
    yield* run(Effect.forEach(Object.keys(slips), (cure) => Once.offer(cure, { id: cure })))
    for (const { cause, id } of yield* run(untilJobs("failed", 4))) assert.include(cause, id)
  })
)

simulated("[WF26] a stop in order uses no attempt, and a crash uses one", () =>
  Effect.gen(function* () {
    const { crash, deploy, run } = yield* makeCloud()
    const { note, until } = makeDiary()
    const hanging = Mails.consume((_, job) => Effect.andThen(note(`${job.attempts}`), Effect.never))
    yield* deploy(hanging)
    yield* run(Mails.offer("a"))
    yield* Effect.all([until(1), deploy(hanging), until(2), crash, deploy(hanging)])
    assert.deepEqual(yield* until(3), ["1", "1", "2"])
  })
)

onPostgres(simulated)("[WF26] a runner that stops returns its job with the attempt unused", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({
      options: { sharding: { shardsPerGroup: 3, entityTerminationTimeout: 10 } }
    })
    const { note, until } = makeDiary()
    yield* deploy(Mails.consume(() => Effect.andThen(note("hangs"), Effect.never)))
    yield* Effect.andThen(run(Mails.offer("a")), until(1))
    yield* deploy(Mails.consume((_, { attempts }) => note(`${attempts}`)))
    assert.deepEqual(yield* until(2), ["hangs", "1"])
  })
)

simulated("[WF26] a node that stops lets its running jobs end, and takes no other", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { lines, note, until } = makeDiary()
    const handler = (text: string) => Effect.all([note(text), Effect.sleep(2000), note("sent")])
    yield* deploy(Mails.consume(handler, { concurrency: 2 }))
    yield* run(Effect.all([Mails.offer("now"), Mails.offer("later", { delay: 500 })]))
    yield* Effect.all([until(1), deploy(Layer.empty), run(untilJobs("completed", 1))])
    assert.deepEqual(lines, ["now", "sent"])
  })
)

onPostgres(simulated)("[WF26] a job is given up when its schedule ends", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { lines, note } = makeDiary()
    const Brief = Queue.make(Mails.queue, Schema.String, { retrySchedule: Schedule.recurs(2) })
    yield* deploy(Brief.consume((text) => Effect.andThen(note(text), Effect.fail("no route"))))
    yield* run(Effect.andThen(Brief.offer("a"), untilJobs("failed", 1)))
    assert.lengthOf(lines, 3)
  })
)

const consumer = () => Mails.consume(() => Effect.void)
const build = (layer: object) => failureOf(Layer.build(layer as Layer.Layer<never>))

simulated("[WF25] a second consumer of a queue, and a missing layer, are refused", () =>
  Effect.gen(function* () {
    const { deploy } = yield* makeCloud()
    assert.include(yield* failureOf(deploy(Layer.merge(consumer(), consumer()))), "two consumers")
    assert.include(yield* build(consumer()), "provide ClusterDistri.layer()")
    assert.include(yield* build(ClusterDistri.layer()), "it needs a node")
  })
)

onPostgres(long(simulated))(
  "[WF7] jobs that have filled the store may still offer others, and so end",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options: { bytesMax: 20_000 } })
      yield* deploy(Layer.empty)
      const isAccepted = Effect.map(Effect.exit(Mails.offer("x".repeat(5000))), Exit.isSuccess)
      yield* run(Effect.repeat(isAccepted, { while: (is) => is }))
      const { note, until } = makeDiary()
      const offerShort = transact(() => Effect.asVoid(Mails.offer("short")))
      yield* deploy(Mails.consume((text) => (text === "short" ? note(text) : offerShort)))
      yield* until(3)
    })
)
