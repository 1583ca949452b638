/** Which upgrades a document gets, across the releases of an application. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Collection from "@distri/database/collection/Collection"
import * as DocumentCodec from "@distri/database/collection/schema/documentCodec"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { db } from "../../src/index.ts"
import { simulated } from "../../../harness/simulated.ts"
import { test } from "../functions/mutations.ts"
import { writer } from "./nodes.ts"
import { adding, define, doc, locale, name, orFree, type Parts, role, toCents } from "./releases.ts"

const { Array: List, Finite, Int, optionalKey, String: Text, Struct } = Schema
const users = [
  doc({ name }),
  adding({ role: "member" }),
  doc({ name, role }),
  adding({ locale: "en" }),
  doc({ name, role, locale })
]
const prices = [
  doc({ euros: Finite }),
  ({ euros }: { euros: number }) => ({ cents: Math.round(euros * 100) }),
  doc({ cents: Int })
]

/** The definition, and pairs of a stored document and what a read gives: nothing if it fails. */
const histories: Record<string, [Parts, ...Array<[object, object?]>]> = {
  "added fields": [
    users,
    [{ name: "a" }, { name: "a", role: "member", locale: "en" }],
    [
      { name: "a", role: "admin" },
      { name: "a", role: "admin", locale: "en" }
    ]
  ],
  "the documents of a release that was rolled back": [
    users,
    [{ name: "a", role: "owner", locale: "de" }],
    [{ name: "a", role: "owner" }],
    [{ name: "a", roles: ["admin"], locale: "de" }]
  ],
  "a version in the document": [
    [
      doc({ price: Finite }),
      (old) => ({ ...toCents(old), version: 2 }),
      doc({ price: Int, version: Schema.tag(2) }),
      ({ price }) => ({ price: price * 10, version: 3 }),
      doc({ price: Int, version: Schema.tag(3) })
    ],
    [{ price: 2 }, { price: 2000, version: 3 }],
    [
      { price: 2, version: 2 },
      { price: 20, version: 3 }
    ],
    [
      { price: 2, version: 3 },
      { price: 2, version: 3 }
    ],
    [{ price: 2, version: 4 }]
  ],
  "a list that an older release has added to": [
    [
      doc({ lines: List(Struct({ name })) }),
      ({ lines }) => ({ lines: lines.map(adding({ count: 1 })) }),
      doc({ lines: List(Struct({ name, count: Int })) })
    ],
    [
      { lines: [{ name: "a", count: 5 }, { name: "b" }] },
      {
        lines: [
          { name: "a", count: 5 },
          { name: "b", count: 1 }
        ]
      }
    ]
  ],
  "an upgrade that keeps the old field, whose name is used again": [
    [
      doc({ name }),
      (old) => ({ ...old, first: old.name }),
      doc({ first: Text }),
      (old) => ({ ...old, name: old.first.length }),
      doc({ first: Text, name: Int })
    ],
    [{ name: "ada" }, { first: "ada", name: 3 }],
    [
      { name: "ada", first: "grace" },
      { first: "grace", name: 5 }
    ]
  ],
  "schemas that declare only what their upgrades read": [
    [
      doc({}),
      adding({ role: "member" }),
      doc({ euros: Finite }),
      ({ euros }) => ({ cents: Math.round(euros * 100), at: 1 }),
      doc({ name, role, cents: Int, at: Int })
    ],
    [
      { name: "a", euros: 1, at: 0 },
      { name: "a", role: "member", cents: 100, at: 1 }
    ],
    [
      { name: "a", euros: 1, role: "admin" },
      { name: "a", role: "admin", cents: 100, at: 1 }
    ]
  ],
  "an upgrade that leaves alone what fits both schemas": [
    [
      doc({ nick: optionalKey(Text), age: Finite }),
      ({ age, nick }) => ({ nick: nick ?? "anon", age: Math.round(age) }),
      doc({ nick: Text, age: Int })
    ],
    [{ age: 1.2 }, { nick: "anon", age: 1 }]
  ],
  "an upgrade that expects an optional field": [
    [
      doc({ age: optionalKey(Text) }),
      ({ age }) => ({ age: Number(age) }),
      doc({ age: optionalKey(Schema.Number) })
    ],
    [{ age: "3" }, { age: 3 }],
    [{}, {}]
  ],
  "a record": [
    [
      Schema.StructWithRest(doc({}), [Schema.Record(Text, Text)]),
      adding({ role: "member" }),
      Schema.StructWithRest(doc({ role }), [Schema.Record(Text, Text)])
    ],
    [{ any: "x" }, { any: "x", role: "member" }],
    [{ role: "admin" }, { role: "admin" }]
  ],
  "an upgrade that changes its input": [
    [
      doc({ tags: Schema.Unknown }),
      (old) => Object.assign(old, { count: old.tags.push("x") }),
      doc({ tags: Schema.Unknown, count: Int })
    ],
    [{ tags: [] }, { tags: ["x"], count: 1 }],
    [{ tags: null }]
  ]
}

