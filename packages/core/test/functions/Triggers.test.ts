/** Triggers. The command line has its tests in `cli`, with the model test of all entry points. */
// @module-tag long
import { date } from "@distri/store/value/Compare"
import { assert, it } from "@effect/vitest"
import { type Context, DateTime, Effect, Layer, Option, Schedule, Schema, Stream } from "effect"
import { onEngines, onPostgres } from "../../../harness/tags.ts"
import { Migrate } from "@distri/features/upgrades/DataServices"
import { References } from "@distri/database/node/references/references"
import { Triggers } from "@distri/database/node/triggers/triggers"
import { Collection, db, Topic } from "../../src/index.ts"
import { bodyOf, type Cloud, many, once, test } from "./mutations.ts"
import { later, untilSwept } from "./referring.ts"
import { range } from "./topics.ts"
import {
  type Change,
  Clerks,
  collections,
  keepTotal,
  orderOptions,
  Orders,
  program,
  Shops,
  Totals
} from "../../../harness/orders.ts"

const { Int, String: _id } = Schema
const [orders, shops] = [db(Orders), db(Shops)]

const order = (id: string, cents: number) => ({ _id: id, shop: "s", cents })
const set = (cents: number) => orders.update("a", { set: { cents } })

const run = (cloud: Cloud, ...steps: Array<Effect.Effect<unknown, unknown, unknown>>) =>
  cloud.run(bodyOf(Effect.as(Effect.all(steps), "done")))
const open = (cloud: Cloud) =>
  run(cloud, shops.add({ _id: "s" }), orders.add({ _id: "a", shop: "s", cents: 1 }))
const totalOf = ({ client }: Cloud) =>
  Effect.map(client.collection(Totals).get("s"), (it) => Option.getOrUndefined(it)?.document.cents)
const until = <A, E>(effect: Effect.Effect<A, E>, isDone: (value: A) => boolean) =>
  Effect.repeat(effect, { until: isDone, schedule: Schedule.spaced("50 millis") })

/** A program whose trigger also lists its calls. */
const observed = () => {
  const seen: Array<string> = []
  const note = ({ after, before, id, isCascade }: Change) =>
    Effect.sync(() => seen.push(`${id} ${before?.cents}>${after?.cents}${isCascade ? " c" : ""}`))
  return { seen, options: program(note) }
}

const plain = { document: Schema.Struct({ _id, until: Schema.Date }) }
const nothing = () => Effect.void
const start = (options: object, ...names: Array<string>) => {
  const made: any = Collection.make("notes", { ...plain, ...options })
  const layers = Layer.mergeAll(Layer.empty, ...names.map((name) => made.trigger(name, nothing)))
  const context = Effect.runSync(Effect.scoped(Layer.build(layers as never as Layer.Layer<never>)))
  return new Triggers([made], new References([made]), context as Context.Context<never>)
}

it.each([
  [{ triggers: ["a"] }, [], `the trigger "a" of "notes" has no handler on this node`],
  [{ triggers: ["a"] }, ["a", "b"], `the trigger "b" of "notes" would never run`],
  [{}, ["a"], `add "a" to the option triggers`],
  [{ triggers: ["a"] }, ["a", "a"], "has two handlers"],
  [{ triggers: ["a", "a"] }, ["a"], "is declared twice"],
  [{ triggers: [nothing] }, [], "the option triggers of"],
  [{ triggers: [{ name: "a", events: ["add"] }] }, ["a"], `did you mean "on"?`],
  [{ triggers: [{ name: "a", on: ["insert"] }] }, ["a"], `list some of "add", "update"`],
  [{ triggers: ["a"], expires: "until" }, ["a"], "would miss the documents that expire"]
])("[TG1] a node does not start with %j and the handlers %j", (options, names, message) => {
  assert.throws(() => start(options, ...names), TypeError, message)
})

it("[TG1] a collection that expires may have a trigger on adds and updates", () => {
  const triggers = [{ name: "a", on: ["add", "update"] }]
  assert.lengthOf(start({ triggers, expires: "until" }, "a").all, 1)
})

test("[TG1] a node does not write a collection with triggers that it does not list", function* (cloud) {
  const Notes = Collection.make("notes", { ...plain, triggers: ["a"] })
  assert.equal(yield* run(cloud, db(Notes).add({ until: date(0) })), "ServiceFailed")
  assert.include(cloud.takeLog(), "notes has triggers, which this node does not know")
})

