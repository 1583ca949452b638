/** Schedules through deploys, changes of the clocks, and payloads that cannot run. */
// @module-tag long
import { Client, Database, ListSchedules, SteerSchedule } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Array, Clock, DateTime, Effect, Latch, Layer, Option, Schedule, Schema } from "effect"
import { vi } from "vitest"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import { step } from "../src/jobs/pure/Occurrence.ts"
import { dueAt, timesOf, timingOf } from "../src/jobs/timing.ts"
import { type Schedule as Stored, Schedules } from "../src/storage/collections.ts"
import { dateOf, hashOf } from "../src/storage/envelopes.ts"
import { makeCloud } from "./runners.ts"
import { start, until } from "./withMutations.ts"

const everySecond = { every: "1 second" } as const
const Ticks = Queue.make("ticks", Schema.String)

const startWith = Effect.fnUntraced(function* (queue: Queue.Queue<"ticks", Schema.String> = Ticks) {
  const runs: Array<string> = []
  const worker = queue.consume((value) => Effect.sync(() => void runs.push(value)))
  const node = yield* start(() => Effect.void, Layer.fresh(worker))
  const { documents } = yield* node.onNode(Database.use(Effect.succeed))
  const listed = Client.use(({ call }) => call(ListSchedules, { queue: "ticks" })).pipe(
    Effect.map(({ schedules }) => schedules),
    node.asOperator
  )
  return { ...node, runs, listed, documents }
})

it.each([
  ["15,45 2 * * *", "Europe/Berlin", "03-28T12:00", "03-29T01:15 03-29T01:45 03-30T00:15"],
  ["30 2 * * *", "Europe/Berlin", "03-29T01:10", "03-29T01:30 03-30T00:30"],
  ["30 2,3 * * *", "Europe/Berlin", "03-29T00:00", "03-29T01:30 03-30T00:30"],
  ["30 3 * * *", "Europe/Berlin", "03-29T01:00", "03-29T01:30 03-30T01:30"],
  ["10,20 2 * * *", "Australia/Lord_Howe", "10-03T12:00", "10-03T15:40 10-03T15:50 10-04T15:10"],
  ["15,40 2 * * *", "Australia/Lord_Howe", "10-03T12:00", "10-03T15:40 10-03T15:45 10-04T15:15"],
  ["50 2,3 * * *", "Pacific/Chatham", "09-26T12:00", "09-26T14:05 09-27T13:05"],
  ["46,55 2,3 * * *", "Pacific/Chatham", "09-26T12:00", "09-26T14:01 09-26T14:10 09-27T13:01"],
  ["30 2,3 * * *", "Antarctica/Troll", "03-28T12:00", "03-29T01:30 03-29T02:30 03-30T00:30"],
  ["0 6 * * *", "GMT+01:00", "03-28T12:00", "03-29T05:00"],
  ["30 2 * * *", "Europe/Berlin", "10-24T12:00", "10-25T00:30 10-26T01:30"],
  ["15 0-23 * * 0", "Europe/Berlin", "10-25T00:00", "10-25T00:15 10-25T01:15 10-25T02:15"]
])("[WF112] when the clocks change: %s in %s from %s", (cron, zone, from, expected) => {
  let ms = DateTime.makeUnsafe(`2026-${from}Z`).epochMilliseconds
  const next = () =>
    dateOf((ms = timesOf({ cron, zone }).after(ms)))
      .toISOString()
      .slice(5, 16)
  assert.equal(expected.split(" ").map(next).join(" "), expected)
})

