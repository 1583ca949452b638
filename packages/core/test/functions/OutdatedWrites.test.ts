/** Writes whose effect depends on a default or an upgrade. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Collection, db, DbWrite } from "../../src/index.ts"
import { bodyOf, type Cloud, look, many, once, test } from "./mutations.ts"
import { removeField } from "./referring.ts"

const { Int, optionalKey, String: Text, Struct, withDecodingDefaultKey: orElse } = Schema
const defaults = { credits: 10, tags: ["new", "free"], quota: { files: 5, seats: 2 } }

class Accounts extends Collection.make("accounts", {
  document: Struct({
    _id: Text,
    spare: optionalKey(Int),
    credits: Int.pipe(orElse(Effect.succeed(defaults.credits))),
    tags: Schema.Array(Text).pipe(orElse(Effect.succeed(defaults.tags))),
    quota: Struct({ files: Int, seats: optionalKey(Int) }).pipe(
      orElse(Effect.succeed(defaults.quota))
    )
  })
}) {}
const accounts = db(Accounts)

const store = ({ client }: Cloud, definition: Collection.Any, document: {}) =>
  Effect.andThen(
    client.collection(definition).create,
    client.documents.execute({ _tag: "AddDocument", collection: definition.collection, document })
  )

const effects: ReadonlyArray<readonly [changes: {}, result: {}]> = [
  [{ inc: { credits: -1 } }, { credits: 9 }],
  [{ mul: { credits: 2 } }, { credits: 20 }],
  [{ min: { credits: 12 } }, {}],
  [{ max: { credits: 3 } }, {}],
  [{ rename: { credits: "spare" } }, { spare: 10 }],
  [{ push: { tags: "paid" } }, { tags: ["new", "free", "paid"] }],
  [{ addToSet: { tags: "free" } }, {}],
  [{ pull: { tags: "new" } }, { tags: ["free"] }],
  [{ pop: { tags: 1 } }, { tags: ["new"] }],
  [{ inc: { "quota.files": 1 } }, { quota: { files: 6, seats: 2 } }],
  [{ set: { "quota.files": 1 } }, { quota: { files: 1, seats: 2 } }],
  [{ unset: ["quota.seats"] }, { quota: { files: 5 } }]
]

test("[DB70] every operator sees a default, by id and by filter", function* (cloud) {
  for (const [changes, result] of effects)
    for (const by of ["id", "filter"]) {
      const _id = `${by} ${JSON.stringify(changes)}`
      yield* store(cloud, Accounts, { _id })
      const write =
        by === "id" ? accounts.update(_id, changes) : accounts.updateAll({ _id }, changes)
      assert.isNull(yield* cloud.run(bodyOf(Effect.asVoid<unknown, unknown, DbWrite>(write))), _id)
      const found = yield* look(cloud, bodyOf(accounts.getOrFail(_id)))
      assert.deepEqual(found, { _id, ...defaults, ...result })
    }
})

const spend = accounts.update("a", { inc: { credits: -1 } })
const credits = bodyOf(Effect.map(accounts.getOrFail("a"), (account) => account.credits))

test("[DB70] increments of a field with a default do not conflict, but notice its removal", function* (cloud) {
  yield* store(cloud, Accounts, { _id: "a", credits: 50 })
  let runs = 0
  const counted = bodyOf(Effect.suspend(() => ((runs += 1), spend)))
  yield* cloud.run(counted)
  runs = 0
  yield* many(9, cloud.run(counted))
  assert.deepEqual([runs, yield* look(cloud, credits)], [9, 40])

  const reset = yield* once(
    cloud.client.documents.execute({
      _tag: "UpdateDocument",
      collection: Accounts.collection,
      id: "a",
      unset: ["credits"]
    })
  )
  yield* cloud.run(bodyOf(Effect.andThen(spend, reset)))
  assert.equal(yield* look(cloud, credits), 9)
})

test("[DB70] a mutation finds a document by the default that its own unset has brought back", function* (cloud) {
  yield* store(cloud, Accounts, { _id: "a", ...defaults, credits: 3 })
  const reset = removeField(Accounts, "a", "credits")
  assert.equal(yield* cloud.run(bodyOf(Effect.andThen(reset, accounts.count({ credits: 10 })))), 1)
})

const InEuros = Struct({ _id: Text, shop: Text, euros: Int })
class Prices extends Collection.make("prices", {
  document: Struct({ _id: Text, shop: Text, cents: Int }),
  upgrades: [Collection.upgrade(InEuros, ({ euros, ...rest }) => ({ ...rest, cents: 100 * euros }))]
}) {}

test("[DB70] an untyped update upgrades its documents too", function* (cloud) {
  yield* store(cloud, Prices, { _id: "p", shop: "a", euros: 20 })
  const update = { collection: "prices", filter: {}, inc: { cents: 50 } }
  yield* cloud.run(
    bodyOf(DbWrite.use((write) => write(Prices, { _tag: "UpdateDocuments", ...update })))
  )
  assert.deepEqual(yield* look(cloud, bodyOf(db(Prices).distinct("cents"))), [2050])
})

test("[FN2] a mutation notices a match that an older release adds during its run", function* (cloud) {
  for (const euros of [1, 3]) yield* store(cloud, Prices, { _id: `b${euros}`, shop: "b", euros })
  const add = yield* once(store(cloud, Prices, { _id: "late", shop: "a", euros: 2 }))
  const counting = Effect.tap(db(Prices).count({ shop: "a", cents: 200 }), add)
  assert.equal(yield* cloud.run(bodyOf(counting)), 1)
})
