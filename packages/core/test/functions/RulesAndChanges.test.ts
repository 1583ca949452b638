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