it.each([
  ["0 9 * * *", "Etc/GMT-1", "UTC", "01-13T09:00"],
  ["0 9 * * *", "UTC", "Etc/GMT-1", "01-13T08:00"],
  ["0 9,10 * * *", "Etc/GMT-1", "UTC", "01-12T10:00"],
  ["0 * * * *", "Etc/GMT-1", "UTC", "01-12T08:00"]
])("[WF111] %s runs once if the rules of %s become those of %s", (cron, before, zone, expected) => {
  const old = { cron, zone: before }
  const dueMs = timesOf(old).after(DateTime.makeUnsafe("2027-01-12T06:30Z").epochMilliseconds)
  const due = { ...dueAt(old, dueMs), dueMs, nowMs: dueMs, isPreviousOpen: false }
  const { nextMs } = step(timesOf({ cron, zone }), { ...due, catchUp: "once", overlap: "skip" })
  assert.equal(dateOf(nextMs).toISOString().slice(5, 16), expected)
})

simulated("[WF111] a schedule stores the local time of its next occurrence, if it has one", () =>
  Effect.gen(function* () {
    const { documents, mutate, runs } = yield* startWith()
    const offsetMs = Effect.map(
      documents.read({ collection: Schedules.collection }),
      ({ found }) => {
        const { at, localMs } = found[0]!.document as Stored
        return localMs && localMs - at.getTime()
      }
    )
    yield* mutate(Ticks.schedule("a", "a", { cron: "* * 1-23 * * *", zone: "+05:00" }))
    assert.equal(yield* offsetMs, 5 * 3_600_000)
    yield* until(() => runs.length > 1)
    assert.equal(yield* offsetMs, 5 * 3_600_000)
    yield* mutate(Ticks.schedule("a", "a", everySecond))
    assert.isUndefined(yield* offsetMs)
  })
)

const firstTimeIn = (zone: string) =>
  Effect.map(timingOf({ cron: "0 6 * * *", zone }, ""), (timing) => timesOf(timing).after(0))

it.effect("[WF110] all spellings of a time zone share one formatter", () =>
  Effect.gen(function* () {
    const first = yield* firstTimeIn("Asia/Kolkata")
    const formatters = vi.spyOn(Intl, "DateTimeFormat")
    yield* Effect.addFinalizer(() => Effect.sync(() => formatters.mockRestore()))
    for (const zone of ["ASIA/Kolkata", "asia/kolkatA"])
      assert.equal(yield* firstTimeIn(zone), first)
    assert.isEmpty(formatters.mock.calls)
  })
)

simulated.each([
  ["replaces a failing job", Effect.void, ["wrong", "right"]],
  ["waits for a job that has committed a block", transact(() => Effect.void), ["wrong"]]
] as const)("[WF111] after an upsert, the next occurrence %s", ([, block, expected]) =>
  Effect.gen(function* () {
    const Calls = Queue.make("calls", Schema.String, { retrySchedule: Schedule.spaced("1 hour") })
    const called = new Set<string>()
    const worker = Calls.consume(function* (address) {
      called.add(address)
      yield* block as Effect.Effect<void>
      if (address === "wrong") return yield* Effect.fail("status 404")
    })
    const { mutate } = yield* start(() => Effect.void, worker)
    for (const address of ["wrong", "right"])
      yield* Effect.andThen(mutate(Calls.schedule("a", address, everySecond)), Effect.sleep(3000))
    assert.deepEqual([...called], [...expected])
  })
)

simulated("[WF112] a schedule that is created again does not overlap its running job", () =>
  Effect.gen(function* () {
    const [started, mayEnd] = [[] as Array<string>, Latch.makeUnsafe()]
    const work = (value: string) => Effect.suspend(() => (started.push(value), mayEnd.await))
    const { mutate } = yield* start(() => Effect.void, Ticks.consume(work, { concurrency: 4 }))
    yield* Effect.andThen(mutate(Ticks.schedule("a", "a1", everySecond)), Effect.sleep(2000))
    yield* mutate(Ticks.unschedule("a"))
    yield* mutate(Effect.forEach(["a", "b"], (id) => Ticks.schedule(id, `${id}2`, everySecond)))
    yield* Effect.sleep(3000)
    assert.deepEqual(started, ["a1", "b2"])
    yield* Effect.andThen(mayEnd.open, Effect.sleep(2000))
    assert.include(started, "a2")
  })
)

