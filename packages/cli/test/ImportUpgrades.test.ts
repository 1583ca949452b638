/** What an updating import makes of lists, and of rows that may be from before an upgrade. `importModel` has the rest. */
// @module-tag long
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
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
    assert.include(
      yield* error(command, { stdin: "_id,weight\na,3" }),
      '"version" with the value 2'
    )
    const converting = yield* succeed(command, { stdin: "_id,weight\na,3\nb,5" })
    assert.include(converting.stderr, "2 rows in an earlier schema")
    assert.equal(yield* products, "x 3000,y 5")

    yield* succeed("migrate")
    yield* succeed(command, { stdin: "_id,name,weight\na,lamp,3\nb,y,5" })
    for (const stdin of [
      "_id,weight\na,4\nb,5",
      "_id,name,weight\na,lamp,4",
      "_id,weight,version\na,4,"
    ])
      assert.match(yield* error(command, { stdin }), /line 2: .*"weight".*\n *nothing was written/)
    assert.equal(yield* products, "lamp 3000,y 5000")

    const assuming = yield* succeed(command, { stdin: "_id,weight\na,2500" })
    assert.include(assuming.stderr, "takes the values as current")
    yield* succeed(command, { stdin: "_id,weight,version\nb,5,2" })
    assert.equal(yield* products, "lamp 2500,y 5")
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
      assert.deepEqual(yield* json(`db find ${collection}`), [order])
    }
    const stdin = '{"_id":"a","lines":[{"item":"rug","note":null}]}'
    yield* succeed(`${update("orders")} --ignore-blanks`, { stdin })
    assert.deepEqual(yield* json("db find orders"), [{ _id: "a", lines: [{ item: "rug" }] }])
  })
)