describe("[DB60] a document gets the upgrades after its own version, once", () => {
  for (const [title, [parts, ...pairs]] of Object.entries(histories))
    it.effect(title, () =>
      Effect.gen(function* () {
        const { decode } = DocumentCodec.make(define(...parts))
        for (const [stored, expected] of [...pairs, ...pairs]) {
          const found = { document: { _id: "x", ...stored }, rev: 1 } as never
          const read = Option.getOrUndefined(yield* Effect.option(decode(found)))
          assert.deepStrictEqual(read?.document, expected && { _id: "x", ...expected })
        }
      })
    )
})

const open = Effect.fnUntraced(function* (
  definition: Collection.Any,
  stored: Record<string, object>
) {
  const { documents, transaction } = (yield* writer()).database
  const items: Collection.Client<any, WriteError> = Collection.over(documents, definition)
  yield* items.create
  for (const [_id, fields] of Object.entries(stored))
    yield* documents.execute({
      _tag: "AddDocument",
      collection: "items",
      document: { _id, ...fields }
    })
  const migrate = Effect.map(Stream.runLast(items.migrate), Option.getOrThrow)
  const all = Effect.map(documents.read({ collection: "items" }), ({ found }) =>
    Object.fromEntries(found.map(({ document: { _id, ...fields } }) => [_id, fields]))
  )
  return { all, documents, items, migrate, transaction }
})

simulated("[DB60] an older release writes to newer documents, which stay newer", () =>
  Effect.gen(function* () {
    const admin = { name: "a", role: "admin" }
    const { all, documents, items, migrate } = yield* open(define(...users), { a: admin, b: admin })
    const older: Collection.Client<any, WriteError> = Collection.over(documents, define(users[0]!))
    yield* items.update("a", { set: { locale: "de" } })
    yield* older.replace({ _id: "a", name: "x" })
    yield* older.updateAll({}, { set: { name: "y" } })
    yield* older.update("c", { set: { name: "y" } }, { upsert: true })
    assert.deepStrictEqual(yield* migrate, { total: 3, scanned: 3, rewritten: 2, undecodable: 0 })
    assert.deepStrictEqual(yield* all, {
      a: { name: "y", role: "admin", locale: "de" },
      b: { name: "y", role: "admin", locale: "en" },
      c: { name: "y", role: "member", locale: "en" }
    })
  })
)

const failures: Record<string, () => unknown> = {
  throws: () => new URL("none"),
  rejects: () => Promise.reject(new Error("late")),
  effect: () => Effect.succeed({}),
  nothing: () => undefined,
  misfit: () => ({ key: 1 }),
  large: () => ({ key: "large", more: "x".repeat(600_000) }),
  taken: () => ({ key: "new" })
}
const Keyed = Collection.make("items", {
  document: doc({ key: Text }),
  indexes: [{ name: "key", keys: ["key"], unique: true }],
  upgrades: [
    Collection.upgrade(doc({ name }), (old) =>
      Object.hasOwn(failures, old.name) ? (failures[old.name]!() as never) : { key: old.name }
    )
  ]
})