simulated("[WF112] a schedule that is created again waits for the late retry of its job", () =>
  Effect.gen(function* () {
    const Slow = Queue.make("ticks", Schema.String, { retrySchedule: Schedule.spaced("1 hour") })
    const started: Array<string> = []
    const work = (value: string) =>
      Effect.suspend(() => (started.push(value), Effect.delay(Effect.fail("down"), 3000)))
    const { mutate } = yield* start(() => Effect.void, Slow.consume(work, { concurrency: 4 }))
    yield* Effect.andThen(mutate(Slow.schedule("a", "a", everySecond)), Effect.sleep(2000))
    yield* Effect.andThen(mutate(Slow.unschedule("a")), Effect.sleep(4000))
    yield* mutate(Effect.forEach(["a", "b"], (id) => Slow.schedule(id, id, everySecond)))
    yield* Effect.sleep(3000)
    assert.deepEqual(started, ["a", "b"])
  })
)

simulated("[WF111] a payload that fits no job is refused, or pauses only its own schedule", () =>
  Effect.gen(function* () {
    const { documents, listed, log, mutate, runs } = yield* startWith()
    const large = "x".repeat(500 * 1024 - 20)
    yield* Effect.flip(mutate(Ticks.schedule("a", large, everySecond)))
    assert.match(log(), /an element of the queue ticks/)
    yield* mutate(Effect.forEach(["a", "b"], (id) => Ticks.schedule(id, id, everySecond)))
    const place = { collection: Schedules.collection, id: hashOf("ticks", "a") }
    yield* documents.execute({ _tag: "UpdateDocument", ...place, set: { element: `["${large}"]` } })
    yield* Effect.sleep("5 seconds")
    assert.isAtLeast(runs.filter((value) => value === "b").length, 4)
    assert.match((yield* listed)[0]!.pausedBecause!, /an element of the queue ticks/)
  })
)

simulated("[WF111] an upsert corrects the job that this release cannot decode", () =>
  Effect.gen(function* () {
    const { listed, log, mutate, runs } = yield* startWith()
    yield* mutate(Queue.make("ticks", Schema.Int).schedule("a", 1, everySecond))
    yield* until(() => /"a" .* keeps skipping occurrences/.test(log()))
    assert.isEmpty(runs)
    yield* mutate(Ticks.schedule("b", "b", { every: "300 days" }))
    assert.deepEqual(
      (yield* listed).map(({ isUnreadable }) => isUnreadable),
      [true, undefined]
    )
    yield* mutate(Ticks.schedule("a", "one", everySecond))
    yield* Effect.sleep(2500)
    assert.isAtLeast(runs.length, 3)
  })
)

simulated(
  "[WF111] an occurrence replaces a job that has turned out undecodable since the upsert",
  () =>
    Effect.gen(function* () {
      const { mutate, runs } = yield* startWith()
      yield* mutate(
        Effect.andThen(Ticks.pause(), Queue.make("ticks", Schema.Int).schedule("a", 1, everySecond))
      )
      yield* Effect.sleep(1500)
      yield* mutate(Effect.andThen(Ticks.schedule("a", "one", everySecond), Ticks.resume()))
      yield* Effect.sleep(3500)
      assert.isAtLeast(runs.length, 3)
    })
)

simulated("[WF111] upserts that win every race hold up no schedule", () =>
  Effect.gen(function* () {
    const { documents, mutate, runs } = yield* startWith()
    yield* mutate(Effect.forEach(["a", "b"], (id) => Ticks.schedule(id, id, everySecond)))
    const { read } = documents
    let upserts = 0
    const upsert = Effect.suspend(() => mutate(Ticks.schedule("a", `a${++upserts}`, everySecond)))
    const overtaken: typeof read = (query, options) =>
      query.collection === Schedules.collection && query.filter?.["at"]
        ? Effect.tap(read(query, options), () => Effect.orDie(upsert))
        : read(query, options)
    Object.assign(documents, { read: overtaken })
    yield* Effect.sleep("5 seconds")
    for (const id of "ab") assert.isAtLeast(runs.filter((value) => value[0] === id).length, 4)
  })
)

