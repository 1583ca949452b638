import { Client, Database, db, ListSchedules, SteerSchedule } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, Effect, Layer, Option, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Queue, UnrecoverableError } from "../src/index.ts"
import { Schedules } from "../src/storage/collections.ts"
import { failureOf, summary } from "./runners.ts"
import { Customers, start, until } from "./withMutations.ts"

class Ticks extends Queue.make("ticks", Schema.String, { group: (value) => value[0]! }) {}

const everySecond = { every: "1 second" } as const

const startTicks = Effect.fnUntraced(function* (
  work: Effect.Effect<unknown, unknown> = Effect.void
) {
  const runs: Array<{ value: string; plannedMs: number; lateMs: number }> = []
  const worker = Ticks.consume(
    function* (value, { occurrence }) {
      const plannedMs = occurrence!.at.getTime()
      runs.push({ value, plannedMs, lateMs: (yield* Clock.currentTimeMillis) - plannedMs })
      yield* work
    },
    { concurrency: 8 }
  )
  const node = yield* start(() => Effect.void, Layer.fresh(worker))
  const ids = node.mutate(Effect.map(Ticks.listSchedules(), (all) => all.map(({ id }) => id)))
  const gaps = () => runs.slice(1).map(({ plannedMs }, at) => plannedMs - runs[at]!.plannedMs)
  return { ...node, runs, ids, gaps }
})

simulated("[WF110] [WF111] a schedule commits with its mutation, and outlives failed jobs", () =>
  Effect.gen(function* () {
    const { gaps, mutate, runs } = yield* startTicks(Effect.fail(new UnrecoverableError("no")))
    yield* Effect.flip(
      mutate(Effect.andThen(Ticks.schedule("x", "x", everySecond), Effect.fail("no")))
    )
    assert.isTrue(yield* mutate(Ticks.schedule("a", "a1", everySecond)))
    assert.isFalse(yield* mutate(Ticks.schedule("a", "a1", { every: 1000 })))
    yield* until(() => runs.length === 2)
    assert.isTrue(yield* mutate(Ticks.schedule("a", "a2", everySecond)))
    yield* until(() => runs.length === 4)
    assert.isTrue(yield* mutate(Ticks.unschedule("a")))
    assert.isFalse(yield* mutate(Ticks.unschedule("a")))
    yield* Effect.sleep("3 seconds")
    assert.deepEqual(
      runs.map(({ value }) => value),
      ["a1", "a1", "a2", "a2"]
    )
    assert.deepEqual(gaps(), [1000, 1000, 1000])
    assert.isTrue(runs.every(({ lateMs }) => lateMs >= 0 && lateMs < 500))
  })
)

simulated.each([
  ["skip", [3000, 3000]],
  ["allow", [1000, 1000]]
] as const)("[WF112] a slow job, with the overlap %j", ([overlap, expected]) =>
  Effect.gen(function* () {
    const { gaps, mutate, runs } = yield* startTicks(Effect.sleep(2200))
    yield* mutate(Ticks.schedule("a", "a", { cron: "* * * * * *", zone: "Asia/Tokyo", overlap }))
    yield* until(() => runs.length === 3)
    assert.deepEqual(gaps(), [...expected])
  })
)

simulated(
  "[WF110] a paused schedule adds no job, also after an upsert, and does not catch up",
  () =>
    Effect.gen(function* () {
      const { mutate, runs } = yield* startTicks()
      const options = { ...everySecond, overlap: "allow", catchUp: "all" } as const
      yield* mutate(Effect.andThen(Ticks.schedule("a", "a1", options), Ticks.pauseSchedule("a")))
      yield* mutate(Ticks.schedule("a", "a2", options))
      yield* Effect.sleep("5 seconds")
      const shown = Effect.map(Ticks.getSchedule("a"), (info) =>
        JSON.stringify(Option.getOrThrow(info))
      )
      assert.equal(
        yield* mutate(shown),
        `{"id":"a","everyMs":1000,"group":"a","isPaused":true,"skipped":0,"value":"a2"}`
      )
      const resumedMs = yield* Clock.currentTimeMillis
      assert.isTrue(yield* mutate(Ticks.resumeSchedule("a")))
      yield* until(() => runs.length > 0)
      assert.isAbove(runs[0]!.plannedMs, resumedMs)
    })
)

