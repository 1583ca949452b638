/** Every typed write stores all defaults. The tests read the stored form, because decoding would hide a missing one. */
import { assert } from "@effect/vitest"
import { DateTime, Effect, Schema } from "effect"
import { long, onPostgres } from "../../../harness/tags.ts"
import { Collection, db } from "../../src/index.ts"
import { bodyOf, type Cloud, look, many, test } from "../functions/mutations.ts"

const { Array: List, Int, Literal, optionalKey, Struct, String: Text } = Schema
type Any = Effect.Effect<any, any>

const or = (schema: any, value: unknown): any =>
  schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(value)))
const made = (schema: any, value: unknown): any =>
  schema.pipe(Schema.withConstructorDefault(Effect.succeed(value)))
const n = or(Schema.Natural, 10)
const Pair = Struct({ n, m: or(Int, 2) })
class Box extends Schema.Class<Box>("Box")({ n }) {}
const Payment = Schema.Union([
  Struct({ kind: Literal("cash"), terms: optionalKey(Struct({ m: or(Int, 2) })) }),
  Struct({ kind: Literal("invoice"), n, terms: optionalKey(Struct({ n })) })
])
const Tree: any = Struct({ n, children: optionalKey(List(Schema.suspend(() => Tree))) })

let drawn = 0
const random = Int.pipe(Schema.withDecodingDefaultKey(Effect.sync(() => (drawn += 1))))

const open = Effect.fnUntraced(function* ({ client }: Cloud, fields: {}, collection = "things") {
  const definition: any = Collection.make(collection, {
    document: Struct({ _id: Text, ...fields })
  })
  const typed: any = client.collection(definition)
  yield* typed.create as Any
  const batch = (operations: ReadonlyArray<any>) =>
    client.documents.execute({ _tag: "Batch", operations })
  return {
    definition,
    typed,
    inDb: db(definition) as any,
    batch,
    store: (...all: Array<{}>) =>
      batch(all.map((document) => ({ _tag: "AddDocument", collection, document }))),
    stored: Effect.map(client.documents.read({ collection }), ({ found }) =>
      found.map(({ document }): any => document["a"])
    )
  }
})

const absent = Symbol()

/** The schema of the field `a`, its stored value, an upsert, and the value after it. */
const cases: Array<[schema: unknown, before: unknown, changes: {}, after: unknown]> = [
  [n, absent, { inc: { a: -1 } }, 9],
  [n, 50, { inc: { a: -20 } }, 30],
  [n, absent, {}, 10],
  [made(Int, 10), absent, { mul: { a: 2 } }, 20],
  [made(n, 7), absent, {}, 7],
  [made(optionalKey(Int), 7), absent, { unset: ["a"] }, undefined],
  [made(optionalKey(Int), 7), undefined, {}, undefined],
  [made(Schema.FiniteFromString, 7), absent, {}, "7"],
  [
    Pair.pipe(Schema.withDecodingDefaultTypeKey(Effect.succeed({ n: 1, m: 1 }))),
    absent,
    { set: { a: {} } },
    { n: 10, m: 2 }
  ],
  [or(Schema.NullOr(Int), null), absent, { inc: { a: 1 } }, 1],
  [or(List(Int), [1]), absent, { push: { a: 2 } }, [1, 2]],
  [or(List(Pair), [{}]), absent, { inc: { "a.0.n": 1 } }, [{ n: 11, m: 2 }]],
  [or(Pair, { m: 5 }), absent, { set: { "a.n": 1 } }, { n: 1, m: 5 }],
  [or(Pair, {}), { m: 5 }, { inc: { "a.n": 1 } }, { n: 11, m: 5 }],
  [optionalKey(Pair), undefined, { inc: { "a.n": 1 } }, { n: 11, m: 2 }],
  [optionalKey(Pair), undefined, { unset: ["a.n"] }, undefined],
  [optionalKey(Pair), { n: 1, m: 1 }, { unset: ["a.n"] }, { n: 10, m: 1 }],
  [optionalKey(Pair), { n: 1, m: 3 }, { rename: { "a.n": "a.m" } }, { n: 10, m: 1 }],
  [Pair.pipe(Schema.encodeKeys({ n: "k" })), absent, { inc: { "a.k": 1 } }, { k: 11, m: 2 }],
  [Schema.Record(Text, Pair), {}, { inc: { "a.x.n": 1 } }, { x: { n: 11, m: 2 } }],
  [List(Box), [{ n: 10 }], { addToSet: { a: {} } }, [{ n: 10 }]],
  [
    List(Box),
    [{ n: 1 }],
    { push: { a: { $each: [{}], $sort: { n: -1 } } } },
    [{ n: 10 }, { n: 1 }]
  ],
  [List(Box), [{ n: 1 }], { unset: ["a.0.n"] }, [{ n: 10 }]],
  [
    Payment,
    { kind: "cash" },
    { set: { "a.kind": "invoice", "a.terms": {} } },
    { kind: "invoice", n: 10, terms: { n: 10 } }
  ],
  [
    Payment,
    absent,
    { set: { "a.kind": "invoice" }, inc: { "a.n": -1 } },
    { kind: "invoice", n: 9 }
  ],
  [Tree, absent, { set: { a: { children: [{}] } } }, { n: 10, children: [{ n: 10 }] }]
]

