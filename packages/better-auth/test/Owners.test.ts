import { asSystem, Client, db } from "@distri/core"
import { sendBatch } from "@distri/core/operator/bulkEditing"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { assert } from "@effect/vitest"
import { organization } from "better-auth/plugins/organization"
import { Cause, Context, Effect, Fiber, Latch, Layer } from "effect"
import { CascadedMax } from "../../functions/src/references/cascade.ts"
import { BetterAuth } from "../src/index.ts"
import { emailAndPassword, Me, start, test } from "./program.ts"

type Write = Effect.Effect<unknown, unknown, unknown>

const refused = `"o" would have members but no owner`
const createdAt = new Date(0)
const membership = (_id: string, role: string) => ({
  _id,
  organizationId: "o",
  userId: _id,
  role,
  createdAt
})

/** Ada owns the organisation. With a `cascadedMax` of 0, all cascades run in the background. */
const tenant = Effect.fnUntraced(function* (roleOfBo: string, cascadedMax = 500) {
  const auth = BetterAuth.make(Me, { emailAndPassword, plugins: [organization()] })
  const { address, onNode } = yield* start(auth)
  const [members, users] = [db(auth.collections.member), db(auth.collections.user)]
  const organizations = db(auth.collections.organization)
  const run = yield* onNode(LocalMutations.make)
  const mutate = (...writes: Array<Write>) =>
    onNode(run("test", asSystem(Effect.as(Effect.all(writes), "committed")))).pipe(
      Effect.flatMap(Effect.fromResult),
      Effect.provideService(CascadedMax, cascadedMax),
      Effect.catchCause((cause) => Effect.succeed(Cause.pretty(cause)))
    )
  yield* mutate(organizations.add({ _id: "o", name: "o", slug: "o", createdAt }))
  for (const [name, role] of Object.entries({ ada: "owner", bo: roleOfBo, cy: "co-owner" })) {
    const user = { name, email: `${name}@example.com`, emailVerified: true, updatedAt: createdAt }
    yield* mutate(users.add({ _id: name, createdAt, ...user }), members.add(membership(name, role)))
  }
  /** Runs `slow`, but lets `others` commit first. Returns the outcome of `slow`. */
  const overtake = Effect.fnUntraced(function* (slow: Write, ...others: Array<Write>) {
    const [written, overtaken] = [yield* Latch.make(), yield* Latch.make()]
    const fiber = yield* Effect.forkChild(mutate(slow, written.open, overtaken.await))
    yield* written.await
    assert.equal(yield* mutate(...others), "committed")
    yield* overtaken.open
    return yield* Fiber.join(fiber)
  })
  const setRole = (id: string, role: string) => members.update(id, { set: { role } })
  return { address, auth, members, mutate, organizations, overtake, setRole, users }
})

for (const cascadedMax of [500, 0]) {
  const cascades = cascadedMax === 0 ? "background cascades" : "immediate cascades"

  test(`[AC45] a mutation must leave an owner at its end, with ${cascades}`, function* () {
    const { members, mutate, organizations, setRole, users } = yield* tenant("admin", cascadedMax)
    for (const write of [
      users.delete("ada"),
      users.deleteAll({ name: { $ne: "cy" } }),
      members.delete("ada"),
      members.findOneAndDelete({ role: "owner" }),
      members.replace(membership("ada", "member")),
      members.updateAll({}, { set: { role: "admin" } }),
      members.update("ada", { set: { organizationId: "other" } })
    ])
      assert.include(yield* mutate(write), refused)
    assert.equal(yield* mutate(users.delete("ada"), setRole("bo", "admin,owner")), "committed")
    assert.equal(yield* mutate(members.delete("bo"), organizations.delete("o")), "committed")
  })

  for (const name of ["members", "users"] as const) {
    test(`[AC45] concurrent deletes of ${name} leave an owner, with ${cascades}`, function* () {
      const { [name]: collection, overtake } = yield* tenant("owner", cascadedMax)
      assert.include(yield* overtake(collection.delete("ada"), collection.delete("bo")), refused)
    })

    test(`[AC45] a delete of ${name} notices a concurrent transfer, with ${cascades}`, function* () {
      const {
        [name]: collection,
        mutate,
        overtake,
        setRole,
        users
      } = yield* tenant("admin", cascadedMax)
      // Creates the collection of the cascades, which would otherwise make the delete run again.
      yield* mutate(users.delete("cy"))
      const transfer = [setRole("ada", "admin"), setRole("bo", "owner")]
      assert.include(yield* overtake(collection.delete("bo"), ...transfer), refused)
    })
  }
}

