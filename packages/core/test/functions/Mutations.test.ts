/** What a mutation reads, writes and returns, on one node. */
import { assert, describe } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Metric from "effect/Metric"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import { long, onPostgres } from "../../../harness/tags.ts"
import { Collection, db } from "../../src/index.ts"
import { Denied, Items, items, many, once, RunToo, tagOf, test } from "./mutations.ts"

const tea = { _id: "tea", count: 0 }
const plusOne = { inc: { count: 1 } }
const range = (length: number) => Array.from({ length }, (_, at) => at)

const shelf = (name: string, length: number) =>
  range(length).map((at) => ({ _id: `${name}${at}`, shelf: name, count: at }))

function* increment() {
  yield* items.update("tea", plusOne)
}

function* take() {
  const { count } = yield* items.getOrFail("tea")
  if (count === 0) return yield* new Denied()
  yield* items.update("tea", { set: { count: count - 1 } })
  return count
}

function* takeSlowly() {
  return yield* Effect.tap(Effect.gen(take), Effect.sleep(30))
}

function* draw() {
  yield* items.update("tea", plusOne, { upsert: true })
  return yield* Random.next
}

function* book() {
  if ((yield* items.count({ shelf: "a" })) < 3) yield* items.add({ shelf: "a", count: 0 })
}

describe("idempotency keys", () => {
  onPostgres(test)(
    "[FN1] every retry gets the first result, and writes nothing",
    function* ({ countOf, run }) {
      const results = yield* many(5, run(draw, { idempotencyKey: "k" }))
      results.push(yield* run(draw, { idempotencyKey: "k" }))
      assert.deepEqual([new Set(results).size, yield* countOf("tea")], [1, 1])
      assert.notEqual(yield* run(draw, { idempotencyKey: "k".repeat(250) }), results[0])
    }
  )

  onPostgres(test)(
    "[FN1] an error, a defect and nothing are outcomes too",
    function* ({ run, takeLog }) {
      const ends = [new Denied(), Effect.die("a bug"), Effect.interrupt, Effect.void]
      const outcomes = []
      for (const [at, end] of ends.entries()) {
        let runs = 0
        const body = function* () {
          if (++runs === 1) return yield* end
          return "ran again"
        }
        outcomes.push(yield* Effect.replicateEffect(run(body, { idempotencyKey: `${at}` }), 2))
      }
      assert.deepEqual(
        outcomes,
        ["Denied", "ServiceFailed", "ServiceFailed", null].map((outcome) => [outcome, outcome])
      )
      assert.include(takeLog(), "call it with a new key")
    }
  )

  onPostgres(test)(
    "[FN1] a retry finds the outcome after a refused commit",
    function* ({ run, stored }) {
      const rival = yield* once(stored.add(tea))
      let runs = 0
      function* claim() {
        runs += 1
        const hasWon = yield* Effect.isSuccess(items.add(tea))
        yield* rival
        return yield* items.add({ count: hasWon ? 1 : 2 })
      }
      const [first, second] = yield* Effect.replicateEffect(run(claim, { idempotencyKey: "k" }), 2)
      assert.deepEqual([second, runs, yield* stored.count({ count: 2 })], [first, 2, 1])
    }
  )

  onPostgres(test)("[FN3] a key is refused for another payload or service", function* (cloud) {
    const key = { idempotencyKey: "k" }
    yield* cloud.stored.add(tea)
    yield* cloud.run(increment, key)
    assert.equal(yield* cloud.run(take, key), "InvalidPayload")
    const other = cloud.client.call(RunToo, cloud.payloadOf(increment), key)
    assert.deepEqual([yield* tagOf(other), yield* cloud.countOf("tea")], ["InvalidPayload", 1])
  })
})