const upsert = { upsert: true }

onPostgres(long(test))(
  "[DB82] each operator sees and stores the defaults, through each API",
  function* (cloud) {
    for (const [at, [a, before, changes, after]] of cases.entries()) {
      const { batch, definition, inDb, store, stored, typed } = yield* open(cloud, { a }, `c${at}`)
      const ways: Array<(_id: string) => Any> = [
        (_id) => typed.update(_id, changes, upsert),
        (_id) => typed.updateOne({ _id }, changes, upsert),
        (_id) =>
          Effect.flatMap(typed.operations.update(_id, changes, upsert) as Any, (it) => batch([it])),
        (_id) =>
          cloud.client.transaction((tx) => tx.collection(definition).update(_id, changes, upsert)),
        (_id) => cloud.run(bodyOf(inDb.update(_id, changes, upsert))),
        (_id) => cloud.run(bodyOf(inDb.updateAll({ _id }, changes, upsert)))
      ]
      for (const [_id, write] of Object.entries(ways)) {
        if (before !== absent) yield* store({ _id, a: before })
        yield* Effect.mapError(write(_id), (error) => `case ${at}, way ${_id}: ${error}`)
      }
      assert.deepEqual(
        yield* stored,
        ways.map(() => after),
        `case ${at} ${cloud.takeLog()}`
      )
    }
  }
)

test("[DB82] add and replace store the decoding default of an optional field", function* (cloud) {
  const { stored, typed } = yield* open(cloud, { a: or(optionalKey(Int), 10) })
  yield* typed.add({ _id: "x" }) as Any
  yield* typed.replace({ _id: "y" }, upsert) as Any
  assert.deepEqual(yield* stored, [10, 10])
})

test("[DB82] each match of a filter gets the defaults that it needs", function* (cloud) {
  const { inDb, store, stored, typed } = yield* open(cloud, { a: optionalKey(Struct({ n })) })
  const changes = { inc: { "a.n": 1 } }
  const inPages = (cursor?: string): Any =>
    Effect.flatMap(typed.updateAll({}, changes, { limit: 3, cursor }) as Any, ({ next }) =>
      next ? inPages(next) : Effect.void
    )
  const returning = Effect.map(
    typed.updateAll({}, changes, { returning: "after" }) as Any,
    ({ found }) =>
      assert.deepEqual(
        found.map(({ document }: any) => document._id),
        [..."wxyz"]
      )
  )
  for (const write of [returning, inPages(), cloud.run(bodyOf(inDb.updateAll({}, changes)))]) {
    yield* store({ _id: "w" }, { _id: "x", a: { n: 1 } }, { _id: "y" }, { _id: "z", a: { n: 2 } })
    yield* write as Any
    assert.deepEqual(yield* stored, [{ n: 11 }, { n: 2 }, { n: 11 }, { n: 3 }])
    yield* typed.deleteAll({}) as Any
  }
})

