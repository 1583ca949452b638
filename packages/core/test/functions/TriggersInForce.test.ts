/** Deploys that add, change or remove a trigger. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Option, Schedule, Schema } from "effect"
import { Clerks, keepTotal, orderOptions, program, Shops, Totals } from "../../../harness/orders.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { editDocument } from "../../src/operator/editing.ts"
import { ListTriggers } from "@distri/features/triggers/TriggerServices"
import { Execute } from "@distri/database/node/DatabaseServices"
import { Collection, db, History } from "../../src/index.ts"
import { bodyOf, type Cloud, onDisk, test } from "./mutations.ts"
import { later } from "./referring.ts"

type Options = Parameters<Cloud["start"]>[1]
type Node = Cloud["leader"]

const Before = Collection.make("orders", orderOptions)
const earlier = { collections: [Shops, Clerks, Before, Totals] }
const add = bodyOf(Effect.as(db(Before).add({ shop: "s", cents: 1 }), "done"))
const deletion = { _tag: "DeleteDocuments", collection: "orders", filter: { cents: 0 } } as const

const until = <A, E>(effect: Effect.Effect<A, E>, isDone: (value: A) => boolean) =>
  Effect.repeat(effect, { until: isDone, schedule: Schedule.spaced("50 millis"), times: 600 }).pipe(
    Effect.map((last) => assert.isTrue(isDone(last), JSON.stringify(last)))
  )

const toolsFor = Effect.fnUntraced(function* (cloud: Cloud) {
  const { client } = cloud
  const nodes: Array<Node> = [...cloud.nodes]
  let log = ""
  const on = (at: number) => ({ node: nodes[at]!.node.address })
  const dissent = Effect.map(client.call(ListTriggers, { asksOthers: true }), (all) =>
    [...new Set(all.flatMap((each) => each.dissent))].join()
  )
  yield* cloud.run(bodyOf(db(Shops).add({ _id: "s" })))
  return {
    nodes,
    on,
    deploy: Effect.fnUntraced(function* (at: number, options: Options) {
      yield* nodes[at]!.stop
      nodes[at] = yield* cloud.start(nodes[at]!.port, {
        ...options,
        ...(nodes.length === 1 && onDisk)
      })
      yield* Effect.sleep("10 seconds")
    }),
    shows: (text: string) => until(dissent, (it) => (text ? it.includes(text) : it === "")),
    logs: (text: string, times = 1) =>
      until(
        Effect.sync(() => (log += cloud.takeLog())),
        (all) => all.split(text).length > times
      ),
    writeDirectly: (at: number) =>
      Effect.match(client.call(Execute, { operation: deletion }, on(at)), {
        onSuccess: () => "done",
        onFailure: ({ message }) => message
      }),
    total: Effect.map(
      client.collection(Totals).get("s"),
      (it) => Option.getOrUndefined(it)?.document.cents
    )
  }
})

onPostgres(test)(
  "[TG9] a canary blocks no write, and its trigger comes into force with the last node",
  function* (cloud) {
    const { deploy, logs, on, shows, total, writeDirectly } = yield* toolsFor(cloud)
    yield* deploy(0, program())
    yield* shows(`${on(2).node} lacks it`)
    assert.deepEqual([yield* cloud.run(add, on(0)), yield* cloud.run(add, on(2))], ["done", "done"])
    assert.deepEqual([yield* total, yield* writeDirectly(2)], [1, "done"])
    yield* deploy(0, earlier)
    assert.equal(yield* writeDirectly(1), "done")

    for (const at of [0, 1, 2]) yield* deploy(at, program())
    yield* logs(`"order-history", "total" of "orders" are now in force on all nodes`)
    yield* shows("")
    // The node's definition counts, whichever the handler uses.
    yield* cloud.run(add)
    assert.equal(yield* total, 2)
  },
  { ...earlier, size: 3 }
)

onPostgres(test)(
  "[TG9] no node skips a trigger in force, until the last one that declares it has gone",
  function* (cloud) {
    const { deploy, logs, on, shows, total, writeDirectly } = yield* toolsFor(cloud)
    yield* shows("")
    for (const at of [0, 1]) yield* deploy(at, earlier)
    yield* shows(`${on(0).node} lacks it`)
    assert.include(yield* writeDirectly(0), "a direct write would skip")
    assert.notEqual(yield* cloud.run(add, on(0)), "done")
    yield* logs(`this node is without the triggers "order-history", "total" of "orders"`)
    for (let count = 0; count < 6; count++) assert.equal(yield* cloud.run(add), "done")
    assert.equal(yield* total, 6)
    const edit = {
      _tag: "AddDocument",
      collection: "orders",
      document: { shop: "s", cents: 1 }
    } as const
    for (let count = 0; count < 6; count++) yield* editDocument(cloud.client, edit, {})
    assert.equal(yield* total, 12)

    yield* deploy(2, earlier)
    // On both nodes that kept running, whichever has made the change.
    yield* logs("no longer in force, because no running node declares them; if they come back", 2)
    assert.deepEqual([yield* cloud.run(add), yield* writeDirectly(0)], ["done", "done"])
  },
  { ...program(), size: 3 }
)

test(
  "[TG9] a single node removes a trigger by starting without it",
  function* (cloud) {
    const { nodes, shows } = yield* toolsFor(cloud)
    yield* shows("")
    yield* Effect.andThen(nodes[0]!.stop, cloud.start(nodes[0]!.port, { ...earlier, ...onDisk }))
    assert.include(cloud.takeLog(), "no longer in force")
    assert.equal(yield* cloud.run(add), "done")
  },
  { ...program(), ...onDisk }
)

test(
  "[TG9] a leader that lacks a trigger in force lets a large cascade wait",
  function* (cloud) {
    const { deploy, logs, on, shows } = yield* toolsFor(cloud)
    yield* Effect.andThen(cloud.run(add), shows(""))
    const seeds = [cloud.leader.node.address]
    yield* cloud.start(7402, { ...program(), voter: false, seeds })
    yield* deploy(0, earlier)
    yield* cloud.run(bodyOf(later(db(Shops).delete("s"))), on(0))
    yield* logs("so it does not write that collection")
    assert.equal(yield* cloud.client.documents.count("orders"), 1)
    yield* deploy(0, program())
    assert.deepEqual(yield* cloud.run(bodyOf(db(Totals).find({}))), [{ _id: "s", cents: 0 }])
  },
  { ...program(), ...onDisk }
)

const declaring = (on: Array<Collection.TriggerAction>, fields: Array<"cents" | "note">) => {
  const of = Collection.make("orders", { ...orderOptions, triggers: [{ name: "total", on }] })
  const history = History.make("order-history", { of, fields, retention: "1 day" })
  const layers = of.trigger("total", keepTotal)
  return { collections: [Shops, Clerks, of, Totals, history], layers }
}

for (const [what, wider] of [
  ["an action", declaring(["add", "delete"], ["cents"])],
  ["a field", declaring(["add"], ["cents", "note"])]
] as const)
  test(
    `[TG9] a declaration with ${what} more replaces the one in force when all nodes have it`,
    function* (cloud) {
      const { deploy, on, shows } = yield* toolsFor(cloud)
      yield* deploy(0, wider)
      yield* shows(`${on(0).node} declares it differently`)
      for (const at of [0, 1]) assert.equal(yield* cloud.run(add, on(at)), "done")
      for (const at of [1, 2]) yield* deploy(at, wider)
      yield* shows("")
      yield* deploy(0, declaring(["add"], ["cents"]))
      assert.notEqual(yield* cloud.run(add, on(0)), "done")
    },
    { ...declaring(["add"], ["cents"]), size: 3 }
  )

test(
  "[TG9] a compute-only node that lacks the collection does not write it, and lifts nothing",
  function* (cloud) {
    const { logs, shows } = yield* toolsFor(cloud)
    yield* shows("")
    const small = yield* cloud.start(7402, { voter: false, seeds: [cloud.leader.node.address] })
    const Bare = Collection.make("orders", { document: orderOptions.document })
    const adding = bodyOf(Effect.as(db(Bare).add({ shop: "s", cents: 1 }), "done"))
    assert.notEqual(yield* cloud.run(adding, { node: small.node.address }), "done")
    yield* logs("this node is without the triggers")
    yield* shows("")
  },
  program()
)

const notes = { document: Schema.Struct({ _id: Schema.String, until: Schema.Date }) }

test(
  "[TG1] a trigger on deletes replaces an expiry, which cannot come back",
  function* (cloud) {
    const { deploy, shows } = yield* toolsFor(cloud)
    const Notes = Collection.make("notes", { ...notes, triggers: ["a"] })
    yield* deploy(0, { collections: [Notes], layers: Notes.trigger("a", () => Effect.void) })
    const alter = { _tag: "AlterCollection", collection: "notes" } as const
    assert.notProperty(yield* cloud.client.documents.describe("notes"), "expires")
    yield* shows("")
    const again = cloud.client.documents.execute({ ...alter, expires: "until" })
    assert.include((yield* Effect.flip(again)).message, "an expiry would skip")
  },
  { ...onDisk, collections: [Shops, Collection.make("notes", { ...notes, expires: "until" })] }
)