describe("serializability", () => {
  onPostgres(test)(
    "[FN2] 50 takers get 40 items, each a different one",
    function* ({ run, stored }) {
      const conflicts = Effect.map(Metric.snapshot, (all) =>
        all.filter(({ id }) => id === "distri.mutation.retries").map(({ attributes }) => attributes)
      )
      yield* stored.add({ ...tea, count: 40 })
      // Only a handler that pauses can conflict.
      const takers = range(50).map((at) => run(at < 3 ? takeSlowly : take))
      const taken = yield* Effect.all(takers, { concurrency: "unbounded" })
      assert.sameMembers(taken, [...range(40).map((at) => at + 1), ...Array(10).fill("Denied")])
      assert.deepInclude(yield* conflicts, { "rpc.method": "Run", "distri.reason": "conflict" })
    }
  )

  onPostgres(test)(
    "[FN2] a document that enters a range is a conflict",
    function* ({ run, stored }) {
      yield* many(10, run(book))
      assert.equal(yield* stored.count(), 3)
    }
  )

  onPostgres(test)("[FN2] an error or a defect writes nothing", function* ({ run, stored }) {
    const failAndDie = Effect.ensuring(new Denied(), Effect.die("a bug"))
    const outcomes = yield* Effect.forEach(
      [new Denied(), items.delete("absent"), failAndDie],
      (end) =>
        run(function* () {
          yield* items.add(tea)
          yield* end
        })
    )
    assert.deepEqual(outcomes, ["Denied", "ServiceFailed", "ServiceFailed"])
    assert.equal(yield* stored.count(), 0)
  })

  onPostgres(long(test))(
    "[FN2] a read that pauses sees no later write of another fiber",
    function* (cloud) {
      const text = "x".repeat(2000)
      yield* cloud.stored.addAll(range(3000).map((at) => ({ _id: `a${at}`, count: 0, text })))
      let runs = 0
      const seen = yield* cloud.run(function* () {
        runs += 1
        yield* items.add({ _id: "y", count: 0, text: "xy" })
        const counting = items.count({ text: { $contains: "xy" } })
        const reader = yield* Effect.forkChild(counting, { startImmediately: true })
        yield* items.add({ _id: "z", count: 0, text: "xy" })
        return [yield* Fiber.join(reader), yield* counting]
      })
      assert.deepEqual([seen, runs], [[1, 2], 1])
    }
  )

  test("[FN2] writes that pause take turns, and an interrupted one is undone", function* (cloud) {
    const slowly = SchemaGetter.transformEffect((n: number) => Effect.delay(Effect.succeed(n), 10))
    const count = Schema.Int.pipe(
      Schema.decode({ decode: slowly, encode: SchemaGetter.passthrough() })
    )
    const document = Schema.Struct({ _id: Schema.String, count }).check(
      Schema.makeFilter(() => true)
    )
    const slow = db(Collection.make("items", { document }))
    yield* cloud.stored.add(tea)
    const seen = yield* cloud.run(function* () {
      yield* many(3, slow.update("tea", plusOne))
      yield* Effect.timeoutOption(slow.update("tea", plusOne), 5)
      return (yield* items.getOrFail("tea")).count
    })
    assert.deepEqual([seen, yield* cloud.countOf("tea")], [3, 3])
  })
})

test("a trace has the commits of a mutation, its retries and its replays", function* (cloud) {
  yield* cloud.stored.add({ ...tea, count: 5 })
  const rival = yield* once(cloud.stored.update("tea", plusOne))
  const call = cloud.run(
    function* () {
      yield* Effect.andThen(Effect.gen(take), rival)
    },
    { idempotencyKey: "k" }
  )
  yield* Effect.withSpan(Effect.andThen(call, call), "twice")
  const events = cloud.spans.flatMap((span) =>
    span.events.map(([name, , fields]) => [name, fields])
  )
  assert.deepEqual(events, [
    ["distri.mutation.retry", { "distri.reason": "conflict" }],
    ["distri.mutation.replay", {}]
  ])
  assert.lengthOf(
    cloud.spans.filter(({ name }) => name === "Commit"),
    2
  )
})