{
  const { options, seen } = observed()
  test(
    "[TG2] each method of db fires once for each document that it changes",
    function* (cloud) {
      const cases = [
        [orders.addAll([order("b", 2), order("c", 3)]), "b undefined>2,c undefined>3"],
        [orders.update("a", { inc: { cents: 4 } }), "a 1>5"],
        [orders.update("a", { set: { cents: 5 } }), ""],
        [orders.updateAll({ cents: { $lt: 4 } }, { mul: { cents: 10 } }), "b 2>20,c 3>30"],
        [orders.replace(order("d", 7), { upsert: true }), "d undefined>7"],
        [orders.findOneAndUpdate({ cents: 7 }, { set: { cents: 8 } }), "d 7>8"],
        [Effect.ignore(orders.add(order("d", 9))), ""],
        [orders.delete("d"), "d 8>undefined"],
        [orders.deleteAll({ cents: { $gt: 10 } }), "b 20>undefined,c 30>undefined"]
      ] as const
      yield* open(cloud)
      // The first mutation of each kind may run twice, to enable a language or to record an output.
      for (const cents of [-1, -1]) yield* run(cloud, orders.updateAll({}, { mul: { cents } }))
      for (const [write, expected] of cases) {
        seen.length = 0
        assert.equal(yield* run(cloud, write), "done")
        assert.equal(seen.join(), expected)
      }
      const inside = Effect.andThen(orders.add(order("e", 2)), db(Totals).getOrFail("s"))
      assert.deepEqual(yield* cloud.run(bodyOf(inside)), { _id: "s", cents: 7 })
    },
    options
  )
}

onEngines(test)(
  "[TG2] racing deletes count once, and racing updates all count",
  function* (cloud) {
    yield* open(cloud)
    const paused = Effect.andThen(orders.update("a", { inc: { cents: 1 } }), Effect.sleep(1))
    yield* many(12, run(cloud, paused))
    assert.equal(yield* totalOf(cloud), 13)
    yield* many(6, run(cloud, Effect.ignore(orders.delete("a")), Effect.sleep(1)))
    assert.equal(yield* totalOf(cloud), 0)
  },
  { ...program(), size: 3 }
)

onPostgres(test)(
  "[TG3] a write by id conflicts with a change of the document that its trigger has seen",
  function* (cloud) {
    yield* open(cloud)
    const meanwhile = yield* once(run(cloud, set(50)))
    yield* run(cloud, Effect.sleep(1), set(7), meanwhile)
    assert.equal(yield* totalOf(cloud), 7)
  },
  program()
)

const readThenWrite = Orders.trigger("total", function* ({ after }) {
  const found = yield* db(Totals).get("s")
  yield* Effect.yieldNow
  const cents = (Option.getOrUndefined(found)?.cents ?? 0) + after!.cents
  yield* db(Totals).replace({ _id: "s", cents }, { upsert: true })
})

test(
  "[TG2] the triggers of concurrent writes run one after the other",
  function* (cloud) {
    yield* open(cloud)
    const adds = range(5).map(() => orders.add({ shop: "s", cents: 10 }))
    yield* run(cloud, Effect.all(adds, { concurrency: "unbounded" }))
    assert.equal(yield* totalOf(cloud), 51)
  },
  { collections, layers: readThenWrite }
)

const Placed = Topic.make("placed", Schema.String)

test(
  "[TG2] a trigger's events commit with the write, or not at all",
  function* (cloud) {
    yield* open(cloud)
    yield* run(cloud, orders.add({ shop: "s", cents: 1 }), Effect.die("later"))
    const { collections: all } = yield* cloud.leader.node.stats
    assert.equal(all!.find(({ name }) => name.includes("events"))?.documents, 1)
  },
  program(({ id }) => Placed.publish(id))
)

test(
  "[TG4] the failure of a trigger aborts the transaction, even if the handler catches it",
  function* (cloud) {
    yield* open(cloud)
    const failing = orders.update("a", { set: { cents: -1 } })
    assert.equal(yield* run(cloud, Effect.ignoreCause(failing)), "ServiceFailed")
    assert.include(
      cloud.takeLog(),
      `the trigger "total" of "orders" has failed for "a", so nothing was written: negative`
    )
    const slow = Effect.timeoutOption(orders.update("a", { set: { cents: 99 } }), 10)
    assert.equal(yield* run(cloud, slow), "ServiceFailed")
    assert.include(cloud.takeLog(), "a write was interrupted before its triggers had ended")
    const returned = orders.update("a", { set: { cents: 13 } })
    assert.equal(yield* run(cloud, returned), "ServiceFailed")
    assert.equal(yield* totalOf(cloud), 1)
    assert.equal(yield* cloud.client.documents.count("orders", { cents: 1 }), 1)
  },
  program(({ after }) => {
    if (after!.cents < 0) return Effect.fail(new Error("negative"))
    if (after!.cents === 13) return Effect.succeed(new Error("returned, not raised"))
    return after!.cents === 99 ? Effect.sleep(1000) : Effect.void
  })
)

