/** The check sees through triggers, although they run as the system. */
import {
  CloudNode,
  type CloudNodeOptions,
  Collection,
  db,
  History,
  Mutation,
  Query,
  User
} from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { runScript } from "../../src/app/runScript.ts"

const { String: Text, Struct } = Schema
class Me extends User.make("Me", Struct({ id: Text })) {}
const owned = { _id: Text, owner: Text, text: Text }

class Posts extends Collection.make("posts", { document: Struct(owned) }) {}
/** Private to its owner, and deleted with its post. */
class Notes extends Collection.make("notes", {
  document: Struct({ ...owned, post: Text }),
  references: { post: { to: Posts, onDelete: "cascade" } },
  triggers: [{ name: "archive", on: ["delete"] }]
}) {}
class Archive extends Collection.make("archive", { document: Struct(owned) }) {}

class Post extends Mutation.make("Post", { user: Me }) {}
class Annotate extends Mutation.make("Annotate", { user: Me, payload: Text }) {}
class Remove extends Mutation.make("Remove", { user: Me }) {}

const own = ({ id }: { readonly id: string }) => Effect.succeed({ owner: id })

const handlers = Layer.mergeAll(
  Post.toLayer(() => Effect.asVoid(db(Posts).add({ _id: "p", owner: "ada", text: "hello" }))),
  Annotate.toLayer((text) => Effect.asVoid(db(Notes).add({ owner: "bob", post: "p", text }))),
  Remove.toLayer(() => db(Posts).delete("p")),
  Posts.rules(Me, { read: () => Effect.succeed({}), write: own }),
  Notes.rules(Me, { read: own, write: own }),
  Archive.rules(Me, { read: own, write: own })
)

const steps = [
  { call: "Post", user: { id: "ada" } },
  { call: "Annotate", user: { id: "bob" }, payload: "private remark 4711" },
  { call: "Remove", user: { id: "ada" } }
]

const findingOf = (
  archived: (note: Collection.Type<typeof Notes>) => Omit<Collection.Type<typeof Archive>, "_id">
) => {
  const trigger = Notes.trigger("archive", ({ before }) => db(Archive).add(archived(before!)))
  const app = (options: CloudNodeOptions) =>
    CloudNode.layer(RpcGroup.make(Post, Annotate, Remove), {
      ...options,
      collections: [Posts, Notes, Archive]
    }).pipe(Layer.provide([handlers, trigger]))
  return Effect.runPromise(runScript(app, {}, { seed: 1, nodes: 1, steps })).then(
    ({ access, finding }) =>
      finding?.detail ??
      (access!.exposures.map((it) => `${it.service} ${it.verb} ${it.target}`).join() || "none")
  )
}

it("[TG14] finds a trigger that copies a hidden document to the caller, or writes for another user", async () => {
  assert.include(await findingOf(({ text }) => ({ owner: "ada", text })), "Remove shows notes.text")
  assert.include(await findingOf(() => ({ owner: "bob", text: "gone" })), "Remove adds archive")
  assert.equal(await findingOf(() => ({ owner: "ada", text: "gone" })), "none")
})

class Diary extends Collection.make("diary", { document: Struct(owned) }) {}
const Changes = History.make("changes", {
  of: Diary,
  fields: ["text"],
  tenant: "owner",
  retention: "1 day"
})
class Write extends Mutation.make("Write", { user: Me, payload: Text }) {}
class Earlier extends Query.make("Earlier", { user: Me, success: Schema.Json }) {}

const exposuresWith = async (filterFor: (id: string) => { readonly tenant?: string }) => {
  const layers = Layer.mergeAll(
    Write.toLayer((text) =>
      Effect.asVoid(db(Diary).replace({ _id: "d", owner: "bob", text }, { upsert: true }))
    ),
    Earlier.toLayer(() =>
      Effect.map(db(Changes).find({}), (all) => all.map((it) => it.changes[0]!.before ?? null))
    ),
    Diary.rules(Me, { read: own, write: own }),
    Changes.rules(Me, { read: ({ id }) => Effect.succeed(filterFor(id)) })
  )
  const app = (options: CloudNodeOptions) =>
    CloudNode.layer(RpcGroup.make(Write, Earlier), {
      ...options,
      collections: [Diary, Changes]
    }).pipe(Layer.provide(layers))
  const calls = [
    { call: "Write", user: { id: "bob" }, payload: "private remark 4711" },
    { call: "Write", user: { id: "bob" }, payload: "later remark 4712" },
    { call: "Earlier", user: { id: "bob" } },
    { call: "Earlier", user: { id: "ada" } }
  ]
  const { access, finding } = await Effect.runPromise(
    runScript(app, {}, { seed: 1, nodes: 1, steps: calls })
  )
  return (
    finding?.detail ?? access!.exposures.map((it) => `${it.service} ${it.verb} ${it.target}`).join()
  )
}

it("[TG14] finds a history that shows the old values of a hidden document", async () => {
  assert.include(await exposuresWith(() => ({})), "Earlier shows changes.changes")
  assert.equal(await exposuresWith((tenant) => ({ tenant })), "")
})
