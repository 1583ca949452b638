import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Option, Schedule, Schema, Stream } from "effect"
import { long, onPostgres } from "../../../harness/tags.ts"
import { DbRead } from "@distri/functions/DbRead"
import { References } from "@distri/database/node/references/references"
import { date } from "@distri/store/value/Compare"
import { Collection, db } from "../../src/index.ts"
import { bodyOf, type Cloud, look, Look } from "./mutations.ts"
import {
  collections,
  comments,
  fill,
  later,
  Orgs,
  orgs,
  removeField,
  run,
  Staff,
  staff,
  type Step,
  storedIds,
  test,
  Tickets,
  tickets,
  untilSwept
} from "./referring.ts"

const _id = Schema.String

it("[RF1] a reference that cannot work is refused, and one that can gets an index", () => {
  const document = Schema.Struct({ _id, org: Schema.String, n: Schema.Int, all: Schema.Array(_id) })
  const make = (references: object) => Collection.make("x", { document, references } as never)
  for (const [references, cure] of [
    [{ org: { to: "org" } }, `names "org", which this node lacks`],
    [{ org: Orgs }, "names no collection"],
    [{ org: { to: Orgs, onDelete: "set null" } }, `"cascade"`],
    [{ org: { to: Orgs, ondelete: "cascade" } }, "onDelete"],
    [{ orgg: { to: Orgs } }, "x.orgg is no field with a text"],
    [{ n: { to: Orgs } }, "x.n is no field with a text"],
    [{ org: { to: Orgs, onDelete: "clear" } }, "Schema.NullOr or Schema.optional"],
    [{ all: { to: Orgs, onDelete: "cascade" } }, "is a list"]
  ] as const)
    assert.throws(() => new References([Orgs, make(references)]), cure)
  const maybe = Schema.Struct({ _id, n: Schema.Int, org: Schema.NullOr(Schema.String) })
  const withDefault = Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("a")))
  for (const [options, cure] of [
    [{ document: Schema.Struct({ _id, org: Schema.NonEmptyArray(_id) }) }, "must not be empty"],
    [{ document: Schema.Struct({ _id, org: withDefault }) }, "its default"],
    [{ document: maybe.check(Schema.makeFilter(() => true)) }, "a check of its object"],
    [{ document: maybe, indexes: [{ name: "u", keys: ["n", "org"], unique: true }] }, "org.$sparse"]
  ] as const) {
    const references = { org: { to: Orgs, onDelete: "clear" } }
    assert.throws(
      () => new References([Orgs, Collection.make("x", { ...options, references } as never)]),
      cure
    )
  }
  assert.deepEqual(Staff.indexes, [{ name: "by-org", keys: ["org"] }])
  const indexes = [{ name: "own", keys: ["org", "n"] }] as const
  const indexed = Collection.make("x", { document, indexes, references: { org: { to: Orgs } } })
  assert.deepEqual<unknown>(indexed.indexes, indexes)
})

onPostgres(test)(
  "[RF2] a write that names a missing document fails, and changes nothing",
  function* (cloud) {
    yield* fill(cloud)
    const missing = `"staff" has no document "nobody"`
    for (const write of [
      tickets.add({ org: "a", owner: "nobody" }),
      tickets.addAll([{ org: "a" }, { org: "a", watchers: ["sa", "nobody"] }]),
      tickets.update("ta", { push: { watchers: "nobody" } }),
      tickets.updateAll({}, { set: { reviewer: "nobody" } }),
      tickets.replace({ _id: "new", org: "a", author: "nobody" }, { upsert: true })
    ])
      assert.equal(yield* run(cloud, write), missing)
    const direct = cloud.client.collection(Tickets)
    const writes: Array<Effect.Effect<unknown, Error>> = [
      direct.add({ org: "a", owner: "nobody" }),
      direct.update("ta", { addToSet: { watchers: { $each: ["sa", "nobody"] } } }),
      cloud.client.transaction((tx) => tx.collection(Tickets).add({ org: "a", owner: "nobody" }))
    ]
    for (const write of writes) assert.equal((yield* Effect.flip(write)).message, missing)
    assert.deepEqual(yield* look(cloud, bodyOf(tickets.find({ filter: { org: "a" } }))), [
      { _id: "ta", org: "a", author: "sa" }
    ])
  }
)

