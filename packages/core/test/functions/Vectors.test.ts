/** Vector search in queries and mutations, under rules. The store's tests compare it with a plain scan. */
import * as Packed from "@distri/store/value/Packed"
import { assert, it } from "@effect/vitest"
import { Arbitrary, Effect, Layer, Schema, Stream } from "effect"
import { FindMatches } from "@distri/features/admin/services/BulkEditServices"
import { Collection, db, fuseRankings, Vector } from "../../src/index.ts"
import { startClient } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { settle } from "./liveCloud.ts"
import { once } from "./mutations.ts"
import { inOrgs, Look, lookup, Me, Run, start, test, Tickets } from "./tenants.ts"

const { String: Text } = Schema

const fields = { _id: Text, org: Text, body: Text }
class Notes extends Collection.make("notes", {
  document: Schema.Struct({
    ...fields,
    embedding: Schema.optionalKey(Vector.schema(2)),
    blob: Schema.optionalKey(Schema.Uint8Array)
  }),
  indexes: [{ name: "similar", keys: ["org", "embedding.$vector"] }]
}) {}

const notes = db(Notes)
const at = (degrees: number) =>
  Vector.from([Math.cos((degrees * Math.PI) / 180), Math.sin((degrees * Math.PI) / 180)])
const add = (degrees: number, org = "a", body = "") =>
  notes.add({ _id: `${org}${degrees}`, org, body, embedding: at(degrees) })
const $near = { field: "embedding", vector: at(0) } as const
const query = { filter: { $near }, limit: 2 } as const
const idsOf = (all: ReadonlyArray<{ _id: string }>) => all.map(({ _id }) => _id).join()
const own = { read: inOrgs, write: inOrgs }
const policy = Layer.mergeAll(lookup, Notes.rules(Me, own), Tickets.rules(Me, own))

/** The other tenant has the nearest vectors. */
const startFilled = (options = {}) =>
  Effect.tap(start(policy, options), ({ store }) =>
    store(
      Effect.all(
        [
          ...Array.from({ length: 20 }, (_, n) => add(n, "b")),
          ...[30, 60, 90].map((degrees) => add(degrees, "a", degrees > 30 ? "jam" : "")),
          notes.add({ _id: "none", org: "a", body: "jam" })
        ],
        { discard: true }
      )
    )
  )

test("[VE3] rules and filters apply before the limit, and results have their scores", function* () {
  const { call } = yield* startFilled()
  const reads = Effect.gen(function* () {
    const first = yield* notes.page({ ...query, total: true })
    const second = yield* notes.page({ ...query, cursor: first.next })
    const [best] = yield* notes.find({
      filter: { $near, $search: { text: "jam", fields: ["body"] } }
    })
    return [
      idsOf(first.documents),
      idsOf(second.documents),
      first.total,
      (yield* Effect.flip(
        notes.page({ filter: { $near: { ...$near, vector: at(9) } }, cursor: first.next })
      ))._tag,
      [...first.documents, ...second.documents].map(({ $score }) => $score.toFixed(2)).join(),
      best!.$score === Vector.similarity(at(0), at(60)),
      yield* notes.count({ $near: { ...$near, minScore: 0.6 } }),
      yield* notes.count({ org: "b", $near }),
      idsOf(yield* notes.find({ filter: { $or: [{ $near }, { org: "b" }] } }))
    ]
  })
  const expected = [
    "a30,a60",
    "a90",
    3,
    "CursorInvalid",
    "0.87,0.50,0.00",
    true,
    1,
    0,
    "a30,a60,a90"
  ]
  for (const service of [Look, Run]) assert.deepEqual(yield* call(service, reads), expected)
  yield* call(Run, Effect.asVoid(notes.deleteOne({ $near })))
  const firsts = ["ada", "bob"].map((id) => call(Look, Effect.map(notes.find(query), idsOf), id))
  assert.deepEqual(yield* Effect.all(firsts), ["a60,a90", "b0,b1"])
})

