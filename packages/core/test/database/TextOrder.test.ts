import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaGetter from "effect/SchemaGetter"
import { restrictionOf } from "@distri/functions/access/restriction"
import { Collection, db } from "../../src/index.ts"
import { simulated } from "../../../harness/simulated.ts"
import { writer } from "./nodes.ts"

const { Array: List, BigIntFromString: big, Int, String: Text, Struct } = Schema

const numberIn = (text: typeof Text) =>
  text.pipe(
    Schema.decodeTo(Int, {
      decode: SchemaGetter.transform(Number),
      encode: SchemaGetter.transform((value) => String(value).padStart(4, "0"))
    })
  )
const Tree: Schema.Codec<any, any> = Struct({
  size: big,
  children: List(Schema.suspend(() => Tree))
})
const Items = Collection.make("items", {
  document: Struct({
    _id: Text,
    n: Int,
    name: Text,
    big,
    padded: numberIn(Text.check(Schema.isBetweenLength(4, 4))),
    ...Struct({
      own: numberIn(Text),
      decimal: Schema.OptionFromNullOr(Schema.BigDecimalFromString),
      lines: List(Struct({ cents: big, n: Int })),
      list: List(Schema.NumberFromString),
      byKey: Schema.Record(Text, Schema.DurationFromString),
      renamed: Struct({ cents: big }).pipe(Schema.encodeKeys({ cents: "c" })),
      tree: Tree
    }).mapFields((fields) =>
      Object.fromEntries(Object.entries(fields).map(([name, it]) => [name, Schema.optionalKey(it)]))
    ).fields
  }) as Schema.Codec<any, any>
})
const items: any = db(Items)
const asText = (path: string) => `"${path}" of "items" is a number that is stored as text`

it("[DB64] db refuses each way to order or add up a number that is stored as text", () => {
  const range = { big: { $lt: "9" } }
  for (const [path, method, ...args] of [
    ["big", "count", { $or: [{ n: 1 }, { big: { $not: { $gte: "9" } } }] }],
    [
      "big",
      "page",
      {
        sort: [
          ["n", 1],
          ["big", -1]
        ]
      }
    ],
    ["big", "distinct", "name", range],
    ["big", "aggregate", { fields: { all: { $sum: "big" } } }],
    ["big", "aggregate", { fields: { most: { $max: "big" } } }],
    ["big", "aggregate", { groupBy: "big", sort: [["_id", 1]] }],
    ["big", "aggregate", { groupBy: ["n", "big"], sort: [["_id.1", 1]] }],
    ["big", "update", "x", { max: { big: "1" } }],
    ["big", "update", "x", { inc: { n: 1 } }, { if: range }],
    ["big", "replace", {}, { if: range }],
    ["big", "delete", "x", { if: range }],
    ["big", "deleteAll", range],
    ["big", "findOneAndUpdate", {}, {}, { sort: [["big", 1]] }],
    ["padded", "aggregate", { fields: { mean: { $avg: "padded" } } }],
    ["lines.cents", "find", { filter: { lines: { $elemMatch: { cents: { $gt: "1" } } } } }],
    ["lines.cents", "update", "x", { pull: { lines: { cents: { $gt: "1" } } } }],
    ["lines.cents", "update", "x", { push: { lines: { $each: [], $sort: { cents: 1 } } } }],
    ["list", "update", "x", { push: { list: { $each: [], $sort: -1 } } }],
    ...["own", "decimal", "lines.0.cents", "byKey.a", "renamed.c", "tree.children.size"].map(
      (at) => [at, "count", { [at]: { $gt: "1" } }]
    )
  ] as Array<[string, string, ...Array<unknown>]>)
    assert.throws(() => items[method](...args), asText(path), undefined, `${method} ${path}`)
  assert.throws(() => restrictionOf(Items, "a rule")(range), asText("big"))
})

it("[DB64] such a number can still be matched, grouped and set", () => {
  for (const [method, ...args] of [
    ["count", { big: { $in: ["big", 1] }, name: { $gt: "a" }, "lines.n": { $gt: 1 } }],
    ["distinct", "big"],
    [
      "aggregate",
      {
        groupBy: ["n", "big"],
        fields: { big: { $sum: "n" } },
        sort: [
          ["big", 1],
          ["_id.0", 1]
        ]
      }
    ],
    ["update", "x", { set: { big: "1" }, max: { n: 1 } }]
  ] as Array<[string, ...Array<unknown>]>)
    assert.doesNotThrow(() => items[method](...args))
})

simulated("[DB64] a client and a transaction refuse it too, and sort padded text", () =>
  Effect.gen(function* () {
    const { documents, transaction } = (yield* writer()).database
    const client: Collection.Client<any, unknown> = Collection.over(documents, Items)
    yield* client.create
    yield* client.addAll([500, 9, 100].map((n) => ({ n, name: "", big: BigInt(n), padded: n })))
    const { found } = yield* client.read({ sort: [["padded", 1]] })
    assert.deepStrictEqual(
      found.map(({ document }) => document.n),
      [9, 100, 500]
    )
    const filter = { big: { $gte: "100" } }
    for (const call of [
      () => client.read({ filter }),
      () => client.watch({ filter }),
      () => client.operations.deleteAll(filter)
    ])
      assert.throws(call, asText("big"))
    yield* transaction((tx) =>
      Effect.sync(() => assert.throws(() => tx.collection(Items).count(filter), asText("big")))
    )
  })
)