for (const isDeleted of [false, true])
  test(`[RF2] a run that pauses after its write runs again only if the parent is deleted: ${isDeleted}`, function* (cloud) {
    yield* fill(cloud)
    const [paused, resumed] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    let runs = 0
    const adding = Effect.gen(function* () {
      runs += 1
      yield* staff.add({ _id: "new", org: "a" })
      yield* Effect.andThen(paused.open, resumed.await)
    })
    const fiber = yield* Effect.forkChild(run(cloud, adding))
    yield* paused.await
    yield* run(
      cloud,
      isDeleted ? orgs.delete("a") : orgs.update("a", { set: { until: date(4e12) } })
    )
    yield* resumed.open
    const expected = isDeleted ? [`"orgs" has no document "a"`, 2] : ["done", 1]
    assert.deepEqual([yield* Fiber.join(fiber), runs], expected)
  })

onPostgres(test)(
  "[RF2] a document from before the reference can still be changed",
  function* (cloud) {
    const document = { _id: "old", org: "gone" }
    yield* cloud.client.documents.execute({ _tag: "AddDocument", collection: "tickets", document })
    assert.equal(yield* run(cloud, tickets.replace({ ...document, views: 1 })), "done")
  }
)

for (const isDeleteFirst of [true, false])
  onPostgres(test)(
    `[RF2] no orphan comes of a ${isDeleteFirst ? "delete during an add" : "add during a delete"}`,
    function* (cloud) {
      yield* fill(cloud)
      const [add, remove] = [comments.add({ _id: "new", ticket: "ta" }), tickets.delete("ta")]
      const outside = yield* Effect.context<never>()
      const between = yield* Effect.cached(
        Effect.setContext(run(cloud, isDeleteFirst ? remove : add), outside)
      )
      yield* run(
        cloud,
        Effect.andThen<unknown, any, any, unknown, any, any>(isDeleteFirst ? add : remove, between)
      )
      assert.equal(yield* storedIds(cloud, "comments"), "cb")
    }
  )

for (const [what, read] of Object.entries<Effect.Effect<unknown, never, any>>({
  "its parent": tickets.find({ filter: { org: "a" } }),
  "the parent's id in another collection": staff.get("ta")
}))
  onPostgres(test)(
    `[RF2] no orphan comes of a delete during an add that has read ${what}`,
    function* (cloud) {
      yield* fill(cloud)
      yield* run(cloud, staff.add({ _id: "ta", org: "b" }))
      const outside = yield* Effect.context<never>()
      const between = yield* Effect.cached(
        Effect.setContext(run(cloud, tickets.delete("ta")), outside)
      )
      yield* run(cloud, Effect.all([read, comments.add({ _id: "new", ticket: "ta" }), between]))
      assert.equal(yield* storedIds(cloud, "comments"), "cb")
    }
  )

onPostgres(test)(
  "[FN20] a handler cannot change a reference through what DbRead returns",
  function* (cloud) {
    yield* fill(cloud)
    const change = Effect.gen(function* () {
      const { find, get } = yield* DbRead
      const found = yield* find(Tickets, { collection: "tickets", filter: { org: "a" } })
      for (const stored of [...found, yield* get(Tickets, "ta")])
        Object.assign(stored!.document, { org: "b" })
    })
    assert.equal(yield* run(cloud, change), "done")
    const { document } = Option.getOrThrow<any>(yield* cloud.client.documents.get("tickets", "ta"))
    assert.equal(document.org, "a")
  }
)

onPostgres(test)("[RF3] a delete cascades and clears in its own commit", function* (cloud) {
  yield* fill(cloud)
  const set = { owner: "x", reviewer: "x", watchers: ["x", "sb"] }
  yield* run(
    cloud,
    Effect.andThen(staff.add({ _id: "x", org: "a" }), tickets.update("tb", { set }))
  )
  assert.equal(yield* run(cloud, orgs.delete("a")), "done", cloud.takeLog())
  const ids = yield* Effect.forEach(collections, ({ collection }) => storedIds(cloud, collection))
  assert.deepEqual(ids, ["b", "sb", "tb", "cb"])
  const { document } = Option.getOrThrow<any>(yield* cloud.client.documents.get("tickets", "tb"))
  assert.deepEqual(document, {
    _id: "tb",
    org: "b",
    author: "sb",
    reviewer: null,
    watchers: ["sb"]
  })
})

