/** The round trips of bulk work. Each bound is far below the number of documents. */
// @module-tag long
import { Collection, db } from "@distri/core"
import { EditDocuments, type Load } from "../../features/src/admin/services/BulkEditServices.ts"
import * as Packed from "@distri/store/value/Packed"
import type { Fields } from "@distri/store/value/Value"
import { assert } from "@effect/vitest"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { vi } from "vitest"
import { bodyOf } from "../../core/test/functions/mutations.ts"
import { Migrate } from "../../features/src/upgrades/DataServices.ts"
import { CascadedMax } from "../../functions/src/references/cascade.ts"
import { Cascades, markerId } from "../../functions/src/references/storage.ts"
import type { Postgres } from "../../harness/postgres/Postgres.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { Run } from "../src/run.ts"
import { inShop, type Shop, until } from "./shop.ts"

const test = withSharedServer()
const _id = Schema.String

class Orgs extends Collection.make("orgs", { document: Schema.Struct({ _id }) }) {}
class Sites extends Collection.make("sites", {
  document: Schema.Struct({ _id, org: Schema.String, name: Schema.String }),
  indexes: [{ name: "name", keys: ["name"], unique: true }],
  references: { org: { to: Orgs, onDelete: "cascade" } }
}) {}
class Hits extends Collection.make("hits", {
  document: Schema.Struct({
    _id,
    site: Schema.String,
    text: Schema.optionalKey(Schema.String),
    until: Schema.optionalKey(Schema.Date)
  }),
  expires: "until",
  references: { site: { to: Sites, onDelete: "cascade" } }
}) {}

class Pins extends Collection.make("pins", {
  document: Schema.Struct({
    _id,
    site: Schema.String,
    hit: Schema.optionalKey(Schema.String),
    rank: Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(1)))
  }),
  references: { site: { to: Sites, onDelete: "cascade" }, hit: { to: Hits } }
}) {}

const options = { collections: [Orgs, Sites, Hits, Pins] }
type Step = Effect.Effect<unknown, any, any>
/** Leaves the whole cascade to the leader. */
const later = (step: Step): Step => Effect.provideService(step, CascadedMax, 0)
const sitesOf = (org: string, count: number, prefix = org) =>
  Arr.makeBy(count, (at) => ({ _id: `${prefix}${at}`, org, name: `${prefix}${at}` }))
const hitsOf = (org: string, count: number, sites: number, prefix = org) =>
  Arr.makeBy(count, (at) => ({ _id: `${prefix}${at}`, site: `${org}${at % sites}` }))

test(
  "[PG95] a write of many documents takes a few round trips",
  inShop(function* (shop, server) {
    const { atMost, mutate } = yield* start(shop, server, { a: 300, b: 300, c: 300, d: 300 })
    yield* atMost(30, mutate(db(Sites).addAll(sitesOf("a", 300, "new"))))
    yield* atMost(30, mutate(db(Hits).addAll(hitsOf("a", 300, 300))))
    yield* atMost(30, shop.client.collection(Hits).addAll(hitsOf("b", 300, 300)))
    yield* atMost(30, mutate(db(Hits).updateAll({}, { set: { text: "seen" } })))
    yield* atMost(40, mutate(db(Sites).deleteAll({ org: "b" })))
    const deletes = sitesOf("c", 100).map(
      ({ _id: id }) => ({ _tag: "DeleteDocument", collection: "sites", id }) as const
    )
    yield* atMost(30, shop.client.documents.execute({ _tag: "Batch", operations: deletes }))
    yield* atMost(40, mutate(db(Orgs).delete("d")))
  }, options)
)

