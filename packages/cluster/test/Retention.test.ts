import { Client, Database, ListRuns, SteerJobs } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Clock, Cron, Effect, Exit, Fiber, Latch, Layer, Schema } from "effect"
import { ClusterCron, ClusterSchema, Entity, MessageRetention } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, DurableQueue } from "effect/workflow"
import { shiftedClock } from "../../harness/shiftedClock.ts"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { eventually } from "./cloud.ts"
import {
  failureOf,
  Flow,
  makeCloud,
  nap,
  step,
  storedCounts,
  summary,
  untilState,
  workflow,
  write,
  written
} from "./runners.ts"

const options = { keepFinished: "2 seconds" } as const
const untilEmpty = eventually(storedCounts, (counts) => counts.every((count) => count === 0))
const Child = workflow("Child")
const Signal = DurableDeferred.make("signal")
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)
const Labels = DurableQueue.make({
  name: "labels",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})

/** Uses every kind of step, and then sleeps for longer than anything is kept. */
const everything = Layer.mergeAll(
  Flow.toLayer(
    Effect.fnUntraced(function* ({ id }) {
      yield* step("pay")
      yield* Child.execute({ id })
      yield* Child.execute({ id: "detached" }, { discard: true, detached: true })
      yield* Effect.orDie((yield* Till.client)("one").Ring({ id }))
      yield* DurableQueue.process(Labels, { id })
      yield* nap(8000)
      yield* DurableDeferred.raceAll({
        name: "first",
        success: Schema.Void,
        error: Schema.Never,
        effects: [nap(3_600_000, "never"), step("ship")]
      })
    })
  ),
  Child.toLayer(({ id }) => step("child", `child ${id}`)),
  Till.toLayer({ Ring: () => write("ring") }),
  DurableQueue.worker(Labels, () => write("label"))
)
const eachOnce = ["child a", "child detached", "label", "pay", "ring", "ship"]

long(simulated)(
  "[WF10] an ended run goes whole, and nothing that a sleeping run may need goes before",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options })
      yield* deploy(everything)
      yield* run(Flow.execute({ id: "a" }))
      assert.deepEqual(yield* run(written), eachOnce)
      yield* run(untilEmpty)
    })
)

for (const [wrong, whileRunningMs, laterMs] of [
  ["ahead", 0, 86_400_000],
  ["behind", -86_400_000, 0]
] as const)
  long(simulated)(`[WF94] a clock that is a day ${wrong} deletes no finished work early`, () =>
    Effect.gen(function* () {
      const { clock, shift } = shiftedClock(yield* Clock.Clock)
      const startMs = 2e12
      shift(startMs)
      const { deploy, run } = yield* makeCloud({ options: { keepFinished: "1 hour" } }).pipe(
        Effect.provideService(Clock.Clock, clock)
      )
      const entity = Entity.make("Workflow/Flow", []) as never
      const program = Layer.mergeAll(
        Flow.toLayer(({ id }) => DurableQueue.process(Labels, { id })),
        DurableQueue.worker(Labels, () => Effect.void),
        PersistedQueue.layerCleanup({ timeToLive: "1 hour", interval: 500 }),
        MessageRetention.make({ entity, retention: "1 hour", interval: 500 })
      )
      yield* deploy(program)
      shift(startMs + whileRunningMs)
      yield* run(Flow.execute({ id: "a" }))
      shift(startMs + laterMs)
      yield* Effect.andThen(deploy(program), Effect.sleep("12 seconds"))
      const { queues, workflows } = yield* run(summary)
      assert.deepEqual([workflows[0]?.runs.completed, queues[0]?.jobs.completed], [1, 1])
    })
  )

simulated("[WF10] MessageRetention and layerCleanup spare what a sleeping run needs", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const timing = { retention: 1000, interval: 500 }
    const cleaners = [
      Entity.make("Workflow/Flow", []),
      Entity.make("Workflow/Child", []),
      Till
    ].map((entity) => MessageRetention.make({ entity: entity as never, ...timing }))
    yield* deploy(
      Layer.mergeAll(
        everything,
        PersistedQueue.layerCleanup({ timeToLive: 1000, interval: 500 }),
        ...cleaners
      )
    )
    yield* run(Flow.execute({ id: "a" }))
    assert.deepEqual(yield* run(written), eachOnce)
    yield* run(untilEmpty)
  })
)

simulated(
  "[WF10] a run with more steps than a batch goes too, and its key then starts a new one",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options })
      const steps = Array.makeBy(120, (n) => Activity.make({ name: `${n}`, execute: Effect.void }))
      let signals = 0
      const body = Effect.all([
        Effect.all(steps, { concurrency: 120 }),
        DurableDeferred.await(Signal)
      ])
      yield* deploy(Flow.toLayer(() => Effect.map(body, () => void signals++)))
      const token = yield* DurableDeferred.tokenFromPayload(Signal, {
        workflow: Flow,
        payload: { id: "a" }
      })
      const signal = run(DurableDeferred.succeed(Signal, { token, value: undefined }))
      yield* Effect.all([run(Flow.execute({ id: "a" })), Effect.delay(signal, 1000)], {
        concurrency: 2
      })
      yield* run(untilEmpty)
      // The second run must not get the signal of the first, which its entity may still remember.
      yield* run(
        Effect.andThen(Flow.execute({ id: "a" }, { discard: true }), untilState("a", "suspended"))
      )
      assert.equal(signals, 1)
    })
)

