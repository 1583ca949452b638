import { assert, it } from "@effect/vitest"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Logger from "effect/Logger"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { address } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { Batch, Client, type Service, ThreadStats } from "../../src/index.ts"
import { CallEach, defect, inCloud, poison, RunBatch, Work, WorkKeyed, WorkOnce } from "./cloud.ts"

const tasks = (count: number, ms: number) => Array.from({ length: count }, () => ms)
const msOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([duration]) => Duration.toMillis(duration))

/** Each task's result, or the tag of its error. */
const outcomes = (
  service: Service.Any,
  payloads: ReadonlyArray<number>,
  options?: Batch.BatchOptions
) =>
  Effect.map(Stream.runCollect(Batch.stream(service, payloads, options)), (ended) =>
    ended
      .toSorted((a, b) => a.index - b.index)
      .map(({ result }) => Result.getOrElse(result, (error) => Object(error)._tag))
  )

long(simulated)(
  "[TH8] a batch fills the threads of unequal nodes, and keeps the order of its payloads",
  inCloud([1, 2, 5], function* ({ runs }) {
    const payloads = Array.from({ length: 64 }, (_, index) => (index < 2 ? 3000 : 200 + 3 * index))
    const [duration, results] = yield* Effect.timed(Batch.all(Work, payloads))
    assert.deepEqual(results, payloads)
    assert.lengthOf(runs, 64)
    assert.isBelow(Duration.toMillis(duration), (1.15 * payloads.reduce((a, b) => a + b)) / 8)
    assert.deepEqual(yield* Batch.all(Work, []), [])
  })
)

simulated(
  "[TH8] [TH10] a node joins, works and stops during a batch, and no task runs twice",
  inCloud([1], function* ({ runs, runsAt, start }) {
    const batch = yield* Effect.forkChild(Batch.all(WorkOnce, tasks(30, 300)))
    const joined = yield* Effect.delay(start(2, 4), 500)
    yield* Effect.delay(joined.stop, 1000)
    yield* Fiber.join(batch)
    assert.lengthOf(runs, 30)
    assert.isAtLeast(runsAt(2), 12)
  })
)

simulated(
  "[TH8] a task does not wait behind another caller's while a thread becomes free",
  inCloud([1, 1], function* () {
    yield* Effect.forkChild((yield* Client).call(Work, 20_000, { node: address(1) }))
    assert.isBelow(yield* Effect.delay(msOf(Batch.all(Work, tasks(4, 200))), 100), 1000)
  })
)

simulated(
  "[TH8] a slow consumer holds back the payloads, and its end interrupts the tasks",
  inCloud([2], function* ({ runs }) {
    let read = 0
    const endless = function* () {
      for (;;) yield ++read === 2 ? 20_000 : 10
    }
    yield* Effect.timeoutOption(
      Stream.runForEach(Batch.stream(Work, endless()), () => Effect.never),
      2000
    )
    assert.isBelow(read, 30)
    yield* Effect.sleep(50)
    assert.isEmpty(runs.filter(({ isRunning }) => isRunning))
    assert.isAbove(yield* msOf(Batch.all(Work, tasks(4, 100), { concurrency: 1 })), 400)
  })
)

simulated(
  "[TH9] batches wait out a full queue, and only running counts towards a timeout",
  inCloud(
    [1],
    function* () {
      const batch = outcomes(WorkOnce, [200, 200, 400], { timeout: 300 })
      for (const results of yield* Effect.replicateEffect(batch, 5, { concurrency: 5 }))
        assert.deepEqual(results, [200, 200, "DeadlineExceeded"])
    },
    { limits: { queueMax: 2 } }
  )
)

simulated(
  "[TH9] a batch warns of a timeout that it shortens",
  inCloud([1], function* () {
    const lines: Array<unknown> = []
    const logger = Logger.layer([Logger.make(({ message }) => lines.push(message))])
    for (const timeout of ["10 minutes", "60 minutes", "60 minutes"] as const)
      assert.deepEqual(yield* Effect.provide(outcomes(Work, [1], { timeout }), logger), [1])
    assert.lengthOf(lines, 1)
    assert.match(String(lines), /Work has a timeout of 3600 s.*10 minutes/)
  })
)

