/** Records each change in the same step that makes it. */
import { Client, Collection } from "distri"
import { Effect, Option, Schema } from "effect"
import * as assert from "node:assert/strict"

class Roles extends Collection.make("roles", {
  document: Schema.Struct({ _id: Schema.String, role: Schema.String })
}) {}

class Trail extends Collection.make("trail", {
  document: Schema.Struct({
    _id: Schema.String,
    user: Schema.String,
    change: Schema.String,
    at: Schema.optionalKey(Schema.Date)
  }),
  indexes: [{ name: "user", keys: ["user", "at"] }]
}) {}

export const auditTrail = Effect.gen(function* () {
  const { collection, transaction } = yield* Client
  yield* Effect.all([collection(Roles).create, collection(Trail).create])

  const setRole = (user: string, role: string, by: string) =>
    transaction(function* (tx) {
      const [roles, trail] = [tx.collection(Roles), tx.collection(Trail)]
      const was = Option.getOrUndefined(yield* roles.get(user))?.role ?? "none"
      yield* roles.replace({ _id: user, role }, { upsert: true })
      const id = yield* trail.add({ user, change: `${was} to ${role}, by ${by}` })
      yield* trail.update(id, { currentDate: { at: true } })
    })

  yield* setRole("bob", "editor", "ada")
  const { found } = yield* collection(Trail).read({ filter: { user: "bob" }, sort: [["at", -1]] })
  assert.equal(found[0]?.document.change, "none to editor, by ada")
})