simulated("[DB62] a document that cannot be upgraded fails alone, and migrate lists it", () =>
  Effect.gen(function* () {
    const ids = Object.keys(failures).toSorted()
    const stored = Object.fromEntries([...ids, "zebra"].map((id) => [id, { name: id }]))
    const { all, items, migrate } = yield* open(Keyed, { ...stored, new: { key: "new" } })
    const { undecodable: skipped = [] } = yield* items.read({}, { onUndecodable: "skip" })
    assert.deepStrictEqual(
      skipped.map(({ id, issue }) => [id, issue.startsWith("an upgrade failed")]),
      [
        ["effect", true],
        ["misfit", false],
        ["nothing", true],
        ["rejects", true],
        ["throws", true]
      ]
    )
    const { failed, rewritten, undecodable } = yield* migrate
    assert.deepStrictEqual([failed?.map(({ id }) => id), rewritten, undecodable], [ids, 1, 7])
    assert.deepStrictEqual(yield* all, { ...stored, new: { key: "new" }, zebra: { key: "zebra" } })
  })
)

simulated("[DB62] an update cures an upgraded key that is taken", () =>
  Effect.gen(function* () {
    const taken = { name: "taken" }
    const { all, items, transaction } = yield* open(Keyed, {
      a: taken,
      b: taken,
      new: { key: "new" }
    })
    const refused = yield* Effect.flip(items.updateAll({ _id: "a" }, { set: { key: "a" } }))
    assert.match(refused.message, /"a" cannot be upgraded, .* "new" .* update by id/)
    const stale = yield* Effect.flip(
      items.update("a", { set: { key: "a" } }, { ifRev: 1 as never })
    )
    assert.strictEqual(stale._tag, "RevisionMismatch")
    const { document } = yield* items.update("a", { set: { key: "a" } }, { returning: "after" })
    assert.deepStrictEqual(document, { _id: "a", key: "a" })
    yield* transaction((tx) => tx.collection(Keyed).update("b", { set: { key: "b" } }))
    assert.deepStrictEqual(yield* all, { a: { key: "a" }, b: { key: "b" }, new: { key: "new" } })
  })
)

test("[DB62] so does an update in a mutation", function* (cloud) {
  const earlier = db(
    Collection.make("keyed", { document: doc({ name }), indexes: Keyed.indexes as never })
  )
  const keyed = db(
    Collection.make("keyed", { document: Keyed.document, upgrades: Keyed.upgrades! })
  )
  const cured = yield* cloud.run(function* () {
    yield* earlier.add({ _id: "a", name: "taken" })
    yield* keyed.add({ key: "new" })
    yield* keyed.update("a", { set: { key: "a" } })
    return yield* keyed.getOrFail("a")
  })
  assert.deepStrictEqual(cured, { _id: "a", key: "a" })
})

simulated("[DB63] migrate stores the defaults for decoding, also without an upgrade", () =>
  Effect.gen(function* () {
    const definition = define(doc({ plan: orFree, seats: List(Struct({ plan: orFree })) }))
    const whole = { plan: "pro", seats: [] }
    const { all, migrate } = yield* open(definition, { a: { seats: [{ n: 1 }] }, b: whole })
    assert.deepStrictEqual([(yield* migrate).rewritten, (yield* migrate).rewritten], [1, 0])
    assert.deepStrictEqual(yield* all, {
      a: { plan: "free", seats: [{ n: 1, plan: "free" }] },
      b: whole
    })
  })
)

simulated("[DB63] migrate removes a field that an upgrade removes", () =>
  Effect.gen(function* () {
    const definition = define(
      doc({ name, pin: Text }),
      (old) => ({ name: old.name }),
      doc({ name })
    )
    const { all, migrate } = yield* open(definition, { a: { name: "a", pin: "1", note: "kept" } })
    yield* migrate
    assert.deepStrictEqual(yield* all, { a: { name: "a", note: "kept" } })
  })
)

simulated("[DB63] migrate lists a document whose removed field an older release has written", () =>
  Effect.gen(function* () {
    const stored = { a: { cents: 100 }, b: { euros: 1 } }
    const { all, documents, items, migrate } = yield* open(define(...prices), stored)
    yield* Collection.over(documents, define(prices[0]!)).replace({ _id: "a", euros: 25 } as never)
    yield* items.replace({ _id: "b", cents: 7 })
    assert.deepStrictEqual(
      (yield* migrate).failed?.map(({ id }) => id),
      ["a"]
    )
    assert.deepStrictEqual(yield* all, { a: { cents: 100, euros: 25 }, b: { cents: 7 } })
  })
)