test("[DB82] an unset by filter computes a random default for each match", function* (cloud) {
  const { store, stored, typed } = yield* open(cloud, { a: random })
  yield* store({ _id: "x", a: 0 }, { _id: "y", a: 0 })
  yield* typed.updateAll({}, { unset: ["a"] }) as Any
  assert.lengthOf(new Set([0, ...(yield* stored)]), 3)
})

test("[DB82] a push by filter computes a random default for each match", function* (cloud) {
  const id = Int.pipe(Schema.withConstructorDefault(Effect.sync(() => (drawn += 1))))
  const { inDb, store, stored, typed } = yield* open(cloud, { a: List(Struct({ id })) })
  yield* store({ _id: "x", a: [] }, { _id: "y", a: [] })
  yield* typed.updateAll({}, { push: { a: {} } }) as Any
  yield* cloud.run(bodyOf(inDb.updateAll({}, { push: { a: {} } })))
  assert.lengthOf(new Set((yield* stored).flat().map((element) => element.id)), 4)
})

test("[DB82] addToSet ignores the computed defaults that its operand omits", function* (cloud) {
  const time = Schema.Date.pipe(Schema.withConstructorDefault(DateTime.nowAsDate))
  for (const [at, stamp] of [random, time].entries()) {
    const a = List(Struct({ id: Int, n, m: made(Int, 2), inner: Struct({ stamp }) }))
    const { definition, inDb, store, stored, typed } = yield* open(cloud, { a }, `c${at}`)
    const element = { id: 1, inner: {} }
    const changes = { addToSet: { a: { $each: [element, element] } } }
    yield* store({ _id: "x", a: [] })
    for (const other of [{ id: 2 }, { n: 1 }, { m: 1 }])
      yield* typed.update("x", { addToSet: { a: { ...element, ...other } } }) as Any
    yield* many(2, typed.update("x", changes) as Any)
    const first = yield* stored
    assert.lengthOf(first[0], 4)
    for (const write of [
      typed.update("x", changes, upsert),
      typed.updateAll({}, changes),
      cloud.client.transaction((tx) => tx.collection(definition).update("x", changes as {})),
      cloud.run(bodyOf(inDb.update("x", changes)))
    ]) {
      assert.notEqual(yield* Effect.delay(write as Any, "1 second"), "ServiceFailed")
      assert.deepEqual(yield* stored, first)
    }
  }
})

const raise = (it: any, id = "x"): Any => it.update(id, { inc: { a: 1 } }, upsert)

test("[DB82] concurrent upserts all count, and do not conflict once the document exists", function* (cloud) {
  const { batch, definition, inDb, stored, typed } = yield* open(cloud, { a: made(Int, 10) })
  let runs = 0
  const counted = cloud.run(bodyOf(Effect.suspend(() => ((runs += 1), raise(inDb)))))
  yield* Effect.all([many(5, counted), many(5, raise(typed))], { concurrency: 2 })
  yield* Effect.sleep("5 seconds")
  runs = 0
  yield* many(9, counted)
  const operation = yield* raise(typed.operations, "y")
  yield* batch([operation, operation])
  yield* cloud.client.transaction((tx) => many(3, raise(tx.collection(definition), "z")))
  assert.deepEqual([runs, yield* stored], [9, [29, 12, 13]])
})

