/** What an updating import makes of lists, and of rows that may be from before an upgrade. `importModel` has the rest. */
// @module-tag long
import { Client, Collection } from "@distri/core"
import { sendBatch } from "@distri/core/operator/bulkEditing"
import { DistriNode } from "@distri/node"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { startNode } from "./inProcess.ts"

const { Int, optionalKey, String: Text, Struct } = Schema
const inKilograms = { _id: Text, name: Text, weight: Int }

const Products = Collection.make("products", {
  document: Struct({ ...inKilograms, version: Schema.tag(2) }),
  upgrades: [
    Collection.upgrade(Struct(inKilograms), (old) => ({
      ...old,
      weight: old.weight * 1000,
      version: 2
    }))
  ]
})
const weighed = { _id: Text, unit: Schema.Literals(["g", "kg"]), weight: Int }
const Parcels = Collection.make("parcels", {
  document: Struct({ ...weighed, version: Schema.tag(2) }),
  upgrades: [
    Collection.upgrade(Struct(weighed), (old) => ({
      unit: "g",
      weight: old.unit === "kg" ? old.weight * 1000 : old.weight,
      version: 2
    }))
  ]
})
const at = Int.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => Date.now())))
const Visits = Collection.make("visits", {
  document: Struct({ _id: Text, at, steps: Schema.Array(Struct({ page: Text, at })) })
})
const seed = Schema.Finite.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => Math.random())))
const Samples = Collection.make("samples", {
  document: Struct({ ...inKilograms, seed, version: Schema.tag(2) }),
  upgrades: [
    Collection.upgrade(Struct(inKilograms), (old) => ({
      ...old,
      weight: old.weight * 1000,
      version: 2
    }))
  ]
})
const Customers = Collection.make("customers", {
  document: Struct({
    _id: Text,
    plan: Text.pipe(Schema.withConstructorDefault(Effect.succeed("free")))
  }),
  upgrades: [Collection.upgrade(Struct({ _id: Text }), () => ({ plan: "lifetime" }))]
})
const Orders = Collection.make("orders", {
  document: Struct({
    _id: Text,
    lines: Schema.Array(Struct({ item: Text, note: optionalKey(Text) }))
  })
})

const update = (collection: string) => `db import ${collection} --on-conflict update`

it.live("[CM32] an update converts an old row, and refuses one that may be old or new", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* startNode({ collections: [Products] })
    const command = update("products")
    const products = Effect.map(json("db find products"), (all) =>
      all.map(({ name, weight }) => `${name} ${weight}`).join()
    )
    yield* succeed("db import products --unchecked", { stdin: "_id,name,weight\na,x,2\nb,y,5" })
    assert.include(yield* error(command, { stdin: "_id,weight\na,3" }), "--assume-current")
    assert.include(
      yield* error(`${command} --assume-current`, { stdin: "_id,weight\na,2" }),
      "despite"
    )
    const converting = yield* succeed(command, { stdin: "_id,weight\na,3\nb,5" })
    assert.include(converting.stderr, "2 rows in an earlier schema")
    assert.equal(yield* products, "x 3000,y 5")

    yield* succeed("migrate")
    yield* succeed(command, { stdin: "_id,name,weight\na,lamp,3\nb,y,5" })
    for (const stdin of [
      "_id,weight\na,4",
      "_id,weight\na,4\nb,5",
      "_id,weight\na,4\nb,5000",
      "_id,name,weight\na,lamp,4",
      "_id,weight,version\na,4,"
    ])
      assert.match(yield* error(command, { stdin }), /line 2: .*"weight".*\n *nothing was written/)
    assert.equal(yield* products, "lamp 3000,y 5000")

    yield* succeed(`${command} --assume-current`, { stdin: "_id,weight\na,2500" })
    yield* succeed(command, { stdin: "_id,weight,version\nb,5,2" })
    yield* succeed(`${command} --assume-current`, { stdin: "_id,name,weight\nc,z,7" })
    yield* succeed(command, { stdin: "_id,name\nb,vase" })
    assert.equal(yield* products, "lamp 2500,vase 5,z 7")
  })
)

it.live("[CM32] a partial export has the tag if it has a field that an upgrade converts", () =>
  Effect.gen(function* () {
    const { json, succeed, text } = yield* startNode({ collections: [Products] })
    yield* succeed('db add products {"_id":"a","name":"x","weight":2000}')
    assert.notInclude(yield* text("db export products --fields name"), "version")
    for (const [format, weight] of [
      ["csv", 2001],
      ["jsonl", 2002]
    ] as const) {
      const file = yield* text(`db export products --fields weight --format ${format}`)
      yield* succeed(update("products"), { stdin: file.replace(/200\d/, String(weight)) })
      assert.include((yield* json("db find products"))[0], { weight })
    }
  })
)