onPostgres(test)(
  "[RF4] a delete is refused for a document that its cascade would leave",
  function* (cloud) {
    yield* fill(cloud)
    const refusal = `"sa" of "staff" cannot be deleted, because "author" of a document of "tickets" refers to it`
    assert.include(yield* run(cloud, staff.delete("sa")), refusal)
    yield* run(cloud, tickets.update("tb", { set: { author: "sa" } }))
    for (const remove of [orgs.delete("a"), later(orgs.deleteAll({ _id: "a" }))])
      assert.include(yield* run(cloud, remove), refusal)
    assert.equal(yield* storedIds(cloud, "orgs"), "a,b")
    assert.equal(yield* run(cloud, orgs.deleteAll({})), "done")
  }
)

const failure = (step: Step) => Effect.map(Effect.flip(step), ({ _tag }) => _tag)

onPostgres(test)("[RF5] db shows nothing of a cascade that is under way", function* (cloud) {
  yield* fill(cloud)
  yield* run(cloud, tickets.update("tb", { set: { owner: "sa" } }))
  const seen = yield* cloud.run(function* () {
    yield* later(orgs.delete("a"))
    return [
      Option.isSome(yield* comments.get("ca")),
      yield* comments.count(),
      yield* comments.distinct("ticket"),
      yield* tickets.find({ limit: 1 }),
      yield* tickets.count({ owner: { $exists: false } }),
      yield* failure(comments.add({ ticket: "ta" })),
      yield* failure(tickets.update("ta", { set: { org: "b" } })),
      yield* failure(orgs.add({ _id: "a" })),
      (yield* comments.deleteAll({})).matched
    ]
  })
  const ofB = { _id: "tb", org: "b", author: "sb" }
  const failures = ["DocumentNotFound", "DocumentNotFound", "DuplicateKey"]
  assert.deepEqual(seen, [false, 1, ["tb"], [ofB], 1, ...failures, 1], cloud.takeLog())
  yield* untilSwept(cloud)
  assert.equal(yield* run(cloud, orgs.add({ _id: "a" })), "done")
})

const addTickets = (cloud: Cloud, count: number) =>
  cloud.run(function* () {
    const ids = Array.from({ length: count }, (_, at) => `t${at}`)
    yield* tickets.addAll(ids.map((id) => ({ _id: id, org: "a" })))
    yield* comments.addAll(ids.map((ticket) => ({ ticket })))
  })

onPostgres(long(test))(
  "[RF6] the leader finishes a large cascade, and a live query loses it all at once",
  function* (cloud) {
    yield* fill(cloud)
    yield* addTickets(cloud, 600)
    const counts: Array<unknown> = []
    const live = cloud.client.live!(Look, cloud.payloadOf(bodyOf(comments.count())))
    yield* Effect.forkScoped(
      Stream.runForEach(live, ({ value }) => Effect.sync(() => counts.push(value)))
    )
    const until = (length: number) =>
      Effect.repeat(Effect.sleep(10), { until: () => counts.length >= length })
    yield* until(1)
    assert.equal(yield* run(cloud, orgs.delete("a")), "done", cloud.takeLog())
    yield* untilSwept(cloud)
    yield* until(2)
    assert.deepEqual(counts, [602, 1])
    assert.equal(yield* storedIds(cloud, "comments"), "cb")
    assert.equal(yield* storedIds(cloud, "tickets"), "tb")
  }
)

onPostgres(test)(
  "[RF6] a full database lets a tenant be deleted",
  function* (cloud) {
    yield* fill(cloud)
    const add = () => cloud.run(bodyOf(comments.add({ ticket: "ta" })))
    while ((yield* add()) !== "ServiceFailed");
    assert.equal(yield* run(cloud, later(orgs.delete("a"))), "done", cloud.takeLog())
    yield* untilSwept(cloud)
    assert.equal(yield* storedIds(cloud, "comments"), "cb")
  },
  { databaseLimits: { maxDocuments: 20 } }
)

onPostgres(test)(
  "[RF7] a delete by a client and an expiry cascade a little later",
  function* (cloud) {
    yield* fill(cloud)
    const direct = cloud.client.collection(Orgs)
    yield* direct.delete("a")
    yield* direct.update("b", { currentDate: { until: true } })
    yield* Effect.repeat(storedIds(cloud, "comments"), {
      until: (ids) => ids === "",
      schedule: Schedule.spaced("200 millis")
    })
    yield* untilSwept(cloud)
    assert.equal(yield* storedIds(cloud, "staff"), "")
  }
)