simulated("[DB63] a spread does not keep the field that an upgrade has converted", () =>
  Effect.gen(function* () {
    const earlier = doc({ euros: Finite, note: Text })
    const definition = define(
      earlier,
      (old) => ({ ...old, cents: Math.round(old.euros * 100) }),
      doc({ cents: Int })
    )
    const lamp = { euros: 5, note: "unread" }
    const { all, documents, items, migrate } = yield* open(definition, { a: lamp, b: lamp })
    const older: Collection.Client<any, WriteError> = Collection.over(documents, define(earlier))
    yield* items.update("a", { set: { cents: 900 } })
    assert.strictEqual((yield* Effect.flip(older.get("a")))._tag, "DocumentDecodeError")
    yield* older.update("a", { set: { euros: 7 } })
    assert.deepStrictEqual(
      (yield* migrate).failed?.map(({ id }) => id),
      ["a"]
    )
    assert.deepStrictEqual(yield* all, {
      a: { cents: 900, euros: 7, note: "unread" },
      b: { cents: 500, note: "unread" }
    })
  })
)

const counted = doc({ n: Int })
const kept = [
  counted,
  (old: { n: number }) => ({ ...old, keep: old.n > 0, version: 2 }),
  doc({ n: Int, keep: Schema.Boolean, version: Schema.tag(2) })
]
const notKept = { keep: { $ne: true } }

simulated("[DB68] a delete tests a document as it reads", () =>
  Effect.gen(function* () {
    const stored = { a: { n: 1 }, b: { n: 2 }, c: { n: 0 }, d: { n: 3 }, e: { n: 0 }, f: { n: 4 } }
    const { all, items } = yield* open(define(...kept), stored)
    const refused = yield* Effect.flip(items.delete("a", { if: notKept }))
    assert.strictEqual(refused._tag, "ConditionFailed")
    assert.strictEqual(Option.getOrThrow(yield* items.findOneAndDelete(notKept)).document._id, "c")
    assert.strictEqual((yield* items.deleteAll({ $or: [notKept] })).modified, 1)
    assert.deepStrictEqual(Object.keys(yield* all), ["a", "b", "d", "f"])
  })
)

simulated("[DB68] a delete may match more bytes than one read returns", () =>
  Effect.gen(function* () {
    const text = "x".repeat(450_000)
    const stored = Object.fromEntries(
      [..."abcdefghijkl"].map((id) => [id, { n: 0, text, keep: false, version: 2 }])
    )
    const { items } = yield* open(define(...kept), { ...stored, z: { n: 1 } })
    assert.deepStrictEqual(
      [(yield* items.deleteAll(notKept)).modified, yield* items.count()],
      [12, 1]
    )
  })
)

simulated("[DB68] a delete stores no upgrade that it does not depend on", () =>
  Effect.gen(function* () {
    const { all, items } = yield* open(Keyed, { a: { name: "taken", n: 1 }, new: { key: "new" } })
    yield* items.deleteAll({ n: 1 })
    assert.deepStrictEqual(yield* all, { new: { key: "new" } })
  })
)

test("[DB68] so does a delete in a mutation", function* (cloud) {
  const { document, upgrades } = define(...kept)
  const earlier = db(Collection.make("kept", { document: counted }))
  const later = db(Collection.make("kept", { document, upgrades: upgrades! }))
  const left = yield* cloud.run(function* () {
    yield* earlier.addAll([1, 2, 0, 3, 0].map((n, at) => ({ _id: `d${at}`, n })))
    yield* later.deleteOne(notKept)
    const afterOne = yield* earlier.count({ n: 0 })
    yield* later.deleteAll(notKept)
    return [afterOne, yield* earlier.count({ n: 0 }), yield* earlier.count()]
  })
  assert.deepStrictEqual(left, [1, 0, 3])
})

simulated("[DB69] an upsert fills in the version", () =>
  Effect.gen(function* () {
    const { all, items } = yield* open(define(...kept), { a: { n: 1 } })
    const changes = { inc: { n: 1 }, set: { keep: true } }
    for (const id of ["a", "b"]) yield* items.update(id, changes, { upsert: true })
    yield* items.updateOne({ _id: "c" }, changes, { upsert: true })
    yield* items.update("d", { set: { n: 1, keep: true, version: 2 } }, { upsert: true })
    const added = { n: 1, keep: true, version: 2 }
    assert.deepStrictEqual(yield* all, { a: { ...added, n: 2 }, b: added, c: added, d: added })
  })
)
