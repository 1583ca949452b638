/** The leader runs mutations one after the other. `simulated` compares each adopted state with a follower's. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Database } from "@distri/database/node/Database"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { Collection, db } from "../../src/index.ts"
import { address } from "../../../harness/cloud.ts"
import { compute } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import {
  type Body,
  bodyOf,
  type Cloud,
  Items,
  items,
  many,
  Run,
  RunToo,
  tagOf,
  test
} from "./mutations.ts"
import * as Topics from "./topics.ts"

const three = { size: 3 }
const upTo = (length: number) => Array.from({ length }, (_, at) => at + 1)

function* next() {
  const count = (yield* items.getOrFail("tea")).count + 1
  yield* items.update("tea", { set: { count } })
  return count
}

const setTo = (count: number) => bodyOf(items.update("tea", { set: { count } }))

/** The first mutation enables the language. */
const addTea = (cloud: Cloud) => cloud.run(bodyOf(items.add({ _id: "tea", count: 0 })))

/** Counts the runs of `body`. */
const counted = (body: Body) => {
  const counter = { runs: 0, body: () => (counter.runs++, body()) }
  return counter
}

/** Each service remembers whether it pauses, so a pausing body gets its own. */
const runToo = ({ client, payloadOf }: Cloud, body: Body) =>
  tagOf(client.call(RunToo, payloadOf(body)))

for (const size of [1, 3])
  test(
    `[FN60] mutations on one document run once each, on ${size} nodes`,
    function* (cloud) {
      yield* addTea(cloud)
      const counter = counted(next)
      const counts = yield* many(20, Effect.replicateEffect(cloud.run(counter.body), 3))
      assert.sameMembers(counts.flat(), upTo(60))
      assert.equal(counter.runs, 60)
    },
    { size }
  )

test(
  "[FN60] a mutation sees the uncommitted writes of a client",
  function* (cloud) {
    yield* addTea(cloud)
    const counter = counted(next)
    const plain = Effect.replicateEffect(cloud.stored.update("tea", { inc: { count: 1000 } }), 10)
    const mutating = many(3, Effect.replicateEffect(cloud.run(counter.body), 10))
    yield* Effect.all([plain, mutating], { concurrency: 2 })
    assert.deepEqual([yield* cloud.countOf("tea"), counter.runs], [10_030, 30])
  },
  three
)

Topics.test("[FN60] blocks of transact on the leader run once each", function* ({ nodes, run }) {
  yield* run(bodyOf(items.add({ _id: "tea", count: 0 })))
  const transact = yield* Effect.provideContext(LocalMutations.make, nodes[0]!)
  const counter = counted(next)
  const counting = Effect.flatMap(transact("next", Effect.gen(counter.body)), Effect.fromResult)
  assert.sameMembers(yield* many(10, counting), upTo(10))
  assert.equal(counter.runs, 10)
})

function* publishing() {
  yield* Topics.Numbers.publish(yield* next())
}

Topics.test("[FN60] a consumer on the leader does not conflict with mutations", function* (cloud) {
  yield* cloud.run(bodyOf(items.add({ _id: "tea", count: 0 })))
  const counter = { runs: 0 }
  function* handler(number: number) {
    counter.runs += 1
    yield* next()
    yield* Topics.append("seen", number)
  }
  yield* cloud.consume(Topics.Numbers.consume("counter", handler))
  // Its first run is optimistic.
  yield* Effect.andThen(cloud.publish(0), cloud.awaitList("seen", 1))
  yield* many(5, Effect.replicateEffect(cloud.run(publishing), 6))
  assert.lengthOf(yield* cloud.awaitList("seen", 31), 31)
  assert.equal(counter.runs, 31)
})

test("[FN60] a handler that pauses continues, and does not start again", function* (cloud) {
  yield* addTea(cloud)
  const counter = counted(bodyOf(Effect.tap(Effect.gen(next), Effect.sleep(50))))
  const [, count] = yield* Effect.all([cloud.run(next), runToo(cloud, counter.body)], {
    concurrency: 2
  })
  assert.deepEqual([count, counter.runs], [2, 1])
})

test("[FN60] [FN2] a paused handler notices a write that has followed it in the same tick", function* (cloud) {
  yield* addTea(cloud)
  const slowly = bodyOf(Effect.tap(Effect.gen(next), Effect.sleep(50)))
  const calls = [cloud.run(next), runToo(cloud, slowly), cloud.run(next)]
  assert.deepEqual(yield* Effect.all(calls, { concurrency: 3 }), [1, 3, 2])
})

const Notes = Collection.make("notes", {
  document: Schema.Struct({
    _id: Schema.String,
    state: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("open")))
  })
})

test("[FN60] [DB70] a filter finds a default that an uncommitted mutation has removed", function* (cloud) {
  const notes = db(Notes)
  const countOpen = bodyOf(notes.count({ state: "open" }))
  yield* cloud.run(bodyOf(notes.add({ _id: "n", state: "closed" })))
  // The second count finds the census complete, and so does not pause.
  yield* Effect.replicateEffect(cloud.run(countOpen), 2)
  const unset = bodyOf(notes.update("n", { unset: ["state"] }))
  const calls = [cloud.run(unset), cloud.run(countOpen)]
  assert.deepEqual(yield* Effect.all(calls, { concurrency: 2 }), [null, 1])
})

