/** After a restore, what triggers derive is as in the backup, or follows the changes that stay. */
// @module-tag long
import { Collection, db } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

const { Int, NullOr, optionalKey, String: _id, Struct } = Schema

class Posts extends Collection.make("posts", {
  document: Struct({ _id, parent: NullOr(_id), replies: Int, title: optionalKey(_id) }),
  references: { parent: { to: "posts", onDelete: "cascade" } },
  triggers: [{ name: "count", on: ["add", "delete"] }]
}) {}
class Counts extends Collection.make("counts", { document: Struct({ _id, posts: Int }) }) {}

const count = Posts.trigger("count", function* ({ after, before }) {
  const [{ parent }, step] = [(after ?? before)!, after ? 1 : -1]
  if (parent !== null) yield* db(Posts).updateAll({ _id: parent }, { inc: { replies: step } })
  yield* db(Counts).update("all", { inc: { posts: step } }, { upsert: true })
})

/** The backup has the post "p" with the replies "a" and "b". */
const startForum = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Posts, Counts] }, count as never)
  const file = `${yield* newFolder}/backup`
  const post = (id: string, parent: string | null = "p") =>
    node.succeed(`db add posts ${JSON.stringify({ _id: id, parent, replies: 0 })}`)
  yield* Effect.all([post("p", null), post("a"), post("b"), node.succeed(`backup ${file}`)])
  const counts = Effect.map(
    Effect.all([node.json("db get posts p"), node.json("db get counts all")]),
    ([[{ replies }], [{ posts }]]) => [replies, posts]
  )
  return { ...node, counts, post, restore: `restore ${file}` }
})

it.live("[BK32] a restored count stays as in the backup, and one outside follows by trigger", () =>
  Effect.gen(function* () {
    const { counts, restore, succeed } = yield* startForum
    for (const [deleted, flags] of [
      ["p", `--collection posts --filter {"_id":"p"} --yes`],
      ["p", "--collection posts"],
      ["p", "--all --on-conflict keep"],
      ["a", `--collection posts --filter {"_id":"a"} --yes`],
      ["a", "--all --on-conflict replace"],
      ["a", "--all --on-conflict keep"],
      ["a", "--all --filter {} --drop --yes"]
    ]) {
      yield* succeed(`db delete posts ${deleted}`)
      yield* succeed(`${restore} ${flags}`)
      assert.deepEqual(yield* counts, [2, 3], flags)
    }
  })
)

it.live("[BK33] a count that a newer document has changed is left to its trigger", () =>
  Effect.gen(function* () {
    const { counts, error, post, restore, succeed } = yield* startForum
    yield* post("c")
    for (const flags of ["--filter {} --yes", "--on-conflict replace", "--on-conflict keep"]) {
      yield* succeed("db delete posts a")
      yield* succeed(`${restore} --all ${flags}`)
      assert.deepEqual(yield* counts, [3, 4], flags)
    }
    yield* Effect.andThen(succeed("db delete posts a"), succeed(`db update posts p {"title":"x"}`))
    for (const flags of ["--filter {} --yes", "--on-conflict replace --dry-run"])
      assert.match(
        yield* error(`${restore} --all ${flags}`),
        /"p" of posts .* nothing was restored/
      )
    assert.deepEqual(yield* counts, [2, 3])
    yield* succeed(`${restore} --all --filter {} --drop --yes`)
    assert.deepEqual(yield* counts, [2, 3])
  })
)

class Teams extends Collection.make("teams", {
  document: Struct({ _id }),
  triggers: [{ name: "setup", on: ["add"] }]
}) {}
class Channels extends Collection.make("channels", {
  document: Struct({ _id, team: _id, name: _id }),
  indexes: [{ name: "name", keys: ["team", "name"], unique: true }],
  references: { team: { to: Teams, onDelete: "cascade" } }
}) {}

it.live("[BK32] a trigger does not add again what the restore brings back", () =>
  Effect.gen(function* () {
    const setup = Teams.trigger("setup", ({ id }) =>
      Effect.asVoid(db(Channels).add({ team: id, name: "general" }))
    )
    const { json, succeed, text } = yield* startNode(
      { collections: [Teams, Channels] },
      setup as never
    )
    const file = `${yield* newFolder}/backup`
    yield* Effect.andThen(succeed(`db add teams {"_id":"t"}`), succeed(`backup ${file}`))
    yield* succeed(`db add teams {"_id":"newer"}`)
    const channels = json(`db find channels {"team":"t"}`)
    const before = yield* channels
    for (const flags of [
      `--collection teams --filter {"_id":"t"} --yes`,
      "--all --on-conflict keep"
    ]) {
      yield* succeed("db delete teams t")
      yield* succeed(`restore ${file} ${flags}`)
      assert.deepEqual(yield* channels, before, flags)
    }
    yield* succeed("db delete teams t")
    yield* succeed(`restore ${file} --collection teams --on-conflict keep`)
    assert.equal(
      yield* text("db find channels --count"),
      "2",
      "no channel is restored, so one is added"
    )
  })
)