simulated.each([1, 10])(
  "[WF111] a job that crashes nodes pauses its schedule, with %i attempts",
  (maxAttempts) =>
    Effect.gen(function* () {
      const { crash, deploy, run } = yield* makeCloud()
      const Poisoned = Queue.make("ticks", Schema.String, { maxAttempts })
      const SetUps = Queue.make("set-ups", Schema.Null)
      const started = Latch.makeUnsafe()
      const workers = Layer.merge(
        Poisoned.consume(() => Effect.andThen(started.open, Effect.never)),
        SetUps.consume(() =>
          transact(() => Effect.asVoid(Effect.orDie(Poisoned.schedule("a", "a", everySecond))))
        )
      )
      yield* Effect.andThen(deploy(workers), run(SetUps.offer(null)))
      let crashes = 0
      for (
        ;
        crashes < 6 && Option.isSome(yield* Effect.timeoutOption(started.await, "20 seconds"));
        crashes++
      )
        yield* Effect.all([started.close, crash, deploy(workers)])
      assert.equal(crashes, 4)
      const { call } = yield* run(Client)
      const listed = Effect.map(
        call(ListSchedules, { queue: "ticks" }),
        ({ schedules }) => schedules[0]!
      )
      assert.match((yield* listed).pausedBecause!, /its job "a@.*" has crashed nodes/)
      yield* call(SteerSchedule, { queue: "ticks", id: "a", action: "resume" })
      assert.notProperty(yield* listed, "pausedBecause")
    })
)

simulated("[WF112] a burst does not hold up a frequent schedule", () =>
  Effect.gen(function* () {
    const { documents, mutate, runs } = yield* startWith()
    const others = Queue.make("others", Schema.Int)
    const { read } = documents
    // Each pass takes 0.3 s, and so the burst takes longer than this test.
    const slow: typeof read = (query, options) =>
      query.collection === Schedules.collection && query.filter?.["at"]
        ? Effect.delay(read(query, { ...options, limit: 8 }), 300)
        : read(query, options)
    Object.assign(documents, { read: slow })
    const cron = `${dateOf((yield* Clock.currentTimeMillis) + 2000).getUTCSeconds()} * * * * *`
    yield* mutate(
      Effect.forEach(Array.range(1, 200), (n) => others.schedule(`${n}`, n, { cron, zone: "UTC" }))
    )
    yield* Effect.andThen(mutate(Ticks.schedule("a", "a", everySecond)), Effect.sleep("8 seconds"))
    assert.isAtLeast(runs.length, 7)
  })
)

simulated("[WF101] schedules follow a group function that is new, or has changed", () =>
  Effect.gen(function* () {
    const ByLetter = Queue.make("ticks", Schema.String, { group: (value) => value[0]! })
    const ByDigit = Queue.make("ticks", Schema.String, { group: (value) => value[1]! })
    const { mutate, onNode } = yield* start(() => Effect.void)
    const rarely = { every: "300 days" } as const
    const groupOf = (id: string) =>
      mutate(Effect.map(Ticks.getSchedule(id), (info) => Option.getOrThrow(info).group))
    yield* mutate(
      Effect.all([Ticks.schedule("x", "a1", rarely), ByLetter.schedule("y", "b2", rarely)])
    )
    yield* onNode(Layer.build(ByDigit.consume(() => Effect.void)))
    yield* Effect.sleep("2 seconds")
    yield* Effect.andThen(mutate(Ticks.schedule("z", "c3", rarely)), Effect.sleep("2 seconds"))
    assert.deepEqual(yield* Effect.forEach(["x", "y", "z"], groupOf), ["1", "2", "3"])
  })
)
