/** Collections that bound themselves. `KeepModel.test.ts` has the faults, and the command has its test in `cli`. */
import { assert, it } from "@effect/vitest"
import { Duration, Effect, Schedule, Schema, Stream } from "effect"
import { long, onEngines, onPostgres } from "../../../harness/tags.ts"
import { Backlog, groupsMax } from "@distri/features/bounds/pure/Backlog"
import { part } from "@distri/features/bounds/part"
import { Collection, Database, db } from "../../src/index.ts"
import { bodyOf, type Cloud, Look, many, Run, test } from "./mutations.ts"
import { later, untilSwept } from "./referring.ts"
import { range } from "./topics.ts"
import {
  Int,
  _id,
  document,
  resultsWith,
  Unbounded,
  Results,
  bounded,
  resultsOf,
  add,
  idsIn,
  shrunkTo,
  settled,
  apply,
  exposed
} from "./bounded.ts"

const Odd = Schema.Struct({
  _id,
  at: Schema.Date,
  kind: Schema.Literals(["a", "b"]),
  inner: Schema.Struct({ at: Int }),
  loose: Schema.optionalKey(Schema.Struct({ at: Int })),
  maybe: Schema.optionalKey(Int),
  nullable: Schema.NullOr(Int),
  filled: Int.pipe(Schema.withDecodingDefault(Effect.succeed(0))),
  tags: Schema.Array(Schema.String),
  text: Schema.FiniteFromString
})
const odd = (keep: unknown, others = {}) => {
  const definition = Collection.make("odd", { document: Odd, keep: keep as never, ...others })
  part({ collections: [definition], node: "a" } as never)
  return definition
}

it.each([
  [100, `write keep: { newest: 100, by: "at" }`],
  [{ newest: 0, by: "at" }, "newest must be a whole number from 1"],
  [{ newest: 1.5, by: "at" }, "newest must be a whole number from 1"],
  [{ newest: "9", by: "at" }, "newest must be a whole number from 1"],
  [{ last: 9, by: "at" }, `did you mean "newest"?`],
  [{ newest: 9 }, "by must name the field"],
  [{ newest: 9, by: "at", tenant: "kind" }, `has no option "tenant"; it has newest, by, per`],
  [{ newest: 9, by: "at", per: ["kind"] }, "must be a string"],
  [{ newest: 9, by: "at", per: "at" }, "other than by and _id"],
  [{ newest: 9, by: "at", per: "_id" }, "other than by and _id"],
  [{ newest: 9, by: "ta" }, `has no field "ta"; it has _id, at, kind`],
  ...["maybe", "nullable", "tags", "tags.0", "inner", "loose.at"].flatMap((path) =>
    [{ by: path }, { by: "at", per: path }].map((paths) => [
      { newest: 9, ...paths },
      `"${path}" must be a field that every document has`
    ])
  ),
  [{ newest: 9, by: "text" }, `"10" would be older than "9"`]
] as Array<[unknown, string]>)("[KP1] rejects keep: %j", (keep, message) => {
  assert.throws(() => odd(keep), TypeError, message)
})

const keysOf = (keep: object, others = {}) =>
  odd({ newest: 9, ...keep }, others).indexes.map(({ keys }) => keys.join())

it("[KP1] a bound has one index, and must be below documentsMax", () => {
  assert.deepEqual(keysOf({ by: "inner.at", per: "kind" }), ["kind,inner.at"])
  assert.deepEqual(keysOf({ by: "filled" }), ["filled"])
  assert.deepEqual(keysOf({ by: "_id", per: "text" }), ["text"])
  assert.deepEqual(keysOf({ by: "_id" }), [])
  assert.deepEqual(keysOf({ by: "at" }, { indexes: [{ name: "own", keys: ["at"] }] }), ["at"])
  assert.throws(() => keysOf({ by: "at" }, { documentsMax: 9 }), "raise or remove documentsMax")
})

test("[KP1] a mutation does not write a bounded collection that its node lacks", function* (cloud) {
  yield* cloud.run(bodyOf(db(Results).add({ monitor: "a", at: 1 })))
  assert.include(cloud.takeLog(), "results has the option keep, which this node does not know")
})

onEngines(test)(
  "[KP2] keeps the newest of each group, however they are written",
  function* (cloud) {
    const results = cloud.client.collection(Results)
    yield* add(cloud, "a", 3, 1, 4, 2)
    yield* add(cloud, "c", 1)
    yield* cloud.run(bodyOf(db(Results).addAll(resultsOf("b", [7, 8, 9]))))
    assert.equal(yield* shrunkTo(cloud, 5), "a3,a4,b8,b9,c1")
    yield* results.update("c1", { set: { monitor: "b", at: 20 } })
    assert.equal(yield* shrunkTo(cloud, 4), "a3,a4,b9,c1")
    yield* results.addAll(["x", "y", "z"].map((id) => ({ _id: id, monitor: "a", at: 5 })))
    assert.equal(yield* shrunkTo(cloud, 4), "b9,c1,y,z")
  },
  { ...bounded, size: 3 }
)

