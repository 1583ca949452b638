/** A renamed field takes its index and its expiry along, and a migration writes as `db` does. */
// @module-tag long
import { assert } from "@effect/vitest"
import { Clock, Effect, Option, Schema, Stream } from "effect"
import { date } from "@distri/store/value/Compare"
import { Migrate } from "@distri/features/upgrades/DataServices"
import { Collection, db } from "../../src/index.ts"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { doc } from "../database/releases.ts"
import { bodyOf, type Cloud, test } from "../functions/mutations.ts"

const { Date: Time, String: Text } = Schema

const Old = Collection.make("invites", {
  document: doc({ org: Text, mail: Text, until: Time }),
  indexes: [{ name: "mail", keys: ["org", "mail"], unique: true }],
  expires: "until"
})
const renamed = (name: string) =>
  Collection.make("invites", {
    document: doc({ org: Text, email: Text, endsAt: Time }),
    indexes: [{ name, keys: ["org", "email"], unique: true }],
    expires: "endsAt",
    upgrades: [
      Collection.upgrade(Old.document, ({ mail, org, until }) => ({
        org,
        email: mail,
        endsAt: until
      }))
    ]
  })

for (const name of ["mail", "email"])
  test(
    `[DB78] [DB79] uniqueness and expiry hold through a deploy, a rollback and the migration, with the index "${name}"`,
    function* (cloud) {
      const { client, takeLog } = cloud
      const [New, nodes] = [renamed(name), [...cloud.nodes]]
      const deploy = Effect.fnUntraced(function* (definition: Collection.Any) {
        for (const [at, { port, stop }] of nodes.entries()) {
          yield* stop
          nodes[at] = yield* cloud.start(port, {
            collections: [definition],
            migrateAfter: "15 seconds"
          })
        }
      })
      const add = (definition: Collection.Any, mails: string, seconds = 1000) =>
        Effect.forEach(
          mails.split(""),
          Effect.fnUntraced(function* (mail) {
            const until = date((yield* Clock.currentTimeMillis) + 1000 * seconds)
            const fields = { org: "o", mail, until, email: mail, endsAt: until }
            return yield* cloud.run(bodyOf(Effect.isSuccess(db(definition).add(fields as never))))
          })
        )
      const count = client.documents.count("invites")

      yield* add(Old, "a")
      yield* deploy(New)
      assert.deepEqual(yield* add(New, "bcca"), [true, true, false, false])
      // A later release must recognize the stored names of interim indexes.
      const { indexes } = (yield* client.documents.describe!("invites"))!
      assert.sameMembers(
        indexes.map((index) => index.name),
        ["mail", name === "mail" ? "distri--next-mail" : name, "distri--next--expiry"]
      )
      yield* client.collection(New).count()
      yield* Effect.all([add(Old, "x", 3), add(New, "y", 3)])
      yield* Effect.sleep("2 seconds")
      assert.equal(yield* count, 5)
      yield* Effect.sleep("1100 millis")
      assert.equal(yield* count, 3)

      // The earlier release starts only if it can read all documents.
      const filter = { email: { $exists: true } }
      yield* client.documents.execute({ _tag: "DeleteDocuments", collection: "invites", filter })
      yield* deploy(Old)
      assert.deepEqual(yield* add(Old, "deea"), [true, true, false, false])

      yield* add(Old, "z", 32)
      yield* Effect.all([deploy(New), Effect.sleep("30 seconds")], { concurrency: 2 })
      assert.deepInclude(yield* client.documents.describe!("invites"), {
        indexes: New.indexes,
        expires: "endsAt"
      })
      assert.equal(yield* count, 4)
      yield* Effect.sleep("3 seconds")
      assert.equal(yield* count, 3)
      assert.notMatch(takeLog(), /could not be created|distri db index|cannot go on/)
    },
    { collections: [Old], size: 2 }
  )

const Orgs = Collection.make("orgs", { document: doc({}) })
const OldUsers = Collection.make("users", { document: doc({ tenant: Text, name: Text }) })
const Users = Collection.make("users", {
  document: doc({ org: Text, login: Text }),
  indexes: [{ name: "login", keys: ["login"], unique: true }],
  references: { org: { to: Orgs, onDelete: "cascade" } },
  upgrades: [
    Collection.upgrade(OldUsers.document, ({ name, tenant }) => ({
      org: tenant,
      login: name.toLowerCase()
    }))
  ]
})

const migrate = ({ client }: Cloud) =>
  Effect.map(
    Stream.runLast(client.stream(Migrate, { collection: "users", force: false })),
    Option.getOrThrow
  )

test(
  "[DB78] [DB80] a document that fails blocks no other, and keeps the earlier index until it is fixed",
  function* (cloud) {
    const { collection, documents } = cloud.client
    const names = ["A", "a", ...Array.from({ length: 110 }, (_, at) => `n${at}`)]
    yield* collection(OldUsers).addAll(
      names.map((name) => ({ _id: name, name, tenant: "missing" }))
    )
    for (const name of ["name", "unknown"])
      yield* documents.execute({
        _tag: "CreateIndex",
        collection: "users",
        index: { name, keys: [name] }
      })
    const indexes = Effect.map(documents.describe!("users"), (it) =>
      it!.indexes.map(({ name }) => name)
    )
    let raw!: Effect.Success<typeof RawDatabase>["documents"]
    yield* cloud.run(bodyOf(Effect.map(RawDatabase, (it) => void (raw = it.documents))))
    const { read } = raw
    const overloadedOnce = () => {
      Object.assign(raw, { read })
      return Effect.fail(new Overloaded({ retryAfterMs: 1, reason: "deadline" }))
    }
    Object.assign(raw, { read: overloadedOnce })
    assert.include(yield* migrate(cloud), { scanned: 112, rewritten: 111, undecodable: 1 })
    assert.strictEqual(raw.read, read)
    assert.include(yield* indexes, "name")
    yield* collection(Users).update("a", { set: { login: "b" } })
    yield* migrate(cloud)
    assert.notInclude(yield* indexes, "name")
    assert.includeMembers(yield* indexes, ["login", "unknown"])
  },
  { collections: [Orgs, Users] }
)
