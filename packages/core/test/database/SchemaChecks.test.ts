import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { update as applyUpdate } from "@distri/store/update/Update"
import * as Collection from "@distri/database/collection/Collection"
import { hasValidator } from "@distri/database/collection/validators"
import { simulated } from "../../../harness/simulated.ts"
import { writer } from "./nodes.ts"

const Small = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 3 }))
const Pair = Schema.Struct({ a: Small, b: Small })
const Ordered = Pair.check(Schema.makeFilter(({ a, b }) => a <= b || "a is after b"))
class PairClass extends Schema.Class<PairClass>("PairClass")(Pair) {}
class OrderedClass extends Schema.Class<OrderedClass>("OrderedClass")(Ordered) {}
const Defaulted = Small.pipe(Schema.withDecodingDefault(Effect.succeed(1)))
const Sharing = Schema.Union([Pair, Schema.Struct({ a: Small, c: Schema.String })])
const pair = { a: 1, b: 2 }

/** The schema of the field `f`, values that fit it, and the paths to update. */
const fields: Record<string, [Schema.Top, Array<unknown>, Array<string>]> = {
  "a bounded integer": [Small, [0, 3], ["f"]],
  "exclusive bounds": [
    Schema.Finite.check(Schema.isGreaterThan(0), Schema.isLessThan(3)),
    [1, 2],
    ["f"]
  ],
  "an open interval": [
    Schema.Number.check(Schema.isBetween({ minimum: 0, maximum: 2, exclusiveMinimum: true })),
    [1],
    ["f"]
  ],
  "a multiple": [Schema.Int.check(Schema.isMultipleOf(2)), [2], ["f"]],
  literals: [Schema.Literals([1, 2]), [1], ["f"]],
  "a nullable number": [Schema.optional(Schema.NullOr(Small)), [undefined, null], ["f"]],
  "an optional object": [Schema.optionalKey(Pair), [undefined, pair], ["f.a", "f.other"]],
  "a check across fields": [Ordered, [pair], ["f.a"]],
  "a class": [PairClass, [pair], ["f.a"]],
  "a class with a check": [OrderedClass, [pair], ["f.a"]],
  "a union": [
    Schema.Union([
      Schema.Struct({ a: Schema.Literal(1), b: Small }),
      Schema.Struct({ a: Schema.Literal(2), c: Small })
    ]),
    [pair],
    ["f.a"]
  ],
  "a default": [Defaulted, [undefined, 3], ["f"]],
  "a field that a union shares": [Sharing, [pair], ["f.a"]],
  "a record": [Schema.Record(Schema.String, Pair), [{ x: pair }], ["f.x", "f.y.a"]],
  "a list of objects": [Schema.Array(Pair), [[pair]], ["f.0.a", "f.1.a"]],
  "an optional list": [
    Schema.optionalKey(Schema.Array(Small).check(Schema.isMinLength(2))),
    [undefined, [1, 2]],
    ["f", "f.0"]
  ],
  "a bounded list": [
    Schema.Array(Small).check(Schema.isBetweenLength(1, 2)),
    [[1], [1, 2]],
    ["f", "f.2"]
  ],
  "a list without duplicates": [Schema.Array(Small).check(Schema.isUnique()), [[1]], ["f"]],
  "a list that is not empty": [Schema.NonEmptyArray(Small), [[1]], ["f"]]
}

const updatesOf = (path: string) => [
  ...["set", "inc", "mul", "min", "max", "push", "addToSet", "pull"].flatMap((operator) =>
    [-1, 0.5, 1, 2, 4].map((n) => ({ [operator]: { [path]: n } }))
  ),
  { unset: [path] },
  { pop: { [path]: 1 } },
  { rename: { [path]: "g" } },
  { currentDate: { [path]: true } }
]

const open = Effect.fnUntraced(function* (f: Schema.Top) {
  const document: any = Schema.Struct({ _id: Schema.String, f })
  const { database } = yield* writer()
  const Things = Collection.make("things", { document })
  const things: any = Collection.over(database.documents, Things)
  yield* things.create
  return { database, document, things, Things }
})