simulated(
  "[WF112] the jobs of a paused group do not pile up, and are deleted with their schedule",
  () =>
    Effect.gen(function* () {
      const { asOperator, mutate, runs } = yield* startTicks()
      yield* mutate(
        Effect.andThen(
          Ticks.pauseGroup("a"),
          Effect.all([Ticks.schedule("a", "a", everySecond), Ticks.schedule("b", "a", everySecond)])
        )
      )
      yield* Effect.sleep("4 seconds")
      assert.equal(
        (yield* asOperator(summary)).queues.find(({ name }) => name === "ticks")!.jobs.pending,
        2
      )
      yield* mutate(
        Effect.all([Ticks.unschedule("a"), Ticks.unschedule("b"), Ticks.resumeGroup("a")])
      )
      yield* Effect.sleep("2 seconds")
      assert.isEmpty(runs)
    })
)

simulated(
  "[WF110] [WF112] schedules are listed by group and page, spread out, and cost nothing until due",
  () =>
    Effect.gen(function* () {
      const { mutate, onNode } = yield* startTicks()
      const ids = ["a1", "a2", "a3", "b1", "b2"]
      yield* mutate(Effect.forEach(ids, (id) => Ticks.schedule(id, id, { every: "300 days" })))
      const list = (
        query: Queue.ScheduleQuery,
        field: (info: Queue.ScheduleInfo<string>) => unknown = ({ id }) => id
      ) => mutate(Effect.map(Ticks.listSchedules(query), (all) => all.map(field)))
      assert.deepEqual(yield* list({ group: "b" }), ["b1", "b2"])
      assert.deepEqual(yield* list({ after: "a2", limit: 2 }), ["a3", "b1"])
      assert.equal(
        new Set((yield* list({}, ({ nextAt }) => Number(nextAt))) as Array<number>).size,
        5
      )
      assert.throws(
        () => Ticks.listSchedules({ group: undefined as never }),
        /is of the type undefined/
      )
      const { documents } = yield* onNode(Effect.delay(Database.use(Effect.succeed), "15 seconds"))
      const { read } = documents
      const reads: Array<string> = []
      const counted: typeof read = (query, options) => (
        reads.push(query.collection),
        read(query, options)
      )
      Object.assign(documents, { read: counted })
      yield* Effect.sleep("30 seconds")
      assert.notInclude(reads, Schedules.collection)
    })
)

simulated(
  "[WF110] an invalid timing is a typed error, and a mistake in the options names its fix",
  () =>
    Effect.gen(function* () {
      const { ids, mutate, onNode } = yield* startTicks()
      const cases = [
        [
          { cron: "0 25 * * *", zone: "UTC" },
          /^cron: .* invalid: the hour cannot be "25"; write \*, 0 to 23/
        ],
        [{ cron: "0 0 9 * * SAT-SUN", zone: "UTC" }, /the weekday cannot be "SAT-SUN"/],
        [{ cron: "0 9, 17 * * *", zone: "UTC" }, /spaces only between them/],
        [{ cron: "@daily", zone: "BST" }, /^zone: the abbreviation "BST"/],
        [{ cron: "*/0 * * * *", zone: "UTC" }, /^cron: /],
        [{ cron: "", zone: "UTC" }, /^cron: /],
        [{ cron: "0 0 30 2 *", zone: "Europe/Berlin" }, /^cron: .*no year has that day/],
        [{ cron: "0 6 * * *", zone: "Europe/Berln" }, /^zone: "Europe\/Berln" is not a time zone/],
        [{ cron: "0 6 * * *" }, /^zone: /],
        [{ cron: "@daily", zone: "x".repeat(100_000) }, /^zone: .* at most 64 characters/],
        [{ every: "5 minuts" }, /^every: /],
        [{ every: 60 }, /^every: the interval must be from "1 second"/]
      ] as const
      for (const [options, expected] of cases) {
        const error = Effect.flip(Ticks.schedule("a", "a", options as never))
        assert.match(
          (yield* mutate(
            Effect.map(error, ({ field, message }) => `${field}: ${message}`)
          )) as string,
          expected
        )
      }
      assert.deepEqual(yield* ids, [])
      assert.throws(() => Ticks.schedule("a", "a", {} as never), /needs either/)
      assert.throws(
        () => Ticks.schedule("a", "a", { ...everySecond, catchUp: "all" }),
        /needs overlap/
      )
      assert.throws(
        () => Ticks.schedule("a", "a", { cron: "* * * * *", tz: "UTC" } as never),
        /zone/
      )
      assert.match(yield* onNode(failureOf(Ticks.unschedule("a") as never)), /only a mutation/)
    })
)

