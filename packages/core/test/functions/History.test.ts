/** Histories. `Triggers.test.ts` has their cascades, and `cli` the entries of operators. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { onEngines, onPostgres } from "../../../harness/tags.ts"
import { part } from "@distri/features/triggers/part"
import { References } from "@distri/database/node/references/references"
import { Triggers } from "@distri/database/node/triggers/triggers"
import { asSystem, Collection, db, History, StoredFile, User } from "../../src/index.ts"
import { bodyOf, type Cloud, Look, look, many, onDisk, test } from "./mutations.ts"
import { later, untilSwept } from "./referring.ts"
import { range } from "./topics.ts"
import { Clerks, OrderHistory, Orders, program, Shops } from "../../../harness/orders.ts"

const [orders, entries] = [db(Orders), db(OrderHistory)]

const run = (cloud: Cloud, ...steps: Array<Effect.Effect<unknown, unknown, unknown>>) =>
  cloud.run(bodyOf(Effect.as(Effect.all(steps), "done")))
const open = (cloud: Cloud) =>
  run(cloud, db(Shops).add({ _id: "s" }), orders.add({ _id: "a", shop: "s", cents: 1, token: "t" }))

const entriesOf = ({ client }: Cloud, documentId = "a") =>
  client
    .collection(OrderHistory)
    .stream({ filter: { documentId }, sort: [["at", 1]] })
    .pipe(
      Stream.map(({ document }) => document),
      Stream.runCollect
    )

const start = (options: object, own = {}, listed = (all: Array<Collection.Any>) => all) => {
  const Accounts = Collection.make("accounts", {
    document: Schema.Struct({
      _id: Schema.String,
      name: Schema.String,
      org: Schema.optionalKey(Schema.String),
      login: Schema.Struct({ password: Schema.RedactedFromValue(Schema.String) }),
      token: Schema.RedactedFromValue(Schema.String),
      pictures: Schema.Array(StoredFile),
      until: Schema.Date
    }),
    ...own
  })
  const given = { of: Accounts, fields: ["name"], retention: "1 day", ...options }
  const all = listed([Accounts, History.make("changes", given as never)])
  return part({ triggers: new Triggers(all, new References(all)), node: "a" } as never, false)
    .services!
}

it.each([
  [{ retention: undefined }, "needs a collection, its fields, and a retention"],
  [{ retention: Infinity }, "a retention from 1 second to 100 years"],
  [{ retention: 90 }, "a retention from 1 second"],
  [{ tenant: "token" }, `the tenant "token", because it has a Redacted value`],
  [{ fields: [] }, "needs a collection, its fields"],
  [{ fields: ["nmae"] }, `cannot record "nmae"; choose top-level fields of "accounts": _id, name`],
  [{ fields: ["login"] }, `cannot record "login", because it has a Redacted value`],
  [{ fields: ["pictures"] }, `cannot record "pictures", because it has a file`],
  [{ tenant: "org" }, "must be a string that every document has"],
  [{ ttl: "1 day" }, `has no option "ttl"`]
])("[TG12] rejects a history with %j", (options, message) => {
  assert.throws(() => start(options), TypeError, message)
})

it("[TG12] a node needs both collections, and a history of deletes excludes expires", () => {
  assert.throws(() => start({}, {}, ([source]) => [source!]), `has the history "changes", which`)
  assert.throws(() => start({}, {}, ([, own]) => [own!]), `is the history of "accounts", which`)
  assert.throws(
    () => start({}, { expires: "until" }),
    `leave out deletes with on: ["add", "update"]`
  )
  assert.lengthOf(start({ on: ["add", "update"] }, { expires: "until" }), 1)
})

onEngines(test)(
  "[TG11] an entry has the old and new values of the listed fields that changed",
  function* (cloud) {
    yield* open(cloud)
    yield* run(cloud, orders.update("a", { set: { token: "secret" } }))
    yield* run(cloud, orders.updateAll({}, { set: { note: "n", token: "u" }, inc: { cents: 1 } }))
    // The pause makes the commit optimistic.
    yield* run(
      cloud,
      Effect.sleep(1),
      orders.update("a", { currentDate: { seen: true } }),
      Effect.sleep(20)
    )
    const seen = Option.getOrThrow(yield* cloud.client.collection(Orders).get("a")).document.seen!
    yield* run(cloud, orders.update("a", { unset: ["note", "seen"] }), orders.delete("a"))
    const all = yield* entriesOf(cloud)
    assert.deepEqual(
      all.map(({ action, changes }) => [action, ...changes]),
      [
        ["add", { field: "cents", after: 1 }],
        ["update", { field: "cents", before: 1, after: 2 }, { field: "note", after: "n" }],
        ["update", { field: "seen", after: seen.toISOString() }],
        ["update", { field: "note", before: "n" }, { field: "seen", before: seen.toISOString() }],
        ["delete", { field: "cents", before: 2 }]
      ]
    )
    assert.deepInclude(all[0], { documentId: "a", tenant: "s", service: "Run" })
    assert.notProperty(all[0], "user")
  },
  program()
)

onPostgres(test)(
  "[TG11] the entries of concurrent writers on several nodes are in the order of the changes",
  function* (cloud) {
    yield* open(cloud)
    const inc = bodyOf(
      Effect.asVoid(Effect.replicateEffect(orders.update("a", { inc: { cents: 1 } }), 2))
    )
    const onEach = cloud.nodes.map(({ node }) => many(8, cloud.run(inc, { node: node.address })))
    yield* Effect.all(onEach, { concurrency: "unbounded" })
    const values = (yield* entriesOf(cloud)).map(({ changes }) => changes[0]!.after)
    assert.deepEqual(
      values,
      range(49).map((at) => at + 1)
    )
  },
  { ...program(), size: 3 }
)

test(
  "[TG11] a change that is too large for an entry is recorded without its values",
  function* (cloud) {
    yield* open(cloud)
    for (const letter of "xy")
      assert.equal(
        yield* run(cloud, orders.update("a", { set: { note: letter.repeat(300_000) } })),
        "done"
      )
    const [, first, second] = yield* entriesOf(cloud)
    assert.lengthOf(first!.changes[0]!.after as string, 300_000)
    assert.deepEqual(second!.changes, [{ field: "note", isOmitted: true }])
  },
  program()
)

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
const asAda = Me.as({ id: "ada" })
const ofShop = ({ id }: { readonly id: string }) => Effect.succeed({ shop: id })
class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, shop: Schema.String, text: Schema.String })
}) {}
class NoteHistory extends History.make("note-history", {
  of: Notes,
  fields: ["text"],
  tenant: "shop",
  retention: "1 day"
}) {}

test(
  "[TG11] users read a history under its rules, live and in pages, and need no right to write it",
  function* (cloud) {
    const write = (id: string, text: string) =>
      run(cloud, Me.as({ id })(db(Notes).replace({ _id: id, shop: id, text }, { upsert: true })))
    const latest = db(NoteHistory).page({ filter: {}, sort: [["at", -1]], limit: 2 })
    const texts = Effect.map(asAda(latest), ({ documents, next }) =>
      documents.map(({ changes, user }) => `${user} ${changes[0]!.after}`).concat(next ? "…" : [])
    )
    for (const text of ["1", "2", "3"]) yield* Effect.all([write("ada", text), write("bob", text)])
    assert.deepEqual(yield* look(cloud, bodyOf(texts)), ["ada 3", "ada 2", "…"])
    const results = yield* cloud.client.live!(Look, cloud.payloadOf(bodyOf(texts))).pipe(
      Stream.tap(() => write("ada", "4")),
      Stream.take(2),
      Stream.runCollect
    )
    assert.include(JSON.stringify(results[1]), `["ada 4","ada 3","…"]`)
    assert.equal(yield* run(cloud, asAda(History.erase(NoteHistory, "ada"))), "NotAuthorized")
  },
  {
    collections: [Notes, NoteHistory],
    database: () => true,
    layers: Layer.merge(
      Notes.rules(Me, { read: ofShop, write: ofShop }),
      NoteHistory.rules(Me, { read: ({ id }) => Effect.succeed({ tenant: id }) })
    )
  }
)

test(
  "[TG10] [TG13] an entry names its user through asSystem, and outlasts that user",
  function* (cloud) {
    yield* open(cloud)
    yield* run(cloud, db(Clerks).add({ _id: "ada" }))
    yield* run(cloud, asAda(asSystem(orders.update("a", { set: { clerk: "ada" } }))))
    yield* run(cloud, db(Clerks).delete("ada"))
    assert.deepEqual(
      (yield* entriesOf(cloud)).slice(1).map(({ changes, user }) => [user, changes]),
      [
        ["ada", [{ field: "clerk", after: "ada" }]],
        [undefined, [{ field: "clerk", before: "ada" }]]
      ]
    )
  },
  program()
)

test(
  "[TG13] erase removes the values of one document, and entries expire",
  function* (cloud) {
    yield* open(cloud)
    const inc = asAda(orders.update("a", { inc: { cents: 1 } }))
    yield* run(
      cloud,
      orders.add({ _id: "b", shop: "s", cents: 5 }),
      Effect.replicateEffect(inc, 1001)
    )
    assert.equal(yield* cloud.run(bodyOf(History.erase(OrderHistory, "a"))), 1002)
    const erased = yield* entriesOf(cloud)
    assert.isTrue(erased.every(({ changes, isErased }) => isErased && changes.length === 0))
    assert.equal(erased.at(-1)!.user, "ada")
    assert.lengthOf((yield* entriesOf(cloud, "b"))[0]!.changes, 1)
    assert.closeTo(+erased[0]!.until - +erased[0]!.at, 300_000, 1000)
    yield* Effect.sleep("301 seconds")
    assert.equal(yield* look(cloud, bodyOf(entries.count({}))), 0)
  },
  program()
)

test(
  "[TG10] a write that meets an unfinished cascade is not the author of its changes",
  function* (cloud) {
    yield* open(cloud)
    yield* run(cloud, db(Clerks).add({ _id: "c" }), orders.update("a", { set: { clerk: "c" } }))
    const edit = asAda(orders.update("a", { set: { note: "n" } }))
    yield* run(cloud, later(db(Clerks).delete("c")), edit)
    assert.deepEqual(
      (yield* entriesOf(cloud)).slice(2).map((it) => [it.user, it.service, it.changes[0]!.field]),
      [
        [undefined, "distri/Cascade", "clerk"],
        ["ada", "Run", "note"]
      ]
    )
  },
  program()
)

test(
  "[TG11] a document that moves ends its history in one tenant, and begins it in the other",
  function* (cloud) {
    yield* open(cloud)
    const move = orders.update("a", { set: { shop: "t", cents: 2 } })
    yield* run(cloud, db(Shops).add({ _id: "t" }), move)
    assert.deepEqual(
      (yield* entriesOf(cloud)).slice(1).map((it) => [it.tenant, it.action, ...it.changes]),
      [
        ["s", "delete", { field: "cents", before: 1 }],
        ["t", "add", { field: "cents", after: 2 }]
      ]
    )
  },
  program()
)

const release = (
  field: string,
  tenant: string | undefined,
  upgrades: Array<Collection.Upgrade> = []
) => {
  const of: any = Collection.make("notes", {
    document: Schema.Struct({ _id: Schema.String, [field]: Schema.String }) as never,
    upgrades,
    references: { [field]: { to: Shops, onDelete: "cascade" } } as never
  })
  const options = { of, fields: ["_id"], retention: "1 day", ...(tenant && { tenant }) } as const
  const history = History.make("changes", options)
  const add = (_id: string, shop = "s") => db(of).add({ _id, [field]: shop } as never)
  return { add, of, history, options: { collections: [Shops, of, history] } }
}

test(
  "[TG13] a tenant can be added and renamed, and may be missing",
  function* (cloud) {
    const stray = { _tag: "AddDocument", collection: "notes", document: { _id: "x", org: "no" } }
    yield* cloud.client.documents.execute({ _tag: "CreateCollection", collection: "notes" })
    yield* cloud.client.documents.execute(stray as never)
    yield* run(cloud, db(Shops).add({ _id: "s" }))
    let node = cloud.leader
    const Before = Schema.Struct({ _id: Schema.String, org: Schema.String })
    const renamed = release("shop", "shop", [
      Collection.upgrade(Before, ({ org }) => ({ shop: org }))
    ])
    const all = [release("org", undefined), release("org", "org"), renamed]
    for (const [at, { add, of, options }] of all.entries()) {
      node = yield* Effect.andThen(node.stop, cloud.start(node.port, { ...options, ...onDisk }))
      assert.equal(yield* run(cloud, add(`n${at}`)), "done")
      if (at === 1) yield* run(cloud, db(of).delete("x"))
    }
    const ids = Effect.map(db(all[2]!.history).find({}), (found) =>
      found.map((it) => it.documentId)
    )
    assert.deepEqual(yield* look(cloud, bodyOf(ids)), ["n0", "n1", "x", "n2"])
    yield* Effect.andThen(run(cloud, db(Shops).delete("s")), untilSwept(cloud))
    assert.deepEqual(yield* look(cloud, bodyOf(ids)), ["n0", "x"])
    assert.notInclude(cloud.takeLog(), "could not be created")
  },
  onDisk
)

{
  const { add, history, of, options } = release("shop", "_id")
  test(
    "[TG13] a document may be its own tenant",
    function* (cloud) {
      yield* run(cloud, db(Shops).add({ _id: "s" }), add("a"), add("b"), db(of).delete("a"))
      assert.deepEqual(yield* look(cloud, bodyOf(db(history).distinct("tenant"))), ["b"])
      assert.equal(yield* cloud.client.documents.count("changes"), 1)
    },
    options
  )
}