test(
  "[PG95] an import takes a few round trips per batch",
  inShop(function* (shop, server) {
    const { atMost, seed } = yield* start(shop, server, { a: 300, b: 300, c: 300 })
    yield* seed(Hits, hitsOf("b", 300, 300))
    const load = (operations: Load["operations"]) => {
      const edit: Load = {
        _tag: "Load",
        collection: "hits",
        operations,
        origin: "import",
        onConflict: "replace",
        awaited: []
      }
      return shop.client.call(EditDocuments, {
        edit: Packed.encode(edit as never),
        isDryRun: false
      })
    }
    const update = { _tag: "UpdateDocument", collection: "hits", upsert: true } as const
    yield* atMost(
      30,
      load(
        hitsOf("a", 300, 300).map((document) => ({
          _tag: "AddDocument",
          collection: "hits",
          document
        }))
      )
    )
    const moved = hitsOf("c", 300, 300, "b")
    yield* atMost(30, load(moved.map((replace) => ({ ...update, id: replace._id, replace }))))
    const added = hitsOf("b", 300, 300, "new")
    yield* atMost(30, load(added.map(({ _id: id, site }) => ({ ...update, id, set: { site } }))))
  }, options)
)

test(
  "[PG95] expiry takes a few round trips per 1,000 documents",
  inShop(function* (shop, server) {
    const { atMost, sizeOf, seed } = yield* start(shop, server, { a: 1 })
    yield* seed(Hits, hitsOf("a", 2000, 1))
    for (const at of Arr.range(1, 30))
      yield* shop.client.documents.execute({
        _tag: "CreateCollection",
        collection: `empty${at}`,
        expires: "until"
      })
    const expiring = shop.client.collection(Hits).updateAll({}, { set: { until: new Date(0) } })
    yield* atMost(45, Effect.andThen(expiring, until(Effect.map(sizeOf("hits"), (n) => n === 0))))
  }, options)
)

test(
  "[PG95] outdated documents are corrected and migrated in a few round trips per batch",
  inShop(function* (shop, server) {
    const { atMost, mutate, seed } = yield* start(shop, server, { a: 1, b: 1 })
    yield* seed(Pins, [...hitsOf("a", 90, 1), ...hitsOf("b", 300, 1)])
    yield* atMost(30, mutate(db(Pins).updateAll({ site: "a0", rank: 1 }, { inc: { rank: 1 } })))
    yield* atMost(
      40,
      Stream.runDrain(shop.client.stream(Migrate, { collection: "pins", force: true }))
    )
    assert.equal(yield* shop.client.documents.count("pins", { rank: 1 }), 300)
  }, options)
)

test(
  "[PG96] a cascade takes a few round trips per 1,000 documents",
  inShop(
    function* (shop, server) {
      const { atMost, mutate, sizeOf, swept, seed } = yield* start(shop, server, { a: 150, b: 1 })
      yield* seed(Hits, [...hitsOf("a", 4000, 150), ...hitsOf("b", 5, 1)])
      yield* atMost(100, Effect.andThen(mutate(later(db(Orgs).delete("a"))), swept))
      assert.deepEqual([yield* sizeOf("sites"), yield* sizeOf("hits")], [1, 5])
    },
    { collections: [Orgs, Sites, Hits] }
  )
)

test(
  "[PG97] during a cascade, the parents of many documents are loaded together",
  inShop(function* (shop, server) {
    const { atMost, mutate, seed } = yield* start(shop, server, { a: 200, b: 200, c: 200 })
    yield* seed(
      Hits,
      ["a", "b", "c"].flatMap((org) => hitsOf(org, 200, 200))
    )
    // The leader leaves a cascade alone if it lacks one of its references.
    const stall = db(Cascades).update(markerId, {
      addToSet: { references: "unknown.path" }
    } as never)
    yield* mutate(Effect.andThen(later(db(Orgs).delete("a")), stall))
    const counting = Effect.map(shop.query(bodyOf(db(Hits).count({ _id: { $lt: "c" } }))), (n) =>
      assert.equal(n, 200)
    )
    yield* atMost(30, counting)
    const pins = hitsOf("c", 200, 1).map((pin) => ({ ...pin, site: "b0", hit: pin._id, rank: 1 }))
    yield* atMost(30, mutate(db(Pins).addAll(pins)))
    yield* mutate(db(Pins).deleteAll({}))
    yield* mutate(db(Hits).deleteAll({ _id: { $prefix: "c", $ne: "c199" } }))
    yield* mutate(later(db(Sites).deleteAll({ org: "c" })))
    yield* atMost(30, mutate(db(Sites).addAll(sitesOf("b", 199, "c"))))
    const reusing = db(Sites).addAll([
      ...sitesOf("b", 9, "new"),
      { _id: "c199", org: "b", name: "" }
    ])
    assert.equal(yield* shop.mutate(bodyOf(reusing)), "DuplicateKey")
  }, options)
)

