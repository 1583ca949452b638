/** Rules, where they meet upgrades and references. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { Client, Collection, db } from "../../src/index.ts"
import {
  inOrgs,
  Look,
  lookup,
  Me,
  Plain,
  Run,
  Seats,
  Sessions,
  start,
  test,
  Tickets
} from "./tenants.ts"
import { tagOf } from "./mutations.ts"
import { removeField } from "./referring.ts"

const Before = Schema.Struct({ _id: Schema.String, status: Schema.String })
class OldDrafts extends Collection.make("drafts", { document: Before }) {}
class Drafts extends Collection.make("drafts", {
  document: Schema.Struct({ ...Before.fields, isSecret: Schema.Boolean }),
  upgrades: [Collection.upgrade(Before, (it) => ({ ...it, isSecret: it.status === "secret" }))]
}) {}

const rule = () => Effect.succeed({ isSecret: { $ne: true } })

test("[DB70] a rule sees a field that only an upgrade supplies", function* (takeLog) {
  const policy = Layer.mergeAll(
    lookup,
    Tickets.rules(Me, { read: inOrgs }),
    Drafts.rules(Me, { read: rule, write: rule })
  )
  const { call, store } = yield* start(policy)
  yield* store(db(OldDrafts).addAll(["open", "secret"].map((_id) => ({ _id, status: _id }))))
  const drafts = db(Drafts)
  assert.deepEqual(yield* call(Look, drafts.distinct("_id")), ["open"])
  assert.isFalse(yield* call(Look, Effect.map(drafts.get("secret"), Option.isSome)))
  const direct = Client.use((client) => client.collection(Drafts).count())
  assert.equal(yield* call(Plain, direct), "ServiceFailed")
  assert.include(takeLog(), `its rule tests a field that some documents get only from an upgrade`)
  assert.isFalse(yield* call(Run, Effect.isSuccess(drafts.delete("secret"))))
  assert.equal(
    yield* call(
      Run,
      Effect.map(drafts.deleteAll({}), ({ matched }) => matched)
    ),
    1
  )
})

const Named = Schema.Struct({ _id: Schema.String, by: Schema.String, name: Schema.String })
const Slugged = Schema.Struct({ ...Named.fields, slug: Schema.String })
class OldPages extends Collection.make("pages", { document: Named }) {}
class Pages extends Collection.make("pages", {
  document: Slugged,
  upgrades: [Collection.upgrade(Named, (it) => ({ ...it, slug: it.name.toLowerCase() }))],
  indexes: [{ name: "slug", keys: ["slug"], unique: true }]
}) {}

const notOfBob = () => Effect.succeed({ by: { $ne: "bob" } })

test("[AC4] an upsert neither returns nor changes a hidden document, outdated or not", function* () {
  const rules = Pages.rules(Me, { read: notOfBob, write: own })
  const { call, store } = yield* start(
    Layer.mergeAll(lookup, Tickets.rules(Me, { read: inOrgs }), rules)
  )
  const pages = db(Pages)
  yield* store(pages.add({ _id: "new", by: "bob", name: "new", slug: "new" }))
  yield* store(db(OldPages).add({ _id: "old", by: "bob", name: "old" }))
  for (const key of ["new", "old"])
    for (const filter of [{ _id: key }, { slug: key }])
      for (const [by, outcome] of Object.entries({ ada: "DuplicateKey", amy: "NotAuthorized" })) {
        const changes = { set: { by, name: "", slug: key } }
        const upsert = pages.findOneAndUpdate(filter, changes, { upsert: true })
        assert.equal(yield* call(Run, tagOf(upsert)), outcome)
      }
  assert.equal(yield* call(Look, pages.count()), 0)
})

for (const hasIndex of [false, true])
  test(`[AC4] a forbidden write of an outdated document is refused whether its key is taken or not, ${hasIndex ? "with" : "without"} the index`, function* () {
    const rules = Pages.rules(Me, { read: notOfBob, write: own })
    const { call, store } = yield* start(
      Layer.mergeAll(lookup, Tickets.rules(Me, { read: inOrgs }), rules)
    )
    const pages = db(Pages)
    const takenNames = ["ada-taken", "amy-taken"]
    if (hasIndex)
      yield* store(pages.addAll(takenNames.map((slug) => ({ by: "bob", name: "", slug }))))
    else yield* store(db(OldPages).addAll(takenNames.map((name) => ({ by: "bob", name }))))
    for (const name of [...takenNames, "ada-free", "amy-free"])
      yield* store(db(OldPages).add({ _id: name, by: name.slice(0, 3), name }))

    const outcomes: Record<string, unknown> = {}
    for (const key of ["free", "taken"]) {
      const [mine, foreign] = [`ada-${key}`, `amy-${key}`]
      const [giveAway, seize] = [{ set: { by: "amy" } }, { set: { by: "ada" } }]
      for (const [name, write] of Object.entries({
        giveById: pages.update(mine, giveAway),
        giveIf: pages.update(mine, giveAway, { if: { slug: mine } }),
        giveByName: pages.updateAll({ name: mine, by: "ada" }, giveAway),
        giveBySlug: pages.updateAll({ slug: mine }, giveAway),
        seizeById: pages.update(foreign, seize),
        seizeByName: pages.updateAll({ name: foreign }, seize),
        seizeBySlug: pages.updateAll({ slug: foreign }, seize),
        deleteBySlug: pages.deleteAll({ slug: foreign }),
        upsert: pages.update(
          `new-${key}`,
          { set: { by: "amy", name: "", slug: mine } },
          { upsert: true }
        )
      }))
        outcomes[`${name} ${key}`] = yield* call(Run, tagOf<unknown, any, any>(write))
    }
    assert.deepEqual(
      Object.entries(outcomes).filter(([, it]) => it !== "NotAuthorized"),
      []
    )
    if (!hasIndex) return
    const allowed = pages.update("ada-taken", { set: { name: "" } }, { if: { slug: "ada-taken" } })
    assert.equal(yield* call(Run, tagOf(allowed)), "DuplicateKey")
  })

class Replies extends Collection.make("replies", {
  document: Schema.Struct({ _id: Schema.String, ticket: Schema.String, by: Schema.String }),
  references: { ticket: { to: Tickets, onDelete: "cascade" } }
}) {}

const own = ({ id }: { readonly id: string }) => Effect.succeed({ by: id })

test("[RF8] a user names only what they may read, and their delete cascades past the rules", function* () {
  const policy = Layer.mergeAll(
    lookup,
    Tickets.rules(Me, { read: inOrgs, write: own }),
    Replies.rules(Me, { read: own, write: own })
  )
  const { call } = yield* start(policy, { collections: [Sessions, Seats, Tickets, Replies] })
  const reply = (by: string) =>
    call(Run, Effect.isSuccess(db(Replies).add({ _id: by, ticket: "ada", by })), by)
  assert.isFalse(yield* reply("bob"))
  assert.isTrue(yield* reply("amy"))
  yield* call(Run, db(Tickets).delete("ada"))
  assert.equal(yield* call(Look, db(Replies).count(), "amy"), 0)
})

class Roles extends Collection.make("roles", {
  document: Schema.Struct({
    _id: Schema.String,
    role: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("admin")))
  })
}) {}

const notAdmin = () => Effect.succeed({ role: { $ne: "admin" } })

test("[AC4] a rule sees the default that an unset brings back", function* () {
  const rules = Roles.rules(Me, { read: notAdmin, write: notAdmin })
  const { call, store } = yield* start(
    Layer.mergeAll(lookup, Tickets.rules(Me, { read: inOrgs }), rules)
  )
  yield* store(db(Roles).add({ _id: "ada", role: "guest" }))
  assert.equal(yield* call(Run, db(Roles).update("ada", { unset: ["role"] })), "NotAuthorized")
  assert.equal(yield* call(Run, removeField(Roles, "ada", "role")), "NotAuthorized")
})

const ifHasReplied = ({ id }: { readonly id: string }) =>
  Effect.map(db(Replies).count({ by: id }), (count) => count > 0 && {})

test("[AC5] a rule sees what a cascade of its own run has deleted", function* () {
  const policy = Layer.mergeAll(
    lookup,
    Tickets.rules(Me, { read: ifHasReplied, write: own }),
    Replies.rules(Me, { read: own })
  )
  const { call, store } = yield* start(policy, { collections: [Sessions, Seats, Tickets, Replies] })
  yield* store(db(Replies).add({ _id: "r", ticket: "ada", by: "ada" }))
  assert.equal(yield* call(Run, Effect.andThen(db(Tickets).delete("ada"), db(Tickets).count())), 0)
})
