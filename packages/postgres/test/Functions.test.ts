/** Queries, mutations, consumers and live queries, while the engine is slow or cannot load their documents. */
import { Collection, Unavailable } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import { bodyOf, Items, items, many } from "../../core/test/functions/mutations.ts"
import { Numbers, range } from "../../core/test/functions/topics.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"
import { inShop, type Shop, until } from "./shop.ts"

const test = withSharedServer()
const tea = { _id: "tea", count: 1 }

/** Fails the next reads. Returns whether they all have. */
const failReads = ({ faults }: Shop, count: number) => {
  const gone = Effect.fail(new Unavailable({ reason: "SnapshotGone" }))
  faults.beforeRead = Effect.suspend(() => (count-- > 0 ? gone : Effect.void))
  return () => count <= 0
}

function* careless() {
  const count = Effect.map(items.getOrFail("tea"), (item) => item.count)
  return yield* Effect.catchCause(count, () => Effect.succeed("caught"))
}

function* next() {
  const count = (yield* items.getOrFail("tea")).count + 1
  yield* items.update("tea", { set: { count } })
  return count
}

function* countOnes() {
  return yield* items.count({ count: 1 })
}

function* byIndex() {
  return (yield* items.deleteAll({ code: "7" })).modified
}

long(test)(
  "[PG30] a query that could not read goes elsewhere, even if it catches the defect",
  inShop(
    function* (shop) {
      yield* shop.stored.add(tea)
      const haveFailed = failReads(shop, 1)
      assert.deepEqual([yield* shop.query(careless), haveFailed()], [1, true])
    },
    { size: 2 }
  )
)

long(test)(
  "[PG30] a query waits for a server that restarts in the middle of its run",
  inShop(function* (shop, server) {
    yield* shop.stored.add(tea)
    const restart = yield* Effect.cached(
      Effect.andThen(server.crash, Effect.forkIn(server.start, yield* Effect.scope))
    )
    shop.faults.beforeRead = Effect.asVoid(restart)
    const result = yield* shop.query(countOnes)
    yield* Effect.flatMap(restart, Fiber.join)
    assert.equal(result, 1)
  })
)

long(test)(
  "[PG31] a mutation that could not read has no outcome, even if it catches the defect",
  inShop(
    function* (shop) {
      yield* shop.stored.add(tea)
      const haveFailed = failReads(shop, 1)
      assert.deepEqual([yield* shop.mutate(careless), haveFailed()], [1, true])
    },
    { size: 2 }
  )
)

long(test)(
  "[PG31] mutations take effect once when the replies to their commits are lost",
  inShop(function* ({ faults, mutate, stored }) {
    yield* stored.add(tea)
    faults.repliesToLose = 4
    const counts = yield* many(5, Effect.replicateEffect(mutate(next), 4))
    assert.isBelow(faults.repliesToLose, 0)
    assert.sameMembers(counts.flat(), range(22).slice(2))
  })
)

long(test)(
  "[PG32] a consumer that could not read does not fail on its event",
  inShop(function* (shop) {
    yield* shop.stored.add(tea)
    let runs = 0
    const consumer = Numbers.consume("counter", () =>
      Effect.suspend(() => (++runs === 1 && failReads(shop, 1), Effect.gen(next)))
    )
    yield* Effect.provideContext(Layer.build(consumer), shop.nodes[0]!)
    const failures: Array<unknown> = []
    shop.database.host!.onChanges({
      push: (_, changes) =>
        changes.forEach(
          (change) => "after" in change && failures.push(change.after?.document["failure"])
        ),
      reset: () => {}
    })
    yield* shop.mutate(function* () {
      yield* Numbers.publish(1)
    })
    yield* until(Effect.map(shop.query(careless), (count) => count === 2))
    assert.deepEqual([runs, failures.filter(Boolean)], [2, []])
  })
)

test(
  "[PG33] a live query that could not read delivers nothing, and runs again",
  inShop(function* (shop) {
    yield* shop.stored.add(tea)
    const seen = yield* shop.follow(careless)
    yield* until(() => seen.length > 0)
    const haveFailed = failReads(shop, 2)
    yield* shop.stored.update("tea", { set: { count: 2 } })
    yield* until(() => seen.length > 1)
    assert.deepEqual([seen, haveFailed()], [[1, 2], true])
  })
)

long(test)(
  "[PG34] optimistic mutations on one document share commits, although their reads take time",
  inShop(
    function* ({ faults, mutate, paced, stored }) {
      const { version } = yield* stored.add(tea)
      yield* paced(many(3, mutate(next)))
      faults.beforeRead = Effect.sleep(3)
      yield* paced(many(10, Effect.replicateEffect(mutate(next), 3)))
      const { rev } = yield* Effect.flatMap(stored.get("tea"), Effect.fromOption)
      assert.isBelow(rev - version, 30)
    },
    // With this limit, no mutation gets a slot.
    { databaseLimits: { maxScanned: 1000 } }
  )
)

long(test)(
  "[PG35] maxScanned holds on PostgreSQL as on the embedded store",
  inShop(
    function* ({ mutate, stored }) {
      yield* stored.addAll(range(20).map((count) => ({ count, code: `${count}` })))
      const { message } = yield* Effect.flip(stored.deleteAll({ count: 7 }))
      assert.match(message, /10 documents that a write, or a read of a transaction, examines/)
      assert.equal(yield* mutate(byIndex), 1)
    },
    { databaseLimits: { maxScanned: 10 } }
  )
)

test(
  "[PG73] at maxDocuments, a retry gets its result, and an upsert is refused only if its document is new",
  inShop(
    function* ({ database, mutate, stored }) {
      const add = stored.add(tea, { idempotencyKey: "first" })
      assert.deepEqual(yield* add, yield* add)
      const upsert = [{ set: { count: 2 } }, { upsert: true }] as const
      for (const each of [stored, Collection.over(database.documents, Items)]) {
        yield* each.update("tea", ...upsert)
        assert.equal((yield* Effect.flip(each.update("new", ...upsert)))._tag, "DatabaseFull")
      }
      const longer = items.update("tea", { set: { count: 3, text: "longer" } }, { upsert: true })
      assert.equal(yield* mutate(bodyOf(Effect.as(longer, "done"))), "done")
    },
    { databaseLimits: { maxDocuments: 1 } }
  )
)