test(
  "[KP2] a document without a valid by or per is neither counted nor deleted",
  function* (cloud) {
    const invalid = [{ monitor: "a" }, { monitor: "a", at: "1" }, { at: 1 }, { at: 2 }, { at: 3 }]
    for (const [at, fields] of invalid.entries())
      yield* cloud.client.documents.execute({
        _tag: "AddDocument",
        collection: "results",
        document: { _id: `x${at}`, ...fields }
      })
    yield* add(cloud, "a", 1, 2, 3)
    assert.equal(yield* settled(cloud), "a2,a3,x0,x1,x2,x3,x4")
  },
  bounded
)

long(onPostgres(test))(
  "[KP2] bounds a whole collection, also beyond the limits of one read",
  function* (cloud) {
    const ids = range(21_000).map((at) => String(at).padStart(5, "0"))
    const results = cloud.client.collection(Unbounded)
    yield* results.addAll(ids.map((id) => ({ _id: id, monitor: "a", at: 0 })))
    yield* Effect.repeat(results.count(), {
      until: (count) => count <= 11_000,
      schedule: Schedule.spaced("50 millis")
    })
    const counts = [yield* results.count(), yield* results.count({ _id: { $gte: "10000" } })]
    assert.deepEqual(counts, [11_000, 11_000])
  },
  { collections: [resultsWith({ newest: 11_000, by: "_id" })] }
)

test(
  "[KP2] a document that is updated all the time is deleted too",
  function* (cloud) {
    const results = cloud.client.collection(Results)
    yield* Effect.andThen(add(cloud, "a", 1, 2), settled(cloud))
    const touch = results.update("a1", { inc: { touched: 1 } } as never)
    const touching = many(4, Effect.flip(Effect.replicateEffect(touch, 300)))
    yield* Effect.all([touching, add(cloud, "a", 3)], { concurrency: 2 })
    assert.equal(yield* settled(cloud), "a2,a3")
  },
  { ...bounded, size: 3 }
)

test(
  "[KP2] the log says when a new document is deleted because others are dated later",
  function* (cloud) {
    for (const at of [2098, 2099, 2100]) yield* Effect.andThen(add(cloud, "a", at), settled(cloud))
    assert.notInclude(cloud.takeLog(), "just added")
    yield* add(cloud, "a", 2027)
    assert.equal(yield* settled(cloud), "a2099,a2100")
    assert.include(cloud.takeLog(), `just added, because others have a later "at"`)
  },
  bounded
)

test(
  "[KP2] a live query sees the deletes",
  function* (cloud) {
    const oldest = bodyOf(Effect.map(db(Results).find({ sort: [["at", 1]] }), ([it]) => it?._id))
    yield* add(cloud, "a", 1, 2)
    const seen = cloud.client.live!(Look, cloud.payloadOf(oldest)).pipe(
      Stream.map(({ value }) => value),
      Stream.tap((id) => (id === "a1" ? add(cloud, "a", 3) : Effect.void)),
      Stream.take(2)
    )
    assert.deepEqual(yield* Stream.runCollect(seen), ["a1", "a2"])
  },
  bounded
)

test(
  "[KP3] an idle bound writes nothing, and one commit serves many writes and groups",
  function* (cloud) {
    const version = Effect.map(cloud.leader.node.stats, (stats) => stats.version)
    const addToAll = (at: number) =>
      cloud.client.collection(Results).addAll(range(90).map((it) => ({ monitor: `m${it}`, at })))
    yield* Effect.forEach([1, 2], addToAll)
    const before = yield* Effect.delay(version, "5 seconds")
    assert.equal(yield* Effect.delay(version, "2 minutes"), before)
    yield* addToAll(3)
    yield* Effect.sleep("1 second")
    assert.equal(yield* cloud.client.documents.count("results"), 180)
    // The insert, the delete, and the command that enables the language of mutations.
    assert.isAtMost((yield* version) - before, 3)
    const start = yield* version
    for (const at of range(20)) yield* Effect.delay(add(cloud, "m0", 9 + at), "50 millis")
    assert.isBelow((yield* version) - start, 20 + 8)
  },
  bounded
)

it("[KP3] the backlog lists only the written groups, and falls back to a survey", () => {
  const backlog = new Backlog()
  backlog.add("before the survey", 1)
  assert.isUndefined(backlog.surveyed())
  backlog.advance(undefined)
  for (const key of ["a", "b", "a", 1]) backlog.add(key, 1)
  assert.deepEqual(backlog.take(4), [
    { key: "a", excess: 2 },
    { key: "b", excess: 1 }
  ])
  assert.deepEqual([backlog.size, backlog.isSurveying], [1, false])
  for (const key of range(groupsMax + 9)) backlog.add(key, 1)
  assert.deepEqual([backlog.size, backlog.isSurveying], [groupsMax, true])
})

const writers = {
  "direct writes": ({ client }: Cloud, all: Array<{ monitor: string; at: number }>) =>
    client.documents.execute({
      _tag: "Batch",
      operations: all.map((document) => ({ _tag: "AddDocument", collection: "results", document }))
    }),
  mutations: ({ client, payloadOf }: Cloud, all: Array<{ monitor: string; at: number }>) =>
    client.call(Run, payloadOf(bodyOf(db(Results).addAll(all))))
}