test("[VE3] a live search runs only for a write that enters or leaves its result", function* () {
  const { live, store } = yield* startFilled()
  const runs: Array<string> = []
  yield* live(
    Look,
    Effect.map(notes.find(query), (found) => runs.push(idsOf(found)))
  )
  for (const write of [
    add(-1, "b"),
    add(70),
    notes.update("none", { set: { embedding: at(10) } }),
    notes.update("a30", { set: { embedding: at(180) } })
  ])
    yield* Effect.andThen(settle, store(Effect.asVoid(write)))
  yield* settle
  assert.deepEqual(runs, ["a30,a60", "none,a30", "none,a60"])
})

test("[VE3] a mutation finds its own writes, runs again after a nearer one, and stores no score", function* () {
  const { call, store } = yield* startFilled()
  const overtake = yield* once(store(Effect.asVoid(add(5))))
  const step = Effect.gen(function* () {
    yield* add(10)
    const found = yield* notes.find(query)
    yield* Effect.andThen(overtake, notes.replace({ ...found[0]!, body: "best" }))
    return idsOf(found)
  })
  assert.equal(yield* call(Run, step), "a5,a10")
  assert.deepEqual(yield* call(Look, Effect.map(notes.getOrFail("a5"), Object.keys)), [
    "_id",
    "org",
    "body",
    "embedding"
  ])
})

test("[VE3] a search sees the vectors that an upgrade computes", function* () {
  const Old = Schema.Struct({ ...fields, numbers: Schema.Array(Schema.Finite) })
  const olds = db(Collection.make("olds", { document: Old, open: true }))
  const upgraded = db(
    Collection.make("olds", {
      document: Schema.Struct({ ...fields, embedding: Vector.schema(2) }),
      upgrades: [
        Collection.upgrade(Old, ({ numbers, ...rest }) => ({
          ...rest,
          embedding: Vector.from([numbers[0] || 1, 9])
        }))
      ],
      open: true
    })
  )
  const { call, store } = yield* start()
  yield* store(
    Effect.forEach([1, 9, 2, 8], (n) => olds.add({ _id: `${n}`, org: "a", body: "", numbers: [n] }))
  )
  const read = Effect.map(upgraded.find(query), (found) => [
    idsOf(found),
    found[0]!.$score.toFixed(2)
  ])
  assert.deepEqual(yield* call(Look, read), ["9,8", "0.71"])
})

const noteAt = (degrees: number) => ({
  _id: `${degrees}`,
  org: "a",
  body: "",
  embedding: at(degrees)
})

test("[VE3] an edit by filter finds all matches of $near, and a direct live query follows them", function* () {
  const Open = Collection.make("open", { document: Notes.document })
  const network = yield* makeNetwork
  yield* network.start(7401, [], { collections: [Open] })
  const client = yield* startClient([7401])
  const direct = client.collection(Open)
  yield* direct.addAll([10, 20, 30].map(noteAt))
  const request = { collection: "open", filter: Packed.encode({ $near }), fields: [], limit: 2 }
  const first = yield* client.call(FindMatches, request)
  const second = yield* client.call(FindMatches, { ...request, cursor: first.next! })
  const pages = [first, second].map(({ documents }) =>
    idsOf((Packed.decode(documents) as any).value)
  )
  assert.deepEqual(pages, ["10,20", "30"])

  const results = yield* direct.live({ filter: { $near } }, { limit: 2 }).pipe(
    Stream.map(({ found }) => idsOf(found.map(({ document }) => document))),
    Stream.tap((ids) => (ids === "10,20" ? direct.add(noteAt(5)) : Effect.void)),
    Stream.take(2),
    Stream.runCollect
  )
  assert.deepEqual(results, ["10,20", "5,10"])
})

