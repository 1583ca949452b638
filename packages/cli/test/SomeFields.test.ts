/** A restore or an import of some fields keeps all other fields. */
// @module-tag long
import { Collection } from "@distri/core"
import type { Fields } from "@distri/store/value/Value"
import { assert, it } from "@effect/vitest"
import { Array, Effect, Fiber, Schema } from "effect"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { startNode } from "./inProcess.ts"

const _id = Schema.String
const [text, number] = [Schema.optionalKey(Schema.String), Schema.optionalKey(Schema.Finite)]

class Products extends Collection.make("products", {
  document: Schema.Struct({
    _id,
    price: Schema.Finite,
    stock: Schema.Finite.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0))),
    note: text,
    successor: text,
    size: Schema.optionalKey(Schema.NullOr(Schema.Struct({ width: Schema.Finite, depth: number }))),
    tags: Schema.optionalKey(Schema.Array(Schema.String))
  }),
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, cents: Schema.Finite }), (old) => ({
      _id: old._id,
      price: old.cents / 100,
      stock: 7
    }))
  ],
  references: { successor: { to: "products", onDelete: "clear" } }
}) {}

class Seats extends Collection.make("seats", {
  document: Schema.Struct({ _id, rank: Schema.Finite }),
  indexes: [{ name: "rank", keys: ["rank"], unique: true }]
}) {}

const update = "db import products --on-conflict update"
const product = (id: string, fields: Fields = {}) => ({ _id: id, price: 1, stock: 5, ...fields })

it.live("[BK31] a restore of fields keeps later changes, additions and deletes", () =>
  Effect.gen(function* () {
    const { backUp, fail, products, store, succeed } = yield* start
    const size = { width: 1, depth: 1 }
    yield* store(product("a", { size }), product("b", { size }), product("c"), product("gone"), {
      _id: "old",
      cents: 300
    })
    const restore = `${yield* backUp} --collection products --field price,note --field size.width`
    const wrong = { price: 0, note: "wrong", stock: 9 }
    const later = [
      product("a", { ...wrong, size: { width: 2, depth: 2 } }),
      product("b", { size: null }),
      product("c", { size: { width: 2 } }),
      product("new", wrong),
      product("old", wrong)
    ]
    yield* store(...later)
    yield* succeed("db delete products gone")
    assert.match((yield* fail(restore)).stdout, /products +4 +0 +1/)
    assert.deepEqual(yield* products, later)
    yield* succeed(`${restore} --yes`)
    assert.deepEqual(yield* products, [
      product("a", { stock: 9, size: { width: 1, depth: 2 } }),
      product("b", { size: { width: 1 } }),
      product("c"),
      product("new", wrong),
      product("old", { price: 3, stock: 9 })
    ])
    assert.include((yield* succeed(restore)).stderr, "nothing to change")
  })
)

it.live("[BK31] a filter may name the restored field, and null differs from a missing field", () =>
  Effect.gen(function* () {
    const { backUp, products, store, succeed } = yield* start
    yield* store(product("a", { size: null }), product("b", { price: 2 }), product("moved"))
    const restore = `${yield* backUp} --collection products --field price,size --yes`
    const others = [product("b", { price: 0 }), product("moved", { price: 0, stock: 6 })]
    yield* store(product("a", { price: 0 }), ...others)
    yield* succeed(`${restore} --filter {"price":1,"stock":5}`)
    assert.deepEqual(yield* products, [product("a", { size: null }), ...others])
  })
)

it.live("[BK31] [BK20] a restore of fields refuses mistakes before it writes", () =>
  Effect.gen(function* () {
    const { backUp, error, products, store, succeed } = yield* start
    yield* store(product("a", { tags: ["x"] }), product("b", { successor: "c" }), product("c"))
    yield* succeed('db add auth-member {"role":"owner"}')
    const restore = `${yield* backUp} --yes --collection`
    yield* store(product("a", { price: 0, size: { width: 1, depth: 1 } }))
    yield* succeed("db delete products c")
    const before = yield* products
    for (const [flags, message] of Object.entries({
      "products --field price,stok": 'did you mean "stock"',
      "products --field tags.0": "--field tags",
      "products --field price,successor": "restore the missing document first",
      "products --field size.width": "does not match the schema",
      "products --field price --drop": "leave out --drop",
      'products --field price --filter {"price":0}': "their values in the backup",
      "products,seats --field price": "exactly one --collection",
      "auth-member --field role": "--restore-access"
    }))
      assert.include(yield* error(`${restore} ${flags}`), message)
    assert.deepEqual(yield* products, before)
  })
)

class Members extends Collection.make("members", {
  document: Schema.Struct({ _id, team: Schema.String, role: Schema.String })
}) {}
Object.assign(Members, {
  requiredMember: {
    groupBy: "team",
    matches: ({ role }: Fields) => role === "owner",
    candidates: {},
    explain: () => "no owner"
  }
})

