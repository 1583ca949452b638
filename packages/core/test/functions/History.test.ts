/** Histories. `Triggers.test.ts` has their cascades, and `cli` the entries of operators. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { onEngines, onPostgres } from "../../../harness/tags.ts"
import { partsFor } from "../../src/cloud/internal/triggers/part.ts"
import { References } from "../../src/database/node/internal/references.ts"
import { Triggers } from "../../src/database/node/internal/triggers.ts"
import { asSystem, Collection, db, History, StoredFile, User } from "../../src/index.ts"
import { bodyOf, type Cloud, Look, look, many, test } from "./mutations.ts"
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
      pictures: Schema.Array(StoredFile),
      until: Schema.Date
    }),
    ...own
  })
  const given = { of: Accounts, fields: ["name"], retention: "1 day", ...options }
  const all = listed([Accounts, History.make("changes", given as never)])
  return partsFor(new Triggers(all, new References(all)), "a")
}

it.each([
  [{ retention: undefined }, "needs a collection, its fields, and a retention"],
  [{ retention: Infinity }, "a retention of up to 100 years"],
  [{ fields: [] }, "needs a collection, its fields"],
  [{ fields: ["nmae"] }, `cannot record "nmae"; choose top-level fields of "accounts": _id, name`],
  [{ fields: ["login"] }, `cannot record "login", because it has a Redacted value`],
  [{ fields: ["pictures"] }, `cannot record "pictures", because it has a file`],
  [{ tenant: "org" }, "must be a string that every document has"],
  [{ tenant: "user" }, "which is a field of entries"],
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
    assert.deepInclude(all[0], { documentId: "a", shop: "s", service: "Run" })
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
    database: () => undefined,
    layers: Layer.merge(
      Notes.rules(Me, { read: ofShop, write: ofShop }),
      NoteHistory.rules(Me, { read: ofShop })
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