const counter = { document: Schema.Struct({ _id, n: Int }), triggers: ["echo"] } as const
const [Pings, Pongs] = [Collection.make("pings", counter), Collection.make("pongs", counter)]
const echo = (to: Collection.Any, copies: number) => (change: Collection.Change<{ n: number }>) =>
  change.after!.n === 0
    ? Effect.void
    : Effect.replicateEffect(db(to).add({ n: change.after!.n - 1 } as never), copies)

for (const copies of [1, 3])
  test(
    `[TG5] a loop of triggers names them, and stores nothing (${copies} writes in each)`,
    function* (cloud) {
      assert.equal(yield* run(cloud, db(Pings).add({ n: -1 })), "ServiceFailed")
      assert.include(
        cloud.takeLog(),
        `${copies === 1 ? "so nothing was written:" : "It was exceeded in"} the trigger "echo" of "pings", the trigger "echo" of "pongs"`
      )
      assert.equal(yield* cloud.client.documents.count("pings"), 0)
      assert.equal(yield* run(cloud, db(Pings).add({ n: copies === 1 ? 16 : 2 })), "done")
    },
    {
      collections: [Pings, Pongs],
      layers: Layer.merge(
        Pings.trigger("echo", echo(Pongs, copies)),
        Pongs.trigger("echo", echo(Pings, copies))
      )
    }
  )

onEngines(test)(
  "[TG6] direct writes are refused with the fix",
  function* (cloud) {
    yield* open(cloud)
    const { client } = cloud
    const Same = Collection.make("orders", orderOptions)
    const deletion = { _tag: "DeleteDocument", collection: "orders", id: "a" } as const
    const writes: Array<Effect.Effect<unknown, Error>> = [
      client.collection(Orders).add({ shop: "s", cents: 1 }),
      client.collection(Same).updateAll({}, { set: { cents: 2 } }),
      client.transaction((tx) => tx.collection(Orders).delete("a")),
      client.documents.execute({ _tag: "Batch", operations: [deletion] }),
      // Only an operator may skip them.
      client.documents.execute(deletion, { idempotencyKey: "k/unchecked" })
    ]
    for (const write of writes)
      assert.include(
        (yield* Effect.flip(write)).message,
        `"orders" has triggers ("order-history", "total"), which a direct write would skip; write it with db in a mutation`
      )
    assert.include((yield* Effect.flip(client.collection(Orders).drop)).message, "distri db drop")
    assert.equal(yield* client.documents.count("orders", { cents: 1 }), 1)
    assert.isNotEmpty(yield* Stream.runCollect(client.collection(Orders).stream({})))
  },
  program()
)

for (const [how, remove] of [
  ["small", (cloud: Cloud, to: any, id: string) => run(cloud, db(to).delete(id))],
  ["large", (cloud: Cloud, to: any, id: string) => run(cloud, later(db(to).delete(id)))],
  ["client's", ({ client }: Cloud, to: any, id: string) => client.collection(to).delete(id)]
] as const) {
  const { options, seen } = observed()
  onPostgres(test)(
    `[TG8] a ${how} cascade fires the triggers of what it clears and deletes`,
    function* (cloud) {
      const count = how === "small" ? 20 : 250
      const all = range(count).map((at) => ({ _id: `o${at}`, shop: "s", cents: 2, clerk: "c" }))
      yield* run(cloud, shops.add({ _id: "s" }), db(Clerks).add({ _id: "c" }), orders.addAll(all))
      yield* Effect.all([remove(cloud, Clerks, "c"), untilSwept(cloud)])
      assert.include(seen, `o${count - 1} 2>2 c`)
      assert.equal(
        yield* cloud.client.documents.count("order-history", { action: "update" }),
        count
      )
      yield* Effect.all([remove(cloud, Shops, "s"), untilSwept(cloud)])
      assert.include(seen, `o${count - 1} 2>undefined c`)
      assert.equal(yield* totalOf(cloud), 0)
      assert.equal(yield* cloud.client.documents.count("order-history"), 0)
    },
    options
  )
}

{
  let isBroken = true
  test(
    "[TG8] a large cascade waits for a trigger that fails, and says why",
    function* (cloud) {
      yield* open(cloud)
      yield* run(cloud, later(shops.delete("s")))
      yield* Effect.sleep("30 seconds")
      assert.include(cloud.takeLog(), `the trigger "total" of "orders" has failed for "a"`)
      assert.equal(yield* totalOf(cloud), 1)
      isBroken = false
      yield* untilSwept(cloud)
      assert.equal(yield* totalOf(cloud), 0)
    },
    program(({ after }) => (!after && isBroken ? Effect.die("broken") : Effect.void))
  )
}