simulated(
  "[TH10] the task of a lost node is retried as its repeat allows, with its key",
  inCloud([1, 1], function* ({ cut, runs }) {
    const withLoss = (service: Service.Any) =>
      Effect.zipWith(outcomes(service, [500, 500]), Effect.delay(cut(2), 300), (all) => all, {
        concurrent: true
      })
    assert.deepEqual(yield* withLoss(WorkKeyed), [500, 500])
    assert.deepEqual([runs.length, new Set(runs.map(({ key }) => key)).size], [3, 2])
    assert.deepEqual(yield* withLoss(Work), [500, 500])
    assert.sameMembers(yield* withLoss(WorkOnce), [500, "UnknownOutcome"])
  })
)

simulated(
  "[TH10] a handler's batch has the same keys on a retry, although a task was refused",
  inCloud(
    [1],
    function* ({ runs }) {
      const { call } = yield* Client
      const run = call(RunBatch, [50, 50], { idempotencyKey: "k" })
      yield* run
      yield* Effect.all([call(WorkKeyed, 300), call(WorkKeyed, 300), run], { concurrency: 3 })
      const keys = runs.filter(({ ms }) => ms === 50).map(({ key }) => key)
      assert.deepEqual([keys.length, new Set(keys).size], [4, 2])
    },
    { limits: { queueMax: 1 } }
  )
)

simulated(
  "[TH11] a poison input fails its own task, after at most two nodes",
  inCloud([1, 1, 1], function* ({ runs }) {
    assert.deepEqual(yield* outcomes(Work, [poison, defect, -1, 50]), [
      "UnknownOutcome",
      "ServiceFailed",
      "Negative",
      50
    ])
    assert.sameMembers(
      runs.map(({ ms }) => ms),
      [poison, poison, defect, 50]
    )
    assert.equal((yield* Effect.flip(Batch.all(Work, [50, -1])))._tag, "Negative")
  })
)

simulated(
  "[TH2] without threads, a batch makes ordinary calls, and fails as they do",
  inCloud([0], function* () {
    assert.lengthOf(yield* Batch.all(CallEach, Stream.make([], [], [])), 3)
    // The failure of the last task must not look like the end of the batch.
    for (const count of [1, 1000])
      assert.equal((yield* Effect.flip(outcomes(Work, tasks(count, 1))))._tag, "ServiceNotFound")
    assert.equal(
      (yield* Effect.flip((yield* Client).call(ThreadStats, undefined)))._tag,
      "ServiceNotFound"
    )
    assert.equal(yield* Effect.flip(Batch.all(CallEach, Stream.fail("unreadable"))), "unreadable")
  })
)

simulated(
  "[TH12] a handler's calls take its node's threads, and then those of the others",
  inCloud([2, 1, 3, 0], function* ({ runs, runsAt }) {
    const { call } = yield* Client
    for (const [port, count, expected] of [
      [1, 2, [2, 0, 0]],
      [1, 12, [4, 2, 6]],
      [4, 6, [2, 1, 3]]
    ] as const) {
      runs.length = 0
      yield* Effect.delay(call(CallEach, tasks(count, 200), { node: address(port) }), 1000)
      assert.deepEqual([1, 2, 3].map(runsAt), [...expected])
    }
  })
)

it("a batch rejects what it cannot run", () => {
  assert.throws(
    () => Batch.all(Work, (async function* () {})() as never),
    /Stream\.fromAsyncIterable/
  )
  assert.throws(
    () => Batch.all(Work, [], { idempotencyKey: "k" } as never),
    /has no option "idempotencyKey"/
  )
})

long(it.live)(
  "[TH8] a batch of 100,000 tasks runs in bounded memory",
  inCloud([2], function* () {
    setFlagsFromString("--expose-gc")
    let [read, ended, aheadMax] = [0, 0, 0]
    const heapBytes: Array<number> = []
    const payloads = function* () {
      for (; read < 100_000; read++) yield 0
    }
    yield* Stream.runForEach(Batch.stream(Work, payloads()), ({ result }) =>
      Effect.map(Effect.fromResult(result), () => {
        aheadMax = Math.max(aheadMax, read - ++ended)
        if (ended !== 10_000 && ended !== 99_000) return
        runInNewContext("gc()")
        heapBytes.push(process.memoryUsage().heapUsed)
      })
    )
    assert.equal(ended, 100_000)
    assert.isBelow(aheadMax, 64)
    assert.isBelow(heapBytes[1]! - heapBytes[0]!, 4_000_000)
  })
)
