/** Several empty lists under a unique index, as the first writes of a cloud. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Backup from "@distri/features/backup/Backup"
import { bulkLoad, Collection, db, TakeBackup } from "../../src/index.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { bodyOf, type Cloud, test } from "./mutations.ts"

const document = Schema.Struct({ _id: Schema.String, phones: Schema.Array(Schema.String) })
const index = { name: "phones", keys: ["phones"], unique: true } as const
const Users = Collection.make("users", { document, indexes: [index] })
const user = (_id: string, ...phones: Array<string>) => ({ _id, phones })

const backupOf = ({ client }: Cloud) =>
  Effect.map(Backup.read(client.stream(TakeBackup, {})), ({ state }) => state)

type Step = (cloud: Cloud) => Effect.Effect<unknown, unknown, unknown>
const usersOf = ({ client }: Cloud) => client.collection(Users)
const inOrder =
  (...steps: Array<Step>): Step =>
  (cloud) =>
    Effect.forEach(steps, (step) => step(cloud))
const create: Step = (cloud) => usersOf(cloud).create
const fill = inOrder(create, (cloud) => usersOf(cloud).addAll([user("ada"), user("bob", "1")]))
const load =
  (...users: Array<ReturnType<typeof user>>): Step =>
  ({ client }) =>
    bulkLoad(client.documents, "users", Stream.fromIterable(users), { onConflict: "replace" })
const inMutation =
  (step: Effect.Effect<unknown, unknown, unknown>): Step =>
  (cloud) =>
    Effect.flatMap(cloud.run(bodyOf(Effect.asVoid(step))), (tag) =>
      tag === null ? Effect.void : Effect.fail(new Error(cloud.takeLog()))
    )
const withoutIndex =
  (count: number): Step =>
  ({ client }) => {
    const users = client.collection(Collection.make("users", { document }))
    const others = Array.from({ length: count }, (_, at) => user(`b${at}`, `${at}`))
    return Effect.andThen(users.create, users.addAll([user("a"), ...others, user("c")]))
  }
const addIndex =
  (options: { readonly background?: true }): Step =>
  ({ client }) =>
    client.documents.execute({ _tag: "CreateIndex", collection: "users", index, ...options })
const afterBuild = (cloud: Cloud) =>
  Effect.repeat(Effect.delay(backupOf(cloud), 100), {
    until: ({ builds }) => builds.every((build) => "reason" in build)
  })
const awaitBuild: Step = (cloud) =>
  Effect.flatMap(afterBuild(cloud), ({ builds: [build] }) =>
    build === undefined ? Effect.void : Effect.fail(new Error(JSON.stringify(build)))
  )

const ways: Record<string, Step> = {
  "an add": inOrder(fill, (cloud) => usersOf(cloud).add(user("cy"))),
  "an update": inOrder(fill, (cloud) => usersOf(cloud).update("bob", { pull: { phones: "1" } })),
  "writes at once": inOrder(create, (cloud) =>
    Effect.forEach(["a", "b", "c"], (id) => usersOf(cloud).add(user(id), { idempotencyKey: id }), {
      concurrency: "unbounded"
    })
  ),
  "a transaction": inOrder(fill, ({ client }) =>
    client.transaction((tx) => {
      const users = tx.collection(Users)
      return Effect.andThen(users.add(user("cy")), users.count())
    })
  ),
  "a mutation": inOrder(fill, inMutation(db(Users).add(user("cy")))),
  "a load": inOrder(fill, load(user("bob"), user("cy"))),
  "a new index": inOrder(withoutIndex(1), addIndex({})),
  "a build": inOrder(withoutIndex(40), addIndex({ background: true }), awaitBuild)
}

for (const [name, way] of Object.entries(ways)) {
  onPostgres(test)(`[ST23] ${name} may give a second document an empty list`, function* (cloud) {
    yield* way(cloud)
    assert.isAbove(yield* cloud.client.documents.count("users", { phones: [] }), 1)
    yield* usersOf(cloud).add(user("y", "x"))
    assert.equal((yield* Effect.flip(usersOf(cloud).add(user("z", "x"))))._tag, "DuplicateKey")
  })
}