test("[FN60] the others commit if one mutation makes their entry too large", function* (cloud) {
  yield* addTea(cloud)
  const Wide = Collection.make("wide", {
    document: Schema.Struct({
      _id: Schema.String,
      fields: Schema.Record(Schema.String, Schema.Int)
    })
  })
  yield* cloud.client.collection(Wide).create
  const fields = Object.fromEntries(upTo(2000).map((at) => [`${at}`.padEnd(200, "x"), 0]))
  const wide = bodyOf(Effect.replicateEffect(db(Wide).add({ fields }), 3))
  const calls = [cloud.run(next), cloud.run(wide), cloud.run(next)]
  assert.sameMembers(yield* Effect.all(calls, { concurrency: 3 }), [1, "ServiceFailed", 2])
})

test("[FN60] [LI35] slow handlers of one tick let timers run between them", function* (cloud) {
  yield* addTea(cloud)
  const slow = bodyOf(Effect.andThen(items.find({ filter: { code: "x" } }), compute(15)))
  const clock = yield* Effect.clockWith(Effect.succeed)
  let [lastMs, gapMs] = [clock.currentTimeMillisUnsafe(), 0]
  const tick = Effect.sync(() => {
    gapMs = Math.max(gapMs, clock.currentTimeMillisUnsafe() - lastMs)
    lastMs = clock.currentTimeMillisUnsafe()
  })
  yield* Effect.race(many(30, cloud.run(slow)), Effect.forever(Effect.delay(tick, 1)))
  assert.isBelow(gapMs, 70)
})

test("[FN60] [FN4] serial mutations do not starve a client's transaction", function* (cloud) {
  yield* addTea(cloud)
  yield* Effect.forkChild(Effect.forever(Effect.delay(cloud.run(next), 20)))
  const slow = cloud.client.transaction((tx) =>
    Effect.gen(function* () {
      const own = tx.collection(Items)
      const { count } = Option.getOrThrow(yield* own.get("tea"))
      yield* Effect.sleep(100)
      yield* own.update("tea", { set: { count: count + 1000 } })
    })
  )
  yield* Effect.timeout(slow, "3 seconds")
  assert.isAtLeast((yield* cloud.countOf("tea"))!, 1000)
})

const isolateLeader = ({ leader: { port }, network }: Cloud) =>
  network.block((from, to) => from === port || to === port)

const onLeader = (cloud: Cloud, service: typeof Run, body: Body, timeout: number) =>
  tagOf(
    cloud.client.call(service, cloud.payloadOf(body), { node: address(cloud.leader.port), timeout })
  )

test(
  "[FN61] no read and no retry sees an uncommitted mutation",
  function* (cloud) {
    yield* addTea(cloud)
    let database!: Database["Service"]
    yield* cloud.run(bodyOf(Database.useSync((own) => void (database = own))))
    yield* isolateLeader(cloud)
    const options = { node: address(cloud.leader.port), timeout: 100, idempotencyKey: "k" }
    const call = cloud.run(next, options)
    assert.isString(yield* call)
    assert.isString(yield* call)
    assert.isNotEmpty(database.host!.uncommittedChanges())
    const found = yield* database.documents.get("items", "tea", { consistency: "local" })
    assert.equal(Option.getOrThrow(found).document["count"], 0)
  },
  three
)

long(test)(
  "[FN61] a paused handler that has read a lost write commits nothing from it",
  function* (cloud) {
    yield* addTea(cloud)
    yield* isolateLeader(cloud)
    // The new leader's first entry is empty, so its write gets the revision of the second lost one.
    for (const count of [98, 99]) yield* onLeader(cloud, Run, setTo(count), 30)
    const healed = Latch.makeUnsafe()
    const seen: Array<number> = []
    function* copying() {
      const { count } = yield* items.getOrFail("tea")
      seen.push(count)
      yield* healed.await
      yield* items.add({ _id: "copy", count })
    }
    const copy = yield* Effect.forkChild(onLeader(cloud, RunToo as never, copying, 30_000))
    yield* Effect.sleep("5 seconds")
    const follower = cloud.nodes.find((each) => each !== cloud.leader)!
    yield* cloud.run(setTo(7), { node: address(follower.port) })
    yield* cloud.network.block(() => false)
    yield* Effect.andThen(Effect.sleep("3 seconds"), healed.open)
    // The call is pinned to the former leader, which sends it away.
    assert.equal(yield* Fiber.join(copy), "NotReady")
    assert.deepEqual([seen, yield* cloud.countOf("copy")], [[99], undefined])
  },
  three
)

function* blind() {
  yield* items.update("tea", { inc: { count: 1 } })
}

for (const [kind, body] of Object.entries({ read: next, "only write": blind }))
  test(
    `[FN62] a slow mutation is not starved by those on another node that ${kind} its document`,
    function* (cloud) {
      yield* addTea(cloud)
      const follower = cloud.nodes.find((each) => each !== cloud.leader)!
      const fast = cloud.run(body, { node: address(follower.port) })
      yield* Effect.forkChild(Effect.forever(Effect.delay(fast, 100)))
      const slowly = Effect.tap(Effect.gen(next), Effect.sleep(300))
      assert.isNumber(yield* cloud.run(bodyOf(slowly), { timeout: "3 seconds" }))
    },
    three
  )