class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id, org: Schema.String, by: Schema.NullOr(Schema.String) }),
  references: { org: { to: Orgs, onDelete: "cascade" }, by: { to: Staff, onDelete: "clear" } },
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, tenant: Schema.String, who: Schema.String }), (it) => ({
      org: it.tenant,
      by: it.who
    }))
  ]
}) {}

for (const [when, how] of [
  ["at once", (it: Step) => it],
  ["later", later]
] as const)
  onPostgres(test)(
    `[RF3] a cascade follows a field that only an upgrade supplies, ${when}`,
    function* (cloud) {
      yield* fill(cloud)
      for (const tenant of ["a", "b"]) {
        const document = { _id: tenant, tenant, who: "sa" }
        yield* cloud.client.documents.execute({
          _tag: "AddDocument",
          collection: "notes",
          document
        })
      }
      assert.equal(yield* run(cloud, how(orgs.delete("a"))), "done", cloud.takeLog())
      yield* untilSwept(cloud)
      const { found } = yield* cloud.client.documents.read({ collection: "notes" })
      assert.deepEqual(
        found.map(({ document }: any) => document),
        [{ _id: "b", org: "b", by: null }]
      )
    },
    { collections: [...collections, Notes] }
  )

onPostgres(test)(
  "[RF2] a migration rewrites a document that names a missing one",
  function* ({ client }) {
    const document = { tenant: "gone", who: "gone" }
    yield* client.documents.execute({ _tag: "AddDocument", collection: "notes", document })
    yield* Stream.runDrain(client.collection(Notes).migrate)
    assert.equal(yield* client.collection(Notes).count({ org: "gone" }), 1)
  },
  { collections: [...collections, Notes] }
)

test("[RF1] a mutation refuses references that its node does not know", function* (cloud) {
  assert.equal(yield* run(cloud, db(Notes).add({ org: "a", by: null })), "ServiceFailed")
  assert.include(cloud.takeLog(), "notes has references, which this node does not know")
})

it("[RF1] a node may list some collections of a library, or none", () => {
  const members = Object.assign(Collection.make("members", { document: Staff.document }), {
    declaredReferences: [{ path: "org", to: "orgs", onDelete: "cascade", isUnchecked: true }]
  })
  assert.lengthOf(new References([Orgs, members]).edges, 1)
  for (const listed of [[members], []]) {
    const references = new References(listed)
    assert.isEmpty(references.edges)
    assert.isTrue(references.knows(members))
  }
})

class Orders extends Collection.make("orders", {
  document: Schema.Struct({
    _id,
    org: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("none"))),
    lines: Schema.Array(Schema.Struct({ ticket: Schema.String }))
  }),
  references: { org: { to: Orgs }, "lines.ticket": { to: Tickets } }
}) {}

onPostgres(test)(
  "[RF2] [RF4] a reference may have a default, or lie in the objects of a list",
  function* (cloud) {
    yield* fill(cloud)
    const add = (ticket: string) =>
      db(Orders).add({ _id: "o", org: "a", lines: [{ ticket: "tb" }, { ticket }] })
    assert.include(yield* run(cloud, add("x")), `no document "x"`)
    assert.equal(yield* run(cloud, add("ta")), "done")
    assert.include(yield* run(cloud, tickets.delete("ta")), `"lines.ticket"`)
    const unset = db(Orders).update("o", { unset: ["org"] } as never)
    for (const write of [unset, removeField(Orders, "o", "org")])
      assert.include(yield* run(cloud, write), `no document "none"`)
    const byClient = cloud.client.collection(Orders).update("o", { unset: ["org"] } as never)
    assert.include((yield* Effect.flip(byClient)).message, `no document "none"`)
  },
  { collections: [...collections, Orders] }
)

onPostgres(test)(
  "[RF3] a delete warns of a document that it may miss, because no upgrade fits",
  function* (cloud) {
    yield* fill(cloud)
    const document = { _id: "odd", tenant: "a", who: 1 }
    yield* cloud.client.documents.execute({ _tag: "AddDocument", collection: "notes", document })
    yield* run(cloud, orgs.delete("a"))
    assert.include(cloud.takeLog(), `because they cannot be upgraded, such as "odd"`)
  },
  { collections: [...collections, Notes] }
)