long(simulated)(
  "[WF10] a caller on another node gets the result of a long run, and does not start it again",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ nodes: 3, options: { keepFinished: 1000 } })
      yield* deploy(Flow.toLayer(({ id }) => Effect.andThen(nap(11_000), step("pay", id))))
      const ids = Array.makeBy(6, String)
      yield* run(Effect.forEach(ids, (id) => Flow.execute({ id }), { concurrency: 6 }))
      assert.deepEqual(yield* run(written), ids)
    })
)

long(simulated)(
  "[WF7] [WF11] without keepFinished the store warns and fills, and the option frees it",
  () =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud({ options: { bytesMax: 30_000 } })
      const program = Flow.toLayer(({ id }) =>
        Effect.all([step("a", id), step("b", id), step("c", id)])
      )
      yield* deploy(program)
      let count = 0
      // A run that was accepted ends, although its steps exceed the limit.
      const next = run(Effect.suspend(() => Flow.execute({ id: String(count++) })))
      assert.match(yield* failureOf(Effect.forever(next)), /ClusterStorageFull.*keepFinished/)
      assert.match(logs[0]!, /take 1\d{4} of 30000 bytes.*set keepFinished/)
      assert.lengthOf(logs, 3)
      yield* Effect.sleep("20 seconds")
      assert.equal((yield* run(Client.use(({ call }) => call(ListRuns, {})))).total, count - 1)
      yield* deploy(program, options)
      yield* run(untilEmpty)
      assert.isTrue(Exit.isSuccess(yield* Effect.exit(next)))
    })
)

long(simulated)("[WF11] old cron runs go without keepFinished", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(
      ClusterCron.make({
        name: "Tick",
        cron: Cron.parseUnsafe("*/2 * * * * *", "UTC"),
        execute: write("tick")
      })
    )
    yield* Effect.sleep("125 seconds")
    assert.isAbove((yield* run(written)).length, 60)
    const [requests, replies] = yield* run(storedCounts)
    assert.isBelow(requests!, 38)
    assert.isBelow(replies!, 76)
    assert.isDefined((yield* run(summary)).crons[0]!.lastAt)
  })
)

simulated("[WF7] a full database takes the result and the writes of a running activity", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 20_000 })
    const isFull = Latch.makeUnsafe()
    let attempts = 0
    const execute = Effect.all([Effect.sync(() => attempts++), isFull.await, write("paid")], {
      discard: true
    })
    yield* deploy(
      Flow.toLayer(() =>
        Activity.make({ name: "pay", execute }).annotate(ClusterSchema.WithTransaction, true)
      )
    )
    const running = yield* Effect.forkChild(run(Flow.execute({ id: "a" })))
    yield* eventually(Effect.void, () => attempts > 0)
    const add = (text: string) =>
      run(
        Database.use(({ documents }) =>
          documents.execute({ _tag: "AddDocument", collection: "notes", document: { text } })
        )
      )
    yield* add("x".repeat(30_000))
    assert.equal((yield* Effect.flip(add("more")))._tag, "DatabaseFull")
    yield* Effect.andThen(isFull.open, Effect.timeout(Fiber.join(running), "1 second"))
    assert.deepEqual([attempts, (yield* run(written))[0]], [1, "paid"])
  })
)

long(simulated)(
  "[WF10] [WF18] more jobs than one filter can name are woken, retried and deleted",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options })
      yield* deploy(Layer.empty)
      const queue = yield* run(PersistedQueue.make({ name: "many", schema: Schema.Int }))
      yield* Effect.forEach(Array.range(1, 600), (n) => queue.offer(n), { concurrency: 600 })
      const { documents } = yield* run(Effect.service(Database))
      const collection = "distri--cluster-jobs"
      const setAll = (set: object, inMs: number) =>
        documents.execute({
          _tag: "UpdateDocuments",
          collection,
          filter: {},
          set: { ...set },
          currentDate: { at: inMs }
        })
      yield* setAll({ waits: 9 }, 300_000)
      yield* Effect.timeout(
        queue.take(() => Effect.void),
        1000
      )
      yield* setAll({ state: "failed" }, 0)
      assert.equal(
        yield* run(Client.use(({ call }) => call(SteerJobs, { queue: "many", action: "retry" }))),
        600
      )
      yield* setAll({ state: "completed" }, 0)
      yield* Effect.timeout(run(untilEmpty), 5000)
    })
)