it.live("[CM32] a value is in doubt if its upgrade depends on another field", () =>
  Effect.gen(function* () {
    const { error, succeed } = yield* startNode({ collections: [Parcels] })
    yield* succeed('db add parcels {"_id":"a","unit":"kg","weight":2} --unchecked')
    yield* succeed("migrate")
    const refusal = yield* error(update("parcels"), { stdin: "_id,weight\na,3" })
    assert.include(refusal, 'converts "weight"')
    yield* succeed(update("parcels"), { stdin: "_id,unit,weight\na,g,3" })
  })
)

it.live("[CM32] an old export does not replace a migrated default that reads the clock", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* startNode({ collections: [Visits] })
    const command = update("visits")
    yield* succeed('db add visits {"_id":"a","steps":[{"page":"home"}]} --unchecked')
    yield* succeed("migrate")
    const migrated = yield* json("db find visits")
    assert.include(yield* error(command, { stdin: "_id,at\na," }), 'no value for "at"')
    const withList = { stdin: '{"_id":"a","steps":[{"page":"home"}]}' }
    assert.include(yield* error(command, withList), 'no value for "steps.0.at"')
    yield* succeed(`${command} --ignore-blanks`, { stdin: "_id,at\na," })
    assert.deepEqual(yield* json("db find visits"), migrated)

    yield* succeed(command, { stdin: "_id,at\na,1" })
    yield* succeed(`${command} --assume-current`, { stdin: "_id,at\na," })
    assert.isAbove((yield* json("db find visits"))[0].at, 1)
  })
)

it.live("[CM32] a blank for a random default is no sign of an earlier schema", () =>
  Effect.gen(function* () {
    const { error, succeed } = yield* startNode({ collections: [Samples] })
    yield* succeed('db add samples {"_id":"a","name":"x","weight":2} --unchecked')
    const refusal = yield* error(update("samples"), { stdin: "_id,weight,seed\na,2500," })
    assert.include(refusal, "from before or after")
  })
)

it.live("[CM32] an update is refused while the nodes have different upgrades", () =>
  Effect.gen(function* () {
    const Before = Collection.make("products", { document: Struct(inKilograms) })
    const { address, succeed } = yield* startNode({ collections: [Before] })
    yield* succeed('db add products {"_id":"a","name":"x","weight":2}')
    const { error } = yield* startNode({ name: "beta", seeds: [address], collections: [Products] })
    const refusal = yield* error(update("products"), { stdin: "_id,weight\na,3" })
    assert.include(refusal, "finish the deploy")
  })
)

it.live("[CM32] a node refuses a batch that was made for other upgrades", () =>
  Effect.gen(function* () {
    const { address } = yield* startNode({ collections: [Products] })
    const load = {
      _tag: "Load",
      collection: "products",
      operations: [],
      origin: "import",
      onConflict: "replace",
      awaited: [],
      earlier: []
    } as const
    const refusal = yield* Client.use((client) => Effect.flip(sendBatch(client, load, false))).pipe(
      Effect.provide(
        Layer.provide(Client.layer({ seeds: [address], operator: true }), DistriNode.layer)
      )
    )
    assert.include(refusal.message, "other upgrades")
  })
)

it.live("[CM32] an empty cell does not undo a backfill", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* startNode({ collections: [Customers] })
    const [command, file] = [update("customers"), { stdin: "_id,plan\na," }]
    yield* succeed('db add customers {"_id":"a"} --unchecked')
    yield* succeed(command, file)
    yield* succeed("migrate")
    assert.include(yield* error(command, file), 'converts "plan"')
    yield* succeed(`${command} --ignore-blanks`, file)
    assert.deepEqual(yield* json("db find customers"), [{ _id: "a", plan: "lifetime" }])
  })
)

it.live("[CM30] a list is one value, with or without a schema", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* startNode({ collections: [Orders] })
    const order = { _id: "a", lines: [{ item: "lamp" }, { item: "vase", note: "fragile" }] }
    for (const collection of ["orders", "plain"]) {
      const command = update(collection)
      yield* succeed(command, { stdin: JSON.stringify(order) })
      yield* succeed(command, { stdin: "_id,lines.0.note\na," })
      yield* succeed(`${command} --ignore-blanks`, { stdin: "_id,lines.1.note\na," })
      for (const stdin of ["_id,lines.1.note\na,", "_id,lines.0.note\na,new"])
        assert.include(yield* error(command, { stdin }), 'a part of the list "lines"')
      assert.include(yield* error(command, { stdin: "_id,lines.note\na,new" }), '"lines.note"')
      assert.deepEqual(yield* json(`db find ${collection}`), [order])
    }
    const stdin = '{"_id":"a","lines":[{"item":"rug","note":null}]}'
    yield* succeed(`${update("orders")} --ignore-blanks`, { stdin })
    assert.deepEqual(yield* json("db find orders"), [{ _id: "a", lines: [{ item: "rug" }] }])
  })
)