test("[VE5] a wrong vector is an error, and stores nothing", function* (takeLog) {
  const { call } = yield* startFilled()
  const note = { _id: "wrong", org: "a", body: "" }
  const three = Vector.from([1, 2, 3])
  for (const [step, message] of [
    [() => notes.add({ ...note, embedding: three }), /2 dimensions, but it has 3/],
    [() => notes.add({ ...note, embedding: new Uint8Array(2) }), /only zeros/],
    [() => notes.add({ ...note, embedding: [1, 2] as never }), /Vector\.from/],
    [() => notes.update("none", { set: { embedding: three } }), /2 dimensions, but it has 3/],
    [() => notes.add({ ...note, embedding: Vector.from([1, NaN]) }), /finite/],
    [
      () => notes.find({ filter: { $near: { ...$near, vector: three } } }),
      /3 dimensions, but "embedding" of "notes" has 2/
    ],
    [() => notes.deleteAll({ $and: [{ $near: { ...$near, vector: three } }] }), /3 dimensions/],
    [
      () => notes.count({ $near: { ...$near, vector: new Float32Array(2) as never } }),
      /Vector\.from/
    ],
    [() => notes.count({ $near: { ...$near, field: "blob" } }), /"blob" of "notes" is none/]
  ] as const) {
    yield* call(Run, Effect.suspend(step as () => Effect.Effect<void>))
    assert.match(takeLog(), message)
  }
  assert.deepEqual(yield* call(Look, Effect.all([notes.count(), notes.count({ $near })])), [4, 3])
})

const indexOn = (
  embedding: Schema.Codec<unknown, Collection.Storable>,
  key = "embedding.$vector"
) =>
  Collection.make("wrong", {
    document: Schema.Struct({ _id: Text, embedding }),
    indexes: [{ name: "similar", keys: [key as never] }]
  })

const withIndex = (index: object) => () =>
  Collection.make("wrong", {
    document: Notes.document,
    indexes: [{ name: "similar", ...index } as never]
  })

it("[VE5] an index on $vector needs a vector field", () => {
  indexOn(Schema.NullOr(Vector.schema(3).annotate({ description: "any" })))
  for (const field of [
    Schema.Uint8Array,
    Schema.Array(Schema.Finite),
    Schema.Array(Vector.schema(3))
  ])
    assert.throws(() => indexOn(field), /Vector\.schema/)
  const chunks = Schema.Array(Schema.Struct({ v: Vector.schema(3) }))
  assert.throws(() => indexOn(chunks, "embedding.v.$vector"), /outside of any list/)
  assert.throws(withIndex({ keys: ["embedding.$vector", "org"] }), /last/)
  assert.throws(withIndex({ keys: ["embedding.$vector"], unique: true }), /unique/)
  assert.throws(() => Vector.schema(5000), /1 to 4096/)
  assert.throws(() => Vector.from(at(0) as never), /a list of numbers/)
})

it.effect("[VE1] a schema generates valid vectors, and numbers keep their direction", () =>
  Effect.gen(function* () {
    const samples = yield* Arbitrary.sampleEffect(Arbitrary.schema(Vector.schema(384)), {
      count: 5,
      size: 4,
      seed: 1
    })
    assert.deepEqual(
      samples.map(({ length }) => length),
      [384, 384, 384, 384, 384]
    )
    const numbers = Vector.toNumbers(Vector.from(Float32Array.of(-30, 40)))
    assert.deepEqual(
      numbers.map((value) => value.toFixed(2)),
      ["-0.60", "0.80"]
    )
  })
)

const ranking = (ids: string) => Array.from(ids, (_id) => ({ _id }))

it("[VE8] fused rankings prefer what several of them rank well", () => {
  const rankings = [ranking("abc"), ranking("dcb")]
  assert.equal(idsOf(fuseRankings(rankings)), "b,c,a,d")
  assert.equal(idsOf(fuseRankings(rankings, { weights: [1, 2], limit: 3 })), "c,b,d")
  assert.strictEqual(fuseRankings(rankings)[0], rankings[0]![1])
  assert.throws(() => fuseRankings(rankings, { weights: [1] }), /each of its 2/)
})