test("[DB83] a retry gets the first result, although its defaults differ", function* (cloud) {
  const { stored, typed } = yield* open(cloud, { a: n, b: random })
  for (const [_id, changes] of Object.entries({ x: { inc: { a: 1 } }, y: { set: { a: 1 } } }))
    for (const [method, target] of [
      ["update", _id],
      ["updateOne", { _id: `${_id}2` }]
    ] as const) {
      const write = (given: {}): Any =>
        typed[method](target, given, { upsert: true, idempotencyKey: method + _id })
      assert.deepEqual(yield* write(changes), yield* write(changes))
      assert.include(yield* Effect.flip(write({ inc: { a: 2 } })), { _tag: "IdempotencyKeyReused" })
    }
  assert.deepEqual(yield* stored, [11, 11, 1, 1])

  // An earlier release sends no defaults.
  const [changes, key] = [{ set: { a: 1 } }, { idempotencyKey: "earlier" }]
  const first = yield* cloud.client.documents.execute(
    { _tag: "UpdateDocument", collection: "things", id: "z", ...changes, ...upsert },
    key
  )
  assert.deepEqual(yield* typed.update("z", changes, { ...upsert, ...key }) as Any, first)
})

test("[DB77] an update by filter is refused if its own batch adds a match without the field", function* (cloud) {
  const { batch, store, stored, typed } = yield* open(cloud, { a: n })
  yield* store({ _id: "x" })
  const arriving = { _tag: "AddDocument", collection: "things", document: { _id: "y" } }
  const write = batch([arriving, yield* typed.operations.updateAll({}, { inc: { a: 1 } }) as Any])
  assert.include(yield* Effect.flip(write), { _tag: "ConditionFailed" })
  assert.deepEqual(yield* stored, [10])
})

test("[DB70] a query reads a document whose missing default reads the clock", function* (cloud) {
  const a = Schema.Date.pipe(Schema.withDecodingDefaultKey(DateTime.nowAsDate))
  const { inDb, store } = yield* open(cloud, { a })
  yield* store({ _id: "x" })
  const finding: Any = inDb.find({ filter: { a: { $exists: true } } })
  assert.equal(yield* look(cloud, bodyOf(Effect.map(finding, (all) => all.length))), 1)
  assert.equal(
    yield* look(cloud, bodyOf(Effect.map(inDb.getOrFail("x") as Any, (it) => it._id))),
    "x"
  )
})

/** One document lacks `a`, and all lack a default in `pair`. */
const openLarge = Effect.fnUntraced(function* (cloud: Cloud) {
  const opened = yield* open(cloud, { a: n, pair: Pair })
  yield* opened.store({ _id: "a", pair: { n: 11 } })
  for (let page = 0; page <= 100; page += 1)
    yield* opened.store(
      ...Array.from({ length: 100 }, (_, at) => ({ _id: `b${page}/${at}`, a: 1, pair: {} }))
    )
  return opened
})

long(test)(
  "[DB70] a filter stays selective although a document lacks its field",
  function* (cloud) {
    const { inDb, stored } = yield* openLarge(cloud)
    assert.equal(yield* cloud.run(bodyOf(inDb.count({ a: 10 }))), 1)
    assert.isUndefined((yield* stored)[0], "few candidates need no write")
  }
)

onPostgres(long(test))(
  "[DB84] a mutation reads past any number of documents without a default",
  function* (cloud) {
    const { inDb } = yield* openLarge(cloud)
    const reads = [inDb.count({ "pair.n": 10 }), inDb.find({ sort: [["pair.n", -1]], limit: 1 })]
    assert.deepEqual(
      yield* Effect.forEach(reads, (read) => cloud.run(bodyOf(read), { timeout: "10 minutes" }), {
        concurrency: 2
      }),
      [10_100, [{ _id: "a", a: 10, pair: { n: 11, m: 2 } }]]
    )
    cloud.takeLog()
  }
)

onPostgres(test)(
  "[DB84] a mutation updates more documents without a default than a commit can contain",
  function* (cloud) {
    const { inDb, store, stored } = yield* open(cloud, { a: n, text: Text })
    for (const _id of "0123456789") yield* store({ _id, text: "x".repeat(100_000) })
    const result = yield* cloud.run(bodyOf(inDb.updateAll({}, { inc: { a: 1 } })))
    assert.deepEqual([result, (yield* stored)[0]], [{ matched: 10, modified: 10 }, 11])
  }
)