const schedule = (id: string) =>
  Ticks.schedule(id, id, { every: "300 days", owner: { collection: Customers, id } })

simulated("[WF113] a schedule ends with its owner, unless that is added again", () =>
  Effect.gen(function* () {
    const { ids, log, mutate } = yield* startTicks()
    const add = (_id: string) =>
      Effect.andThen(db(Customers).add({ _id, email: "" }), schedule(_id))
    yield* Effect.flip(mutate(schedule("a")))
    assert.match(log(), /owner .* is not in customers/)
    yield* mutate(Effect.forEach(["a", "b", "c", "d"], add))
    assert.isTrue(yield* mutate(Ticks.schedule("a", "a", { cron: "@Yearly", zone: "utc" })))
    yield* mutate(Ticks.schedule("d", "d", { every: "300 days", owner: null }))
    yield* mutate(
      Effect.asVoid(
        Effect.all([
          db(Customers).delete("d"),
          db(Customers).delete("a"),
          db(Customers).delete("b"),
          add("b")
        ])
      )
    )
    yield* Effect.sleep("2 seconds")
    assert.deepEqual(yield* ids, ["b", "c", "d"])
  })
)

simulated("[WF114] an operator lists, pauses, resumes and deletes schedules", () =>
  Effect.gen(function* () {
    const { asOperator, ids, mutate } = yield* startTicks()
    const call = ((...args: [any, any]) =>
      asOperator(Client.use((client) => client.call(...args)))) as Client["Service"]["call"]
    const queue = "ticks"
    const steer = (action: "pause" | "resume" | "delete", id = "alpha") =>
      call(SteerSchedule, { queue, id, action })
    assert.deepEqual(yield* call(ListSchedules, { queue }), { schedules: [], total: 0 })
    yield* mutate(
      Effect.forEach(["alpha", "beta"], (id) =>
        Ticks.schedule(id, id, { cron: "0 6 * * *", zone: "UTC" })
      )
    )
    assert.deepEqual([yield* steer("pause"), yield* steer("pause")], [true, false])
    const { next, schedules, total } = yield* call(ListSchedules, { queue, limit: 1 })
    assert.deepInclude(schedules[0], {
      id: "alpha",
      isPaused: true,
      payload: `"alpha"`,
      cron: "0 6 * * *"
    })
    assert.equal(total, 2)
    assert.equal((yield* call(ListSchedules, { queue, group: "b" })).total, 1)
    const rest = yield* call(ListSchedules, { queue, cursor: next! })
    assert.deepEqual(
      rest.schedules.map(({ id, nextAt }) => [id, nextAt!.getUTCHours()]),
      [["beta", 6]]
    )
    assert.isTrue(
      (yield* asOperator(summary)).queues.find(({ name }) => name === queue)!.hasSchedules
    )
    assert.match((yield* Effect.flip(steer("pause", "alpah"))).message, /did you mean "alpha"/)
    assert.deepEqual([yield* steer("resume"), yield* steer("delete")], [true, true])
    assert.deepEqual(yield* ids, ["beta"])
  })
)