test(
  "[PG97] a delete finds in a few round trips that its cascade removes what would refuse it",
  inShop(function* (shop, server) {
    const { atMost, mutate, seed } = yield* start(shop, server, { a: 200 })
    yield* seed(Hits, hitsOf("a", 1, 1))
    const pins = hitsOf("a", 200, 200).map((pin) => ({ ...pin, hit: "a0", rank: 1 }))
    yield* seed(Pins, pins)
    yield* atMost(50, mutate(db(Orgs).delete("a")))
  }, options)
)

test(
  "[PG99] a cascade takes large documents in small steps",
  inShop(function* (shop, server) {
    const { mutate, swept, seed } = yield* start(shop, server, { a: 1 })
    const text = "t".repeat(45_000)
    yield* seed(
      Hits,
      hitsOf("a", 220, 1).map((hit) => ({ ...hit, text }))
    )
    yield* Effect.andThen(mutate(later(db(Orgs).delete("a"))), swept)
    const commits = yield* server.sql(`select count(*)::int as deletes from ${shop.schema}.changes c
      where name = 'hits' and kind = 'deleted'
      group by (select min(version) from ${shop.schema}.commits where version >= c.version)`)
    assert.isBelow(Math.max(...commits.map(({ deletes }) => Number(deletes))), 100)
  }, options)
)

/** Adds organisations with so many sites each. The node has none of them in its cache. */
const start = Effect.fnUntraced(function* (
  { client, mutate, schema }: Shop,
  { sql }: Postgres,
  sites: Record<string, number>
) {
  /** Unlike a typed write, this reads no parent into the cache. */
  const seed = ({ collection }: Collection.Any, documents: ReadonlyArray<Fields>) =>
    Effect.forEach(
      Arr.chunksOf(documents, 10),
      (chunk) => {
        const operations = chunk.map(
          (document) => ({ _tag: "AddDocument", collection, document }) as const
        )
        return client.documents.execute({ _tag: "Batch", operations })
      },
      { concurrency: 16 }
    )
  for (const each of options.collections) yield* client.collection(each as typeof Orgs).create
  for (const [org, count] of Object.entries(sites)) {
    yield* seed(Orgs, [{ _id: org }])
    yield* seed(Sites, sitesOf(org, count))
  }
  const loads = yield* Effect.acquireRelease(
    Effect.sync(() => vi.spyOn(Run.prototype, "takeWanted")),
    (spy) => Effect.sync(() => spy.mockRestore())
  )
  const count = (from: string) =>
    Effect.map(sql(`select count(*)::int from ${schema}.${from}`), ([row]) => Number(row!["count"]))
  /** Loads and commits. Barriers and the lease are left out, because their number depends on time. */
  const roundTrips = Effect.map(
    count("commits"),
    (commits) => commits + loads.mock.results.filter(({ value }) => value.length > 0).length
  )
  const sizeOf = (name: string) =>
    count(`stored join ${schema}.catalog on number = collection where name = '${name}'`)
  return {
    seed,
    sizeOf,
    swept: until(Effect.map(sizeOf(Cascades.collection), (size) => size === 0)),
    mutate: (step: Step) =>
      Effect.map(mutate(bodyOf(Effect.as(step, "done")), { timeout: "1 minute" }), (result) =>
        assert.equal(result, "done")
      ),
    atMost: Effect.fnUntraced(function* (max: number, work: Step) {
      const before = yield* roundTrips
      yield* work
      assert.isAtMost((yield* roundTrips) - before, max)
    })
  }
})