for (const [name, write] of Object.entries(writers))
  long(test)(
    `[KP8] ${name} wait while the deletes are far behind, and none is refused`,
    function* (cloud) {
      let [at, peak] = [0, 0]
      const step = Effect.gen(function* () {
        yield* write(
          cloud,
          range(90).map(() => ({ monitor: "a", at: ++at }))
        )
        peak = Math.max(peak, yield* cloud.client.documents.count("results"))
      })
      yield* many(40, Effect.replicateEffect(step, 25))
      assert.isBelow(peak, 20_000)
    },
    bounded
  )

long(test)(
  "[KP8] writes through a follower wait too, and only while the deletes are behind",
  function* (cloud) {
    const { documents } = yield* exposed(cloud, Database)
    let [at, peak] = [0, 0]
    const write = Effect.suspend(() =>
      writers["direct writes"](
        { client: { documents } } as Cloud,
        range(90).map(() => ({ monitor: "a", at: ++at }))
      )
    )
    const step = Effect.gen(function* () {
      yield* write
      peak = Math.max(peak, yield* documents.count("results"))
    })
    yield* many(40, Effect.replicateEffect(step, 20))
    assert.isBelow(peak, 30_000)
    yield* settled(cloud)
    const [duration] = yield* Effect.timed(write)
    assert.isBelow(Duration.toMillis(duration), 500)
  },
  { ...bounded, size: 3 }
)

class Monitors extends Collection.make("monitors", { document: Schema.Struct({ _id }) }) {}
class Latest extends Collection.make("results", {
  document,
  keep: { newest: 2, by: "at" },
  references: { monitor: { to: Monitors, onDelete: "cascade" } }
}) {}
const childOf = (onDelete: "cascade" | "clear" | "refuse") =>
  Collection.make(onDelete, {
    document: Schema.Struct({ _id, result: Schema.NullOr(Schema.String) }),
    references: { result: { to: Latest, onDelete } }
  })
const [Bodies, Notes, Incidents] = [childOf("cascade"), childOf("clear"), childOf("refuse")]
const referring = { collections: [Monitors, Latest, Bodies, Notes, Incidents] }

const addReferrers = (cloud: Cloud) =>
  cloud.run(function* () {
    yield* db(Monitors).add({ _id: "a" })
    yield* db(Latest).addAll(resultsOf("a", range(9)))
    yield* db(Bodies).addAll(["a0", "a3", "a8"].map((result) => ({ _id: result, result })))
    yield* db(Notes).add({ _id: "note", result: "a1" })
    yield* db(Incidents).addAll(["a3", "a5", "a6"].map((result) => ({ _id: result, result })))
  })

onEngines(test)(
  "[KP4] a delete cascades and clears, and passes over what a reference protects",
  function* (cloud) {
    yield* addReferrers(cloud)
    assert.equal(yield* shrunkTo(cloud, 5), "a3,a5,a6,a7,a8")
    assert.equal(yield* idsIn(cloud, "cascade"), "a3,a8")
    assert.deepEqual((yield* apply(cloud, true)).referrers, ["cascade", "clear"])
    assert.equal(yield* cloud.client.documents.count("clear", { result: null }), 1)
    yield* add(cloud, "a", 9, -1)
    assert.equal(yield* shrunkTo(cloud, 5), "a3,a5,a6,a8,a9")
  },
  referring
)

test(
  "[KP4] a protected document is named in the log, and deleted once it is free",
  function* (cloud) {
    yield* addReferrers(cloud)
    yield* settled(cloud)
    assert.match(cloud.takeLog(), /keeps documents beyond its bound: "a3" .* of "refuse" refers/)
    yield* cloud.run(bodyOf(db(Incidents).delete("a5")))
    assert.equal(yield* shrunkTo(cloud, 4), "a3,a6,a7,a8")
  },
  referring
)

test(
  "[KP4] documents that a cascade has yet to delete push out no others",
  function* (cloud) {
    yield* cloud.run(function* () {
      yield* db(Monitors).addAll([{ _id: "a" }, { _id: "b" }])
      yield* db(Latest).addAll([...resultsOf("a", [1, 2]), ...resultsOf("b", range(900).slice(3))])
      yield* later(db(Monitors).delete("b"))
    })
    yield* untilSwept(cloud)
    assert.equal(yield* settled(cloud), "a1,a2")
  },
  referring
)

let lookups = 0
const Idle = new Proxy(Collection.make("idle", { document, keep: { newest: 1, by: "at" } }), {
  get: (target, name) => ((lookups += 1), Reflect.get(target, name))
})

test(
  "[KP2] a write costs nothing for the bound of another collection",
  function* (cloud) {
    yield* Effect.andThen(add(cloud, "a", 1), Effect.sleep("5 seconds"))
    lookups = 0
    for (const at of range(20)) yield* add(cloud, "b", at)
    assert.equal(yield* shrunkTo(cloud, 3), "a1,b18,b19")
    assert.isBelow(lookups, 20)
  },
  { collections: [Results, Idle] }
)