simulated.each(Object.keys(fields))(
  "[WR5] an update is refused exactly if its result violates %s",
  (name) =>
    Effect.gen(function* () {
      const [f, values, paths] = fields[name]!
      const { database, document, things } = yield* open(f)
      const decode = Schema.decodeUnknownOption(document)
      for (const value of values)
        for (const changes of paths.flatMap(updatesOf)) {
          const before: any = { _id: "x", ...(value !== undefined && { f: value }) }
          const after = applyUpdate(
            f === Defaulted ? { f: 1, ...before } : before,
            changes as never
          )
          if (after._tag !== "Updated") continue
          yield* database.documents.execute({
            _tag: "UpdateDocument",
            collection: "things",
            id: "x",
            replace: before,
            upsert: true
          })
          const { _tag } = yield* things
            .update("x", changes)
            .pipe(Effect.catch(Effect.succeed)) as Effect.Effect<any>
          assert.strictEqual(
            _tag,
            Option.isSome(decode(after.document)) ? "Written" : "InvalidDocument",
            JSON.stringify([value, changes])
          )
        }
    }) as never
)

it.effect.each<[Schema.Top, object]>([
  [Defaulted, { inc: { f: 1 } }],
  [Sharing, { inc: { "f.a": 1 } }],
  [Small, { inc: { f: -1 } }],
  [Schema.optional(PairClass), { max: { "f.a": 1 } }],
  [Schema.DateTimeUtcFromDate, { currentDate: { f: "1 minute" } }],
  [Schema.Array(Pair).check(Schema.isMaxLength(9)), { push: { f: pair } }]
])(
  "[WR5] usual schemas need no preview (%#)",
  ([f, changes]) =>
    Effect.gen(function* () {
      assert.isFalse(hasValidator(yield* (yield* open(f)).things.operations.update("x", changes)))
    }) as never
)

simulated(
  "[WR5] a check across fields holds for concurrent updates, batches, filters and transactions",
  () =>
    Effect.gen(function* () {
      const { database, things, Things } = yield* open(Ordered)
      const raise = { inc: { "f.a": 1 } }
      const ways = [
        things.update("x", raise),
        things.updateAll({}, raise),
        database.documents.execute({
          _tag: "Batch",
          operations: [yield* things.operations.update("x", raise)]
        }),
        database.transaction((tx) => tx.collection(Things).update("x", raise as never))
      ]
      for (const way of ways) {
        yield* things.replace({ _id: "x", f: { a: 0, b: 2 } }, { upsert: true })
        const results = yield* Effect.all(Array(5).fill(Effect.isSuccess(way)), { concurrency: 5 })
        assert.deepStrictEqual(
          [results.filter(Boolean).length, yield* things.count({ "f.a": 2 })],
          [2, 1]
        )
      }
    }) as never
)

simulated(
  "[WR5] [ST7] the retry of a validated update gets the first result",
  () =>
    Effect.gen(function* () {
      const { things } = yield* open(Ordered)
      yield* things.add({ _id: "x", f: { a: 0, b: 2 } })
      const raise = (idempotencyKey: string) =>
        things.update("x", { inc: { "f.a": 1 } }, { idempotencyKey })
      const both = Effect.all([raise("1"), raise("2")], { concurrency: 2 })
      assert.deepStrictEqual(yield* both, yield* both)
      assert.include(String(yield* Effect.flip(raise("3"))), "a is after b")
    }) as never
)

const Products = Collection.make("products", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id: Schema.String, text: Schema.String }), ({ text }) => ({
      price: Number(text)
    })),
    Collection.upgrade(
      Schema.Struct({ _id: Schema.String, price: Schema.Finite }),
      ({ price }) => ({ cents: price * 100 })
    )
  ]
})

