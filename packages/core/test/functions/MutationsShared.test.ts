/** Results that the client acknowledges, and shared log entries. */
import { assert, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Random from "effect/Random"
import * as Schema from "effect/Schema"
import { Families } from "@distri/functions/mutations/pure/Families"
import { Backup, Collection, db, TakeBackup } from "../../src/index.ts"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { leaderOf } from "../../../harness/network.ts"
import { long, onPostgres } from "../../../harness/tags.ts"
import { type Cloud, items, many, Run, test } from "./mutations.ts"

const stateOf = ({ client }: Cloud) =>
  Effect.map(Backup.read(client.stream(TakeBackup, {})), ({ state }) => state)

/** A node with this limit runs no mutation serially, like a follower. */
const optimistic = { databaseLimits: { maxScanned: 100_000 } }

const tea = { _id: "tea", count: 0 }
const upTo = (length: number) => Array.from({ length }, (_, at) => at + 1)

function* draw() {
  yield* items.update("tea", { inc: { count: 1 } }, { upsert: true })
  return yield* Random.next
}

function* keyOfCall() {
  yield* draw()
  return (yield* CurrentRequest).idempotencyKey
}

function* next() {
  const count = (yield* items.getOrFail("tea")).count + 1
  yield* items.update("tea", { set: { count } })
  return count
}

onPostgres(long(test))(
  "[FN17] a node keeps one outcome for each call in flight, and each one of a given key",
  function* (cloud) {
    const before = (yield* stateOf(cloud)).keys.size
    const first = yield* cloud.run(draw, { idempotencyKey: "k" })
    yield* many(4, Effect.replicateEffect(cloud.run(draw), 50))
    assert.equal((yield* stateOf(cloud)).keys.size - before, 1 + 4)
    assert.deepEqual(
      [yield* cloud.run(draw, { idempotencyKey: "k" }), yield* cloud.countOf("tea")],
      [first, 201]
    )
  }
)

onPostgres(long(test))(
  "[FN17] an acknowledged call does not run again",
  function* ({ countOf, run }) {
    const idempotencyKey = String(yield* run(keyOfCall))
    assert.equal(yield* run(keyOfCall, { idempotencyKey }), idempotencyKey)
    yield* run(keyOfCall)
    assert.deepEqual(
      [yield* run(keyOfCall, { idempotencyKey }), yield* countOf("tea")],
      ["InvalidPayload", 2]
    )
  }
)

long(test)(
  "[FN5] [FN17] the key of an error finds its outcome after any number of later calls",
  function* (cloud) {
    yield* cloud.run(draw)
    yield* cloud.network.block(() => true)
    const error = yield* Effect.flip(
      cloud.client.call(Run, cloud.payloadOf(draw), { timeout: 300 })
    )
    const { idempotencyKey } = error as { readonly idempotencyKey: string }
    yield* cloud.network.block(() => false)
    const first = yield* cloud.run(draw, { idempotencyKey })
    yield* Effect.replicateEffect(cloud.run(draw), 5)
    yield* (yield* leaderOf(cloud.nodes)).crash
    assert.isNumber(first)
    assert.deepEqual(
      [yield* cloud.run(draw, { idempotencyKey }), yield* cloud.countOf("tea")],
      [first, 7]
    )
  },
  { size: 3 }
)

/** Checks the results, and returns the number of log entries. */
function* countUp(cloud: Cloud) {
  const { version } = yield* cloud.stored.add(tea)
  const counts = yield* many(50, Effect.replicateEffect(cloud.run(next), 10))
  assert.sameMembers(counts.flat(), upTo(500))
  return (yield* stateOf(cloud)).index - version
}

long(test)(
  "[FN18] mutations on one document share entries, and each sees the one before",
  function* (cloud) {
    // The first 50 conflict with each other, an entry each.
    assert.isBelow(yield* countUp(cloud), 100)
  },
  optimistic
)

onPostgres(long(test))("[FN18] mutations on one document lose no update", function* (cloud) {
  yield* countUp(cloud)
})

onPostgres(long(test))(
  "[FN18] a plain write between them fails the rest of an entry, and nothing is lost",
  function* (cloud) {
    yield* cloud.stored.add(tea)
    const plain = Effect.replicateEffect(cloud.stored.update("tea", { inc: { count: 1000 } }), 30)
    const writing = yield* Effect.forkChild(plain)
    const counts = yield* many(20, Effect.replicateEffect(cloud.run(next), 10))
    yield* Fiber.join(writing)
    assert.sameMembers(
      counts.flat().map((count) => Number(count) % 1000),
      upTo(200)
    )
    assert.equal(yield* cloud.countOf("tea"), 30_200)
  },
  optimistic
)

function* slowly() {
  const count = yield* next()
  yield* Effect.sleep(2500)
  return count
}

test("[FN4] a slow mutation commits although others keep changing what it reads", function* (cloud) {
  yield* cloud.stored.add(tea)
  yield* Effect.forkChild(Effect.forever(Effect.delay(cloud.run(next), 100)))
  assert.isNumber(yield* cloud.run(slowly, { timeout: "30 seconds" }))
})

const accounts = ["a", "b", "c", "d"]

/** It reads the first account, and only writes the second. */
function* transfer(from: string, to: string) {
  const { count } = yield* items.getOrFail(from)
  yield* items.update(from, { set: { count: count - 1 } })
  yield* items.update(to, { inc: { count: 1 } })
  return count
}

/** Checks the results, and returns the number of log entries. */
function* transferAll(cloud: Cloud) {
  const payers = upTo(8).map(String)
  yield* cloud.stored.addAll([...accounts, ...payers].map((_id) => ({ _id, count: 100 })))
  const { index } = yield* stateOf(cloud)
  yield* Effect.forEach(
    [...accounts, ...accounts, ...accounts, ...payers],
    (from, at) =>
      Effect.replicateEffect(
        cloud.run(() => transfer(from, accounts[(at + 1) % 4]!)),
        20
      ),
    { concurrency: "unbounded" }
  )
  assert.deepEqual(yield* Effect.forEach(accounts, cloud.countOf), [140, 140, 140, 140])
  return (yield* stateOf(cloud)).index - index
}

long(test)(
  "[FN45] transfers between hot accounts share entries, and so do payments into them",
  function* (cloud) {
    assert.isBelow(yield* transferAll(cloud), 100)
  },
  { size: 3, ...optimistic }
)

onPostgres(long(test))(
  "[FN45] transfers between hot accounts lose no update",
  function* (cloud) {
    yield* transferAll(cloud)
  },
  { size: 3 }
)

it("[FN45] keys that are used together get one name, for 5 s", () => {
  const families = new Families()
  for (const keys of [["b", "a"], ["c", "b"], ["d"]]) families.link(keys, 0)
  const namesAt = (ms: number) => accounts.map((key) => families.nameOf(key, ms) ?? "-").join("")
  assert.deepEqual([namesAt(4999), namesAt(5000)], ["aaa-", "----"])
  families.link(["c", "d"], 5000)
  assert.equal(namesAt(5000), "--cc")
})

function* viaFiber() {
  const count = yield* Deferred.make<number>()
  yield* Effect.forkChild(Effect.flatMap(Effect.gen(next), (each) => Deferred.succeed(count, each)))
  return yield* Deferred.await(count)
}

test(
  "[FN18] a hot read in a fiber of the handler does not leave the handler waiting",
  function* (cloud) {
    yield* cloud.stored.add(tea)
    assert.sameMembers(yield* many(5, cloud.run(viaFiber, { timeout: 1000 })), upTo(5))
  },
  optimistic
)

function* large() {
  const count = (yield* items.getOrFail("tea")).count + 1
  yield* items.update("tea", { set: { count, text: "x".repeat(100_000) } })
  return count
}

/** Checks the results, and returns the number of log entries. */
function* countUpLarge(cloud: Cloud) {
  const { version } = yield* cloud.stored.add(tea)
  const counts = yield* many(12, Effect.replicateEffect(cloud.run(large), 4))
  assert.sameMembers(counts.flat(), upTo(48))
  return (yield* stateOf(cloud)).index - version
}

long(test)(
  "[FN18] mutations that are too large for one entry share several",
  function* (cloud) {
    assert.isBelow(yield* countUpLarge(cloud), 30)
  },
  optimistic
)

onPostgres(long(test))("[FN18] large mutations on one document lose no update", function* (cloud) {
  yield* countUpLarge(cloud)
})

test(
  "[FN18] a handler that hangs in a group delays the others by moments",
  function* (cloud) {
    yield* cloud.stored.add(tea)
    yield* many(5, cloud.run(next))
    const isHanging = Latch.makeUnsafe()
    let runs = 0
    function* hanging() {
      const count = yield* next()
      if (++runs === 1) yield* Effect.andThen(isHanging.open, Effect.never)
      return count
    }
    const late = yield* Effect.forkChild(cloud.run(hanging))
    yield* isHanging.await
    const counts = yield* many(5, cloud.run(next, { timeout: 100 }))
    assert.sameMembers([...counts, yield* Fiber.join(late)], upTo(11).slice(5))
  },
  optimistic
)

const Stamps = Collection.make("stamps", {
  document: Schema.Struct({ _id: Schema.String, at: Schema.optionalKey(Schema.Date) })
})

onPostgres(long(test))(
  "[FN18] no mutation reads a time that the log replaces",
  function* (cloud) {
    const stamps = cloud.client.collection(Stamps)
    yield* Effect.andThen(stamps.create, stamps.add({ _id: "s" }))
    function* stamp() {
      yield* db(Stamps).getOrFail("s")
      yield* db(Stamps).update("s", { currentDate: { at: true } })
      yield* items.add({ count: 0 })
    }
    yield* many(10, Effect.replicateEffect(Effect.delay(cloud.run(stamp), 1), 3))
    const { found } = yield* cloud.stored.read()
    assert.equal(new Set(found.map((each) => each.rev)).size, 30)
  },
  optimistic
)