test("[AC45] an import and its dry run may transfer the ownership, but not remove it", function* () {
  const { address } = yield* tenant("admin")
  const client = Context.get(
    yield* Layer.build(Client.layer({ seeds: [address], operator: true })),
    Client
  )
  const collection = "auth-member"
  const load = (roles: Record<string, string>, isDryRun: boolean) => {
    const operations = Object.entries(roles).map(
      ([id, role]) =>
        ({ _tag: "UpdateDocument", collection, id, replace: membership(id, role) }) as const
    )
    const how = { origin: "import", onConflict: "replace", awaited: [] } as const
    return sendBatch(client, { _tag: "Load", collection, operations, ...how }, isDryRun)
  }
  for (const isDryRun of [true, false]) {
    assert.include(String(yield* Effect.flip(load({ ada: "member" }, isDryRun))), refused)
    yield* load({ ada: "member", bo: "owner" }, isDryRun)
  }
})

const withClient = Effect.fnUntraced(function* (roleOfBo: string) {
  const { address, auth } = yield* tenant(roleOfBo)
  const client = Context.get(
    yield* Layer.build(Client.layer({ seeds: [address], operator: true })),
    Client
  )
  return { client, ...auth.collections }
})

test("[AC45] a typed client may transfer or delete an organisation, but not remove its owner", function* () {
  const { client, member, organization: organizations, user } = yield* withClient("admin")
  const [members, users] = [client.collection(member), client.collection(user)]
  const demote = yield* members.operations.update("ada", { set: { role: "admin" } })
  for (const write of [
    users.delete("ada"),
    users.deleteAll({ name: { $ne: "cy" } }),
    members.delete("ada"),
    members.findOneAndDelete({ role: "owner" }),
    members.replace(membership("ada", "member")),
    members.updateAll({}, { set: { role: "admin" } }),
    client.documents.execute({ _tag: "Batch", operations: [demote] }),
    client.transaction((tx) => tx.collection(user).delete("ada"))
  ] as Array<Effect.Effect<unknown, unknown>>)
    assert.include(String(yield* Effect.flip(write)), refused)

  const promote = yield* members.operations.update("bo", { set: { role: "owner" } })
  yield* client.documents.execute({ _tag: "Batch", operations: [demote, promote] })
  yield* users.delete("ada")
  yield* client.transaction((tx) =>
    Effect.all([tx.collection(member).delete("bo"), tx.collection(organizations).delete("o")])
  )
  assert.equal(yield* members.count({ role: "owner" }), 0)
})

test("[AC45] concurrent transactions of a client leave an owner", function* () {
  const { client, member } = yield* withClient("owner")
  const leave = (id: string) =>
    Effect.isSuccess(client.transaction((tx) => tx.collection(member).delete(id)))
  assert.sameMembers(yield* Effect.forEach(["ada", "bo"], leave, { concurrency: 2 }), [true, false])
})

test("[AC45] concurrent writes of a typed client leave an owner, and their retries get the first result", function* () {
  const { client, member, user } = yield* withClient("owner")
  const [members, demote] = [client.collection(member), { set: { role: "admin" } }]
  const ways: Array<(_id: string, options: {}) => Effect.Effect<unknown, unknown>> = [
    (_id, options) => members.update(_id, demote, options),
    (_id, options) => members.updateOne({ _id, role: "owner" }, demote, options),
    (_id, options) => members.findOneAndUpdate({ _id }, demote, options),
    (_id, options) => members.updateAll({ _id }, demote, options),
    (_id, options) => members.replace(membership(_id, "admin"), options),
    (_id, options) => members.delete(_id, options),
    (_id, options) => members.deleteOne({ _id }, options),
    (_id, options) => client.collection(user).delete(_id, options)
  ]
  const ids = ["ada", "bo"]
  for (const [at, write] of ways.entries()) {
    for (const id of ids) yield* members.replace(membership(id, "owner"), { upsert: true })
    const both = Effect.forEach(
      ids,
      (id) => Effect.result(Effect.mapError(write(id, { idempotencyKey: id + at }), String)),
      { concurrency: 2 }
    )
    const results = yield* both
    const failures = results.flatMap((each) => (each._tag === "Failure" ? each.failure : []))
    assert.lengthOf(failures, 1, `way ${at}`)
    assert.include(failures[0], refused)
    assert.deepEqual(yield* both, results, `way ${at}`)
  }
})

test("[AC45] a checked write has the result of an unchecked one", function* () {
  const { client, member } = yield* withClient("owner")
  const [members, { collection }] = [client.collection(member), member]
  const [set, sort] = [{ createdAt }, [["userId", -1]] as const]
  for (const limit of [1, 2, 4]) {
    const untyped = { _tag: "UpdateDocuments", collection, filter: {}, set, sort, limit } as const
    assert.deepEqual<unknown>(
      { ...(yield* members.updateAll({}, { set }, { sort, limit })), version: 0 },
      { ...(yield* client.documents.execute(untyped)), version: 0 }
    )
  }
  const { _id, ...fields } = membership("di", "member")
  assert.equal((yield* members.updateOne({ _id }, { set: fields }, { upsert: true })).id, _id)
  const key = { idempotencyKey: "earlier" }
  assert.deepEqual<unknown>(
    yield* client.documents.execute({ _tag: "DeleteDocument", collection, id: _id }, key),
    yield* members.delete(_id, key)
  )
  assert.include(yield* Effect.flip(members.delete(_id)), { _tag: "DocumentNotFound" })
})
