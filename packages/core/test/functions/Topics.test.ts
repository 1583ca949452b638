/** What a consumer gets, in which order, and how often its writes commit. */
import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import { consumers } from "@distri/features/topics/storage"
import { Collection, Database, db, Topic } from "../../src/index.ts"
import { Gate } from "../../../harness/cloud.ts"
import { long, onPostgres } from "../../../harness/tags.ts"
import { items, many } from "./mutations.ts"
import { append, appender, type Cloud, Lists, Numbers, range, test, until } from "./topics.ts"

const defectOf = (exit: Exit.Exit<unknown, unknown>) =>
  Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "none"

function* increment() {
  yield* items.update("hot", { inc: { count: 1 } }, { upsert: true })
  yield* Numbers.publish(1)
}

describe("publishing", () => {
  onPostgres(test)(
    "[EV1] an event exists exactly if its mutation commits",
    function* ({ awaitList, consume, publish, run }) {
      yield* publish(1, 2)
      const failed = yield* run(function* () {
        yield* Numbers.publish(3)
        yield* Effect.die("a bug")
      })
      assert.deepEqual([failed, yield* publish(4, 0.5)], ["ServiceFailed", "ServiceFailed"])
      yield* consume(Layer.merge(appender("a"), appender("b")))
      yield* publish(5)
      for (const name of ["a", "b"]) assert.deepEqual(yield* awaitList(name, 3), [1, 2, 5])
    },
    { database: "nodes" }
  )

  onPostgres(test)("[EV1] publishers do not conflict", function* ({ publish, run }) {
    yield* publish(0)
    let runs = 0
    yield* many(
      20,
      Effect.suspend(() =>
        run(function* () {
          yield* Numbers.publish(++runs)
        })
      )
    )
    assert.equal(runs, 20)
  })
})

/** Checks the order of events from conflicting mutations, and returns the numbers of log entries. */
function* publishInOrder(cloud: Cloud) {
  yield* cloud.run(function* () {
    yield* items.add({ _id: "next", count: 2 })
    yield* Effect.forEach([0, 1], Numbers.publish)
  })
  const publishNext = Effect.suspend(() =>
    cloud.run(function* () {
      const { count } = yield* items.getOrFail("next")
      yield* items.update("next", { set: { count: count + 2 } })
      yield* Effect.forEach([count, count + 1], Numbers.publish)
    })
  )
  const before = yield* cloud.database.version
  yield* many(60, publishNext)
  const shared = yield* cloud.database.version
  yield* cloud.consume(appender("a"))
  assert.deepEqual(yield* cloud.awaitList("a", 122), range(122))
  return { publishing: shared - before, consuming: (yield* cloud.database.version) - shared }
}

describe("order", () => {
  onPostgres(test)("[EV2] is that of the commits, and not of the runs", function* (cloud) {
    yield* cloud.publish()
    const publishAfter = (number: number) =>
      cloud.run(function* () {
        yield* Numbers.publish(number)
        yield* Effect.sleep(40 - number)
        yield* append("commits", number)
      })
    yield* publishAfter(40)
    yield* Effect.forEach(range(40), publishAfter, { concurrency: "unbounded" })
    yield* cloud.consume(appender("a"))
    assert.deepEqual(yield* cloud.awaitList("a", 41), yield* cloud.list("commits"))
  })

  long(test)(
    "[EV2] holds within a mutation, and among those that share a version",
    function* (cloud) {
      const { consuming, publishing } = yield* publishInOrder(cloud)
      assert.isBelow(publishing, 90, "60 conflicts, and a few groups")
      assert.isBelow(consuming, 15, "events share entries too")
    }
  )

  onPostgres(long(test))("[EV2] holds among conflicting mutations", function* (cloud) {
    yield* publishInOrder(cloud)
  })
})