describe("writes by id", () => {
  onPostgres(test)("[FN4] increments do not conflict", function* ({ countOf, run, stored }) {
    yield* Effect.andThen(stored.add(tea), run(increment))
    let runs = 0
    function* counted() {
      runs += 1
      yield* increment()
    }
    yield* many(40, run(counted))
    assert.deepEqual([runs, yield* countOf("tea")], [40, 41])
  })

  test("[FN4] a stream of increments does not starve a reader", function* ({ run, stored }) {
    yield* stored.add({ ...tea, count: 5 })
    yield* Effect.forkScoped(many(16, Effect.forever(run(increment))))
    for (const _ of range(3)) assert.isNumber(yield* run(takeSlowly, { timeout: 500 }))
  })

  onPostgres(test)(
    "[FN4] a reader commits during an endless stream of increments",
    function* ({ run, stored }) {
      yield* stored.add({ ...tea, count: 5 })
      yield* Effect.forkScoped(many(16, Effect.forever(run(increment))))
      for (const _ of range(3)) assert.isNumber(yield* run(takeSlowly))
    }
  )

  onPostgres(test)(
    "[FN4] a write fails at its line, changes nothing, and may be caught",
    function* (cloud) {
      yield* cloud.stored.add({ ...tea, code: "t" })
      const seen = yield* cloud.run(function* () {
        const writes: ReadonlyArray<Effect.Effect<unknown, { _tag: string }, unknown>> = [
          items.add({ count: 1, code: "t" }),
          items.addAll([{ _id: "milk", count: 1 }, tea]),
          items.update("absent", plusOne),
          items.replace({ ...tea, count: 1 }, { if: { count: 7 } }),
          items.count({ count: 1 }),
          items.addAll([{ count: 2 }, { count: 2 }])
        ]
        return yield* Effect.forEach(writes, tagOf)
      })
      assert.deepEqual(seen, [
        "DuplicateKey",
        "DuplicateKey",
        "DocumentNotFound",
        "ConditionFailed",
        0,
        2
      ])
      assert.equal(yield* cloud.stored.count(), 3)
    }
  )

  onPostgres(test)("[FN4] a caught error is a read of what caused it", function* ({ run, stored }) {
    yield* stored.add({ ...tea, code: "t" })
    const rival = yield* once(stored.delete("tea"))
    const hasWon = yield* run(function* () {
      return yield* Effect.tap(Effect.isSuccess(items.add({ count: 1, code: "t" })), rival)
    })
    assert.isTrue(hasWon)
  })
})

describe("writes by filter", () => {
  onPostgres(test)("[FN2] they return what they did at the commit", function* ({ run, stored }) {
    yield* stored.addAll(shelf("a", 3))
    const rival = yield* once(stored.add({ _id: "late", shelf: "a", count: 9 }))
    const written = yield* run(function* () {
      const all = yield* items.updateAll({ shelf: "a" }, { max: { count: 1 } })
      const top = yield* items.updateOne({ shelf: "a" }, plusOne, { sort: [["count", -1]] })
      const none = yield* items.deleteOne({ shelf: "b" })
      const added = yield* items.updateOne({ _id: "tea" }, { set: { count: 1 } }, { upsert: true })
      yield* rival
      return [all, top, none, added]
    })
    assert.deepEqual(written, [
      { matched: 4, modified: 1 },
      { matched: 1, modified: 1, id: "late" },
      { matched: 0, modified: 0 },
      { matched: 0, modified: 1, id: "tea" }
    ])
  })

  onPostgres(test)(
    "a mutation deletes by several filters, one of any size",
    function* ({ run, stored }) {
      yield* stored.addAll([...shelf("a", 3), ...shelf("b", 500), ...shelf("c", 90)])
      const left = yield* run(function* () {
        const counts = []
        for (const name of ["a", "b", "c", "d"]) {
          yield* items.deleteAll({ shelf: name })
          counts.push(yield* items.count())
        }
        return counts
      })
      assert.deepEqual([left, yield* stored.count()], [[590, 90, 0, 0], 0])
    }
  )

  onPostgres(test)(
    "they upgrade their matches, and check each against the schema",
    function* (cloud) {
      const document = Schema.Struct({ _id: Schema.String, count: Schema.Int, most: Schema.Int })
      const capped = db(
        Collection.make("items", {
          document: document.check(Schema.makeFilter(({ count, most }) => count <= most)),
          upgrades: [Collection.upgrade(Items.document, (old) => ({ ...old, most: 3 }))]
        })
      )
      yield* cloud.stored.addAll(shelf("a", 3))
      function* raise() {
        yield* Effect.catchCause(capped.updateAll({}, plusOne), () => Effect.void)
        return Option.getOrThrow(yield* capped.get("a2"))
      }
      assert.deepEqual(yield* cloud.run(raise), { _id: "a2", count: 3, most: 3 })
      assert.equal(yield* cloud.run(raise), "ServiceFailed")
      assert.deepEqual(yield* Effect.forEach(["a0", "a2"], cloud.countOf), [1, 3])
    }
  )
})