it.live("[BK31] [AC45] a restore of roles does not demote the last owner", () =>
  Effect.gen(function* () {
    const { backUp, error, succeed } = yield* start
    yield* succeed("db import members", { stdin: "_id,team,role\nada,t,owner\neve,t,guest" })
    const restore = `${yield* backUp} --collection members --field role --yes`
    yield* succeed('db update members eve {"role":"owner"}')
    yield* succeed("db delete members ada")
    assert.include(yield* error(restore), "no owner")
  })
)

it.live("[CM30] an update changes only the file's columns, and adds new rows", () =>
  Effect.gen(function* () {
    const { error, json, products, store, succeed } = yield* start
    const stored = [product("a", { note: "n" }), product("b"), { _id: "old", cents: 300 }]
    yield* store(...stored)
    for (const [stdin, message] of Object.entries({
      "_id,prise\na,2": 'did you mean "price"',
      "_id,stock\na,2\ntypo,2": 'line 3 (the new document "typo") does not match',
      "_id,price\na,2\na,3": "also in line 2",
      "_id,price\na,2\nb,": "requires a value",
      "price\n2": "--id FIELD"
    }))
      assert.include(yield* error(update, { stdin }), message)
    const prices = { stdin: "sku,Price\na,2\nb,1\nnew,4\nold,5" }
    yield* succeed(`${update} --id sku --dry-run`, prices)
    assert.deepEqual(yield* products, stored)
    assert.deepEqual(yield* json(`${update} --id sku`, prices), [
      { collection: "products", added: 1, updated: 2, unchanged: 1 }
    ])
    assert.deepEqual(yield* products, [
      product("a", { price: 2, note: "n" }),
      product("b"),
      product("new", { price: 4, stock: 0, sku: "new" }),
      product("old", { price: 5, stock: 7 })
    ])
    const schemaless = "db import plain --on-conflict update"
    assert.containSubset(yield* json(schemaless, { stdin: "_id,x\na,1" }), [
      { added: 1, updated: 0 }
    ])
    assert.containSubset(yield* json(schemaless, { stdin: "_id,y.z\na,2" }), [{ updated: 1 }])
    assert.deepEqual(yield* json("db find plain"), [{ _id: "a", x: 1, y: { z: 2 } }])
  })
)

it.live("[CM30] an update merges objects, and says which fields its empty values clear", () =>
  Effect.gen(function* () {
    const { products, store, succeed } = yield* start
    const [note, size] = ["n", { width: 1, depth: 1 }]
    for (const [stdin, fields, cleared] of [
      ['{"_id":"a","size":{"depth":2}}', { note, size: { width: 1, depth: 2 } }, undefined],
      ['{"_id":"a","size":{},"note":null}', { size }, "note"],
      ['{"_id":"a","size":null}', { note, size: null }, undefined],
      ["_id,size.depth\na,", { note, size: { width: 1 } }, "size.depth"],
      ["_id,size.width,size.depth\na,,", { note }, "size"],
      ["_id,size,size.width\na,,2", { note, size: { width: 2, depth: 1 } }, undefined],
      ["_id,note,stock\na,,", { size, stock: 0 }, "note, stock"]
    ] as const) {
      yield* store(product("a", { note, size }))
      const { stderr } = yield* succeed(update, { stdin })
      assert.deepEqual(yield* products, [product("a", fields)], stdin)
      assert.equal(/clear or reset (.*) in 1 document/.exec(stderr)?.[1], cleared, stdin)
    }
  })
)

const planRows = (...all: Array<string>) => ({
  stdin: ["_id,name,price,seats,trial.seats", ...all].join("\n")
})
const seats = Schema.Int.pipe(Schema.withConstructorDefault(Effect.succeed(3)))
class Plans extends Collection.make("plans", {
  document: Schema.Struct({
    _id,
    name: Schema.String,
    price: Schema.Int,
    seats,
    trial: Schema.Struct({ seats })
  })
}) {}