simulated("[WR12] documents of earlier schemas are read, updated and migrated", () =>
  Effect.gen(function* () {
    const { documents } = (yield* writer()).database
    const products = Collection.over(documents, Products)
    yield* products.create
    const stored = [
      { text: "2", note: "kept" },
      { price: 3 },
      { cents: 4 },
      { junk: 1 },
      ...Array.from({ length: 100 }, () => ({ price: 1 }))
    ]
    for (const [at, rest] of stored.entries())
      yield* documents.execute({
        _tag: "AddDocument",
        collection: "products",
        document: { _id: `p${100 + at}`, ...rest } as never
      })
    assert.strictEqual(Option.getOrThrow(yield* products.get("p100")).document.cents, 200)
    const { document } = yield* products.update(
      "p101",
      { inc: { cents: 1 } },
      { returning: "after" }
    )
    assert.strictEqual(document?.cents, 301)

    // An older release of the program changes a price between the migration's read and its write.
    const interfere = documents.execute({
      _tag: "UpdateDocument",
      collection: "products",
      id: "p104",
      set: { price: 7 }
    })
    const read: typeof documents.read = (query, options) =>
      Effect.tap(documents.read(query, options), () =>
        options?.cursor ? Effect.void : Effect.orDie(interfere)
      )
    const issue = (yield* Effect.flip(products.get("p103"))).message
    const failed = [{ id: "p103", issue }]
    assert.deepStrictEqual(
      yield* Stream.runCollect(Collection.over({ ...documents, read }, Products).migrate),
      [
        { total: 104, scanned: 100, rewritten: 97, undecodable: 1, failed },
        { total: 104, scanned: 104, rewritten: 101, undecodable: 1, failed }
      ]
    )
    const { found } = yield* documents.read({
      collection: "products",
      filter: { cents: { $gt: 100 } }
    })
    assert.deepStrictEqual(
      found.map((each) => each.document),
      [
        { _id: "p100", cents: 200, note: "kept" },
        { _id: "p101", cents: 301 },
        { _id: "p104", cents: 700 }
      ]
    )
  })
)

simulated(
  "[WR6] an `inc` beyond the safe integers is refused",
  () =>
    Effect.gen(function* () {
      const { things } = yield* open(Schema.Int)
      const { version } = yield* things.add({ _id: "x", f: 0 })
      assert.strictEqual((yield* things.update("x", { inc: { f: 1 } })).version, version + 1)
      yield* things.update("x", { set: { f: Number.MAX_SAFE_INTEGER } })
      assert.include(
        String(yield* Effect.flip(things.update("x", { inc: { f: 2 } }))),
        "is not exact"
      )
    }) as never
)

simulated(
  "[WR12] an update never meets the earlier form, even where it would not change that",
  () =>
    Effect.gen(function* () {
      const { documents, transaction } = (yield* writer()).database
      const products = Collection.over(documents, Products)
      yield* products.create
      for (const _id of ["a", "b"])
        yield* documents.execute({
          _tag: "AddDocument",
          collection: "products",
          document: { _id, price: 10 }
        })
      const { document } = yield* products.update(
        "a",
        { inc: { cents: -5 } },
        { if: { cents: 1000 }, returning: "after" }
      )
      const seen = yield* transaction(function* (tx) {
        yield* tx.collection(Products).update("b", { inc: { cents: -5 } })
        return Option.getOrThrow(yield* tx.collection(Products).get("b"))
      })
      assert.deepStrictEqual(
        [document?.cents, seen.cents, yield* products.count({ cents: 995 })],
        [995, 995, 2]
      )
    })
)

simulated(
  "[WR5] one caller's validated updates of a document do not conflict",
  () =>
    Effect.gen(function* () {
      const { database, things } = yield* open(Schema.Int.check(Schema.isMultipleOf(2)))
      yield* things.add({ _id: "x", f: 0 })
      const raise = things.update("x", { inc: { f: 2 } })
      const { version } = yield* raise
      yield* Effect.replicateEffect(raise, 50, { concurrency: 50 })
      assert.strictEqual(yield* database.version, version + 50)
    }) as never
)