describe("a consumer", () => {
  test("[EV3] commits nothing once another node has claimed it", function* (cloud) {
    const [started, claimed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    yield* cloud.consume(
      Numbers.consume("a", function* (number) {
        yield* Effect.andThen(started.open, claimed.await)
        yield* append("a", number)
      })
    )
    yield* Effect.andThen(cloud.publish(7), started.await)
    const claim = { collection: consumers, id: "Numbers/a", set: { holder: "another" } }
    yield* cloud.database.documents.execute({ _tag: "UpdateDocument", ...claim })
    yield* Effect.andThen(claimed.open, Effect.sleep("4 seconds"))
    assert.deepEqual(yield* cloud.list("a"), [])
    // The other node is silent, so its lease ends.
    assert.deepEqual(yield* cloud.awaitList("a", 1), [7])
  })

  onPostgres(test)(
    "[EV3] [EV4] discards a run that has lost its claim, and takes over from a silent node",
    function* (cloud) {
      const [started, claimed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      yield* cloud.consume(
        Numbers.consume("a", function* (number) {
          const isStale = !claimed.isOpen()
          yield* Effect.andThen(started.open, claimed.await)
          yield* append("a", isStale ? -1 : number)
        })
      )
      yield* Effect.andThen(cloud.publish(7), started.await)
      const claim = { collection: consumers, id: "Numbers/a", set: { holder: "another" } }
      yield* cloud.database.documents.execute({ _tag: "UpdateDocument", ...claim })
      yield* claimed.open
      assert.deepEqual(yield* cloud.awaitList("a", 1), [7])
    }
  )

  onPostgres(test)(
    "[EV4] continues on another node after a stop",
    function* ({ awaitList, consume, publish }) {
      const stop = yield* consume(appender("a"), 0)
      yield* Effect.andThen(publish(1), awaitList("a", 1))
      yield* consume(appender("a"), 1)
      yield* Effect.all([publish(2), stop, publish(3)])
      assert.deepEqual(yield* awaitList("a", 3), [1, 2, 3])
    },
    { size: 2 }
  )

  long(test)(
    "[EV4] runs on one of the nodes that have it, also if it is slow, and moves when that stops",
    function* ({ awaitList, consume, publish }) {
      const runs: Array<string> = []
      const on = (at: number) =>
        Numbers.consume("a", function* (number) {
          runs.push(`${number} on ${at}`)
          yield* Effect.sleep(number)
          yield* append("a", number)
        })
      const stop = yield* consume(on(1), 1)
      yield* consume(on(2), 2)
      yield* publish(7000)
      yield* awaitList("a", 1)
      yield* publish(1000, 1)
      yield* Effect.delay(stop, 200)
      const stoppedMs = yield* Clock.currentTimeMillis
      assert.deepEqual(yield* awaitList("a", 3), [7000, 1000, 1])
      assert.deepEqual(runs, ["7000 on 1", "1000 on 1", "1 on 2"])
      assert.isBelow((yield* Clock.currentTimeMillis) - stoppedMs, 2000)
    },
    { size: 3 }
  )

  test("[EV5] retries with backoff, and later events wait", function* (cloud) {
    const attempts: Array<{ atMs: number; id: string }> = []
    yield* cloud.consume(
      Numbers.consume("a", function* (number, { id }) {
        yield* append("a", number)
        if (number === 2 && attempts.push({ atMs: yield* Clock.currentTimeMillis, id }) < 7)
          yield* Effect.fail(new Error("the mail server is down \uD83D"))
      })
    )
    yield* cloud.publish(0, 1, 2, 3)
    assert.deepEqual(yield* cloud.awaitList("a", 4), [0, 1, 2, 3])
    assert.isAbove(attempts[6]!.atMs - attempts[5]!.atMs, 1600)
    assert.equal(new Set(attempts.map(({ id }) => id)).size, 1)
    const failures = cloud.logged.filter((line) => line.includes("Numbers/a"))
    assert.match(
      failures[0]!,
      /^Warn .*attempt 1.*server is down.*distri consumers skip Numbers\/a/
    )
    assert.match(failures[5]!, /^Error .*attempt 6/)
  })

  onPostgres(test)(
    "[EV5] leaves an event that it cannot read to a node that can",
    function* ({ awaitList, consume, logged, publish }) {
      const Old = Topic.make("Numbers", Schema.Literal(1))
      yield* consume(
        Old.consume("a", (number) => append("a", number)),
        0
      )
      yield* publish(1, 2, 1)
      yield* until(Effect.sync(() => logged.some((line) => line.includes("cannot read the event"))))
      yield* consume(appender("a"), 1)
      assert.deepEqual(yield* awaitList("a", 3), [1, 2, 1])
    },
    { size: 2 }
  )

  long(test)(
    "[EV10] leaves an event with a new field to a node that declares it",
    function* ({ awaitList, consume, logged, run }) {
      const Old = Topic.make("Issued", Schema.Struct({ cents: Schema.Int }))
      const discount = Schema.optionalKey(Schema.Int)
      const New = Topic.make("Issued", Schema.Struct({ cents: Schema.Int, discount }))
      yield* consume(Old.consume("a", ({ cents }) => append("a", cents)))
      yield* run(function* () {
        yield* Effect.all([New.publish({ cents: 1 }), New.publish({ cents: 100, discount: 40 })])
      })
      assert.deepEqual(yield* awaitList("a", 1), [1])
      assert.include(logged.join(), 'the field "discount" is unknown')
      const upgraded = New.consume("a", (event) => append("a", event.cents - (event.discount ?? 0)))
      yield* consume(upgraded, 1)
      assert.deepEqual(yield* awaitList("a", 2), [1, 60])
    },
    { size: 2 }
  )

  test("[EV10] a topic without fields neither reads nor publishes one", function* ({
    awaitList,
    consume,
    logged,
    run
  }) {
    const Old = Topic.make("Closed", Schema.Struct({}))
    const New = Topic.make("Closed", Schema.Struct({ dryRun: Schema.optionalKey(Schema.Boolean) }))
    yield* consume(Old.consume("a", () => append("a", 1)))
    yield* run(function* () {
      yield* Effect.all([New.publish({}), New.publish({ dryRun: true })])
    })
    assert.deepEqual(yield* awaitList("a", 1), [1])
    assert.include(logged.join(), 'the field "dryRun" is unknown')
    const outcome = yield* run(function* () {
      yield* Old.publish({ force: true })
    })
    assert.equal(outcome, "ServiceFailed")
  })

  long(test)(
    "[EV5] ends a handler that hangs",
    function* ({ awaitList, consume, logged, publish }) {
      let runs = 0
      yield* consume(
        Numbers.consume("a", (number) => (++runs > 1 ? append("a", number) : Effect.never))
      )
      yield* publish(1)
      assert.deepEqual(yield* awaitList("a", 1), [1])
      assert.include(logged.join(), "took over 1 minute")
    }
  )

  onPostgres(test)(
    "reads its writes, publishes, and has the limits of a mutation for each event",
    function* (cloud) {
      const Totals = Topic.make("Totals", Schema.Int)
      const fill = Numbers.consume("fill", function* () {
        yield* items.addAll(range(98).map((count) => ({ count })))
        yield* Totals.publish(yield* items.count())
      })
      yield* cloud.consume(
        Layer.merge(
          fill,
          Totals.consume("a", (total) => append("a", total))
        )
      )
      yield* cloud.publish(1, 2, 3, 4)
      assert.deepEqual(yield* cloud.awaitList("a", 4), [98, 196, 294, 392])
    }
  )

  onPostgres(test)("runs again if what it has read has changed", function* (cloud) {
    const lists = Collection.over(cloud.database.documents, Lists)
    yield* lists.add({ _id: "a", numbers: [] })
    const [read, changed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    yield* cloud.consume(
      Numbers.consume("a", function* (number) {
        const { numbers } = yield* db(Lists).getOrFail("a")
        yield* Effect.andThen(read.open, changed.await)
        yield* db(Lists).replace({ _id: "a", numbers: [...numbers, number] })
      })
    )
    yield* Effect.andThen(cloud.publish(2), read.await)
    yield* Effect.andThen(lists.update("a", { push: { numbers: 1 } }), changed.open)
    assert.deepEqual(yield* cloud.awaitList("a", 2), [1, 2])
  })

  long(test)(
    "[EV4] is not starved by mutations that keep changing what it reads",
    function* ({ consume, list, run }) {
      yield* run(increment)
      const reader = Numbers.consume("a", (one) =>
        Effect.andThen(items.get("hot"), append("a", one))
      )
      const load = Effect.forever(Effect.suspend(() => run(increment)))
      const writers = yield* Effect.forEach(range(4), (at) =>
        Effect.forkChild(Effect.delay(load, 3 * at))
      )
      yield* Effect.delay(consume(reader, 1), 100)
      const { length } = yield* Effect.delay(list("a"), 500)
      yield* Fiber.interruptAll(writers)
      assert.isAbove(length, 50)
    },
    { size: 2 }
  )

  test("writes nothing while it is idle", function* ({ awaitList, consume, database, publish }) {
    yield* Effect.all([consume(appender("a")), publish(1), awaitList("a", 1)])
    const version = yield* database.version
    assert.equal(yield* Effect.delay(database.version, "15 seconds"), version)
  })
})

describe("mistakes", () => {
  test("two consumers with one name, or one without its node", function* ({ consume }) {
    const twice = yield* Effect.exit(consume(Layer.merge(appender("a"), appender("a"))))
    assert.include(defectOf(twice), `two consumers of Numbers that are named "a"`)
    const alone = yield* Effect.exit(Layer.build(appender("a")))
    assert.include(defectOf(alone), "provide the node to a consumer")
  })

  it("a handler's services are those of the layer, and the database is none of them", () => {
    const needy = Numbers.consume("a", (one) => (one > 0 ? Gate : append("a", one)))
    expectTypeOf(needy).toEqualTypeOf<Layer.Layer<never, never, Database | Gate>>()
    const bypass = Numbers.consume("a", function* () {
      yield* Database
    })
    expectTypeOf(bypass).toBeString()
  })

  it("a bad name, no schema, or an option", () => {
    const { consume, make } = { ...Topic, consume: Numbers.consume } as Record<string, any>
    assert.throws(() => make("a/b", Schema.Int), /name of a topic.*not "a\/b"/)
    assert.throws(() => make("A", { id: Schema.Int }), /schema of an event/)
    assert.throws(() => make("A", Schema.Int, { keep: "1 day" }), /keep/)
    assert.throws(() => consume(() => Effect.void), /name of a consumer of Numbers/)
    assert.throws(() => consume("a", () => Effect.void, { retries: 3 }), /retries/)
  })
})