it.live(
  "[CM30] an empty cell resets a constructor default, as the dry run shows, unless blanks are ignored",
  () =>
    Effect.gen(function* () {
      const { error, json, succeed } = yield* start
      const command = "db import plans --on-conflict update"
      const plans = Effect.map(json("db find plans"), (all) =>
        all.map((it) => [it.name, it.price, it.seats, it.trial.seats].join())
      )
      yield* succeed(command, planRows("a,A,1,9,9"))
      yield* succeed(`${command} --ignore-blanks`, planRows("a,,,8,", "b,,2,,"))
      yield* succeed(`${command} --ignore-blanks`, { stdin: '{"_id":"a","name":"","price":null}' })
      assert.include(yield* error(`${command} --ignore-blanks`, planRows("c,C,,,")), "price")
      assert.include(
        yield* error("db import plans --ignore-blanks", planRows()),
        "--on-conflict update"
      )

      const [blanks, counts] = [
        planRows("a,A,5,,", "b,,2,,", "c,C,1,,"),
        "1 added, 1 updated, 1 unchanged"
      ]
      const { stderr, stdout } = yield* succeed(`${command} --dry-run`, blanks)
      assert.deepEqual(JSON.parse(stdout.split("\n")[0]!), {
        _id: "a",
        $set: { price: 5 },
        $reset: ["seats", "trial.seats"]
      })
      assert.include(stderr, counts)
      assert.deepEqual(yield* plans, ["A,1,8,9", ",2,3,3"])
      assert.include((yield* succeed(command, blanks)).stdout, counts)
      assert.deepEqual(yield* plans, ["A,5,3,3", ",2,3,3", "C,1,3,3"])
    })
)

it.live("[CM30] --id ignores case, unless that is ambiguous", () =>
  Effect.gen(function* () {
    const { error, products, store, succeed } = yield* start
    yield* store(product("1.50"))
    const command = `${update} --id sku`
    yield* succeed(command, { stdin: "SKU,price\n1.50,2" })
    yield* succeed(command, { stdin: '{"Sku":"1.50","stock":2}' })
    assert.deepEqual(yield* products, [product("1.50", { price: 2, stock: 2 })])
    assert.include(yield* error(command, { stdin: "SKU,Sku\na,b" }), "one of SKU, Sku")
  })
)

it.live("[CM30] an update loses no concurrent write to another field", () =>
  Effect.gen(function* () {
    const { products, store, succeed } = yield* start
    const ids = Array.makeBy(150, (n) => `p${n + 100}`)
    yield* store(...ids.map((id) => product(id, { stock: 0 })))
    const stdin = ["_id,price", ...ids.map((id) => `${id},2`)].join("\n")
    const importing = yield* Effect.forkChild(succeed(update, { stdin }))
    let stock = 0
    for (; importing.pollUnsafe() === undefined; stock++)
      yield* succeed('db update products p100 {"$inc":{"stock":1}}')
    yield* Fiber.join(importing)
    assert.deepEqual(
      yield* products,
      ids.map((id, at) => product(id, { price: 2, stock: at === 0 ? stock : 0 }))
    )
  })
)

it.live("[CM30] unique values may move along a chain, and a swap is refused with its fix", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* start
    const command = "db import seats --on-conflict update"
    const ranks = Effect.map(json("db find seats"), (all) => all.map(({ rank }) => rank))
    for (const first of [1, 2, 1]) {
      const wanted = Array.range(first, first + 104)
      const rows = wanted.map((rank, at) => `s${at + 100},${rank}`)
      yield* succeed(command, { stdin: ["_id,rank", ...rows].join("\n") })
      assert.deepEqual(yield* ranks, wanted)
    }
    const swap = { stdin: "_id,rank\ns102,0\ns100,2\ns101,1" }
    assert.include(yield* error(command, swap), 'give "s101" a temporary value')
    assert.include(yield* error(command, { stdin: "_id,rank\ns100,2" }), 'change or delete "s101"')
    assert.deepEqual(yield* ranks, Array.range(1, 105))
    yield* succeed('db update seats s101 {"rank":-1}')
    yield* succeed(command, swap)
    assert.deepEqual((yield* ranks).slice(0, 3), [2, 1, 0])
  })
)

it.live("[CM31] a replacing import names the stored fields that its file lacks", () =>
  Effect.gen(function* () {
    const { store, succeed } = yield* start
    yield* store(product("a", { stock: 0 }), product("b", { note: "n" }), { _id: "c", cents: 3 })
    const notes = (flags: string, stdin: string) =>
      Effect.map(succeed(`db import products --on-conflict ${flags}`, { stdin }), (it) => it.stderr)
    for (const whole of ["_id,price,stock,note\nb,2,,", '{"_id":"c","cents":3}'])
      assert.notInclude(yield* notes("replace --dry-run", whole), "lacks")
    for (const flags of ["replace --dry-run", "replace"])
      assert.include(
        yield* notes(flags, "_id,price\na,2\nb,2\nnew,2"),
        "note, stock in 1 document, first in line 3; --on-conflict update"
      )
  })
)

const start = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Members, Plans, Products, Seats] })
  const store = (...all: ReadonlyArray<Fields>) =>
    node.succeed("db import products --unchecked --on-conflict replace", {
      stdin: JSON.stringify(all)
    })
  const file = join(yield* newFolder, "backup")
  const backUp = Effect.as(node.succeed(`backup ${file}`), `restore ${file}`)
  return { ...node, backUp, products: node.json("db find products"), store }
})