const Recent = Collection.make("orders", {
  ...orderOptions,
  keep: { newest: 2, by: "cents" },
  triggers: ["total"]
})

onPostgres(test)(
  "[TG8] the deletes of a bound fire triggers",
  function* (cloud) {
    const all = [1, 2, 4, 8].map((cents) => ({ shop: "s", cents }))
    yield* run(cloud, shops.add({ _id: "s" }), db(Recent).addAll(all))
    yield* until(cloud.client.documents.count("orders"), (count) => count === 2)
    assert.equal(yield* totalOf(cloud), 12)
  },
  { collections: [Shops, Clerks, Recent, Totals], layers: Recent.trigger("total", keepTotal) }
)

const deploy = (cloud: Cloud, at: number, options: Parameters<Cloud["start"]>[1]) =>
  Effect.andThen(cloud.nodes[at]!.stop, cloud.start(cloud.nodes[at]!.port, options))

test(
  "[TG2] an upgrade fires nothing, and a trigger gets documents in their current form",
  function* (cloud) {
    const Old = Schema.Struct({ _id, euros: Int })
    const options = {
      document: Schema.Struct({
        _id,
        cents: Int,
        made: Schema.Date.pipe(Schema.withDecodingDefaultKey(DateTime.nowAsDate))
      }),
      upgrades: [Collection.upgrade(Old, ({ euros }) => ({ cents: 100 * euros }))]
    }
    const Prices = Collection.make("prices", { ...options, triggers: ["note"] })
    const stored = cloud.client.collection(Collection.make("prices", { document: Old }))
    yield* stored.create
    // A new schema would be refused beside these documents, which an older node may still write.
    yield* cloud
      .start(7404, { collections: [Collection.make("prices", options)], voter: false })
      .pipe(Effect.flatMap(({ stop }) => stop))
    yield* stored.addAll(["a", "b"].map((id) => ({ _id: id, euros: 1 })))
    yield* cloud.client.documents.execute({
      _tag: "AddDocument",
      collection: "prices",
      document: { _id: "invalid" }
    })
    const seen = new Set<string>()
    const layers = Prices.trigger("note", ({ after, before, id }) =>
      Effect.sync(() => seen.add(`${id} ${before?.cents}>${after?.cents}`))
    )
    for (const at of range(3)) yield* deploy(cloud, at, { collections: [Prices], layers })
    yield* run(cloud, db(Prices).update("a", { inc: { cents: 5 } }))
    yield* Stream.runDrain(cloud.client.stream(Migrate, { collection: "prices", force: true }))
    assert.equal(yield* cloud.client.documents.count("prices", { cents: { $gte: 100 } }), 2)
    // Its trigger may have counted it, before the schema changed.
    const repair = db(Prices).replace({ _id: "invalid", cents: 3, made: date(0) })
    for (const write of [repair, db(Prices).delete("invalid")]) {
      assert.equal(yield* run(cloud, write), "ServiceFailed")
      assert.match(cloud.takeLog(), /for "invalid".*does not match the schema[^]*--unchecked/)
    }
    assert.deepEqual([...seen], ["a 100>105"])
  },
  { size: 3 }
)

test(
  "[TG1] a handler does not write with triggers that the node's definition lacks",
  function* (cloud) {
    assert.equal(yield* open(cloud), "ServiceFailed")
    assert.include(cloud.takeLog(), "list this definition of it")
  },
  { collections: [Shops, Clerks, Collection.make("orders", orderOptions)] }
)

test(
  "[TG2] currentDate keeps its offset, and follows the clock on a quiet cloud",
  function* (cloud) {
    yield* open(cloud)
    yield* Effect.sleep("1 minute")
    const lease = orders.update("a", { currentDate: { seen: "30 seconds" } })
    const follower = cloud.nodes.find((each) => each !== cloud.leader)!.node.address
    yield* cloud.run(bodyOf(Effect.andThen(Effect.sleep(1), lease)), { node: follower })
    const { seen } = Option.getOrThrow(yield* cloud.client.collection(Orders).get("a")).document
    assert.closeTo(+seen! - +(yield* DateTime.nowAsDate), 30_000, 1000)
    const { found } = yield* cloud.client.documents.read({ collection: "order-history" })
    assert.lengthOf(found, 2)
    for (const { document } of found) assert.equal(+document["until"]! - +document["at"]!, 300_000)
  },
  { ...program(), size: 3 }
)
