/** A restore beside triggers ends right, or is refused before it writes. */
// @module-tag long
import { Collection, db } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

const { Int, NullOr, optionalKey, String: _id, Struct } = Schema

class Users extends Collection.make("users", { document: Struct({ _id }) }) {}
class Posts extends Collection.make("posts", {
  document: Struct({
    _id,
    parent: optionalKey(_id),
    by: optionalKey(NullOr(_id)),
    n: optionalKey(Int)
  }),
  references: {
    parent: { to: "posts", onDelete: "cascade" },
    by: { to: Users, onDelete: "clear" }
  },
  triggers: ["derive"]
}) {}
class Pins extends Collection.make("pins", {
  document: Struct({ _id, post: _id }),
  references: { post: { to: Posts, onDelete: "refuse" } }
}) {}
class Counts extends Collection.make("counts", {
  document: Struct({ _id, n: Int, title: optionalKey(_id) })
}) {}

type Post = { readonly by?: string | null; readonly n?: number } | undefined

const add = (n: number) => Effect.asVoid(db(Counts).update("all", { inc: { n } }, { upsert: true }))
const latest = (n = 0) => db(Counts).update("all", { max: { n } }, { upsert: true })
const counting = (before: Post, after: Post) => add(Number(!!after) - Number(!!before))

/** The backup has the user "u", and that user's post "p". */
const start = Effect.fnUntraced(function* (
  derive: (before: Post, after: Post) => Effect.Effect<unknown, any, any>
) {
  const trigger = Posts.trigger("derive", ({ after, before }) => derive(before, after) as never)
  const node = yield* startNode({ collections: [Users, Posts, Pins, Counts] }, trigger as never)
  const file = `${yield* newFolder}/backup`
  const edit = (...lines: Array<string>) => Effect.forEach(lines, (it) => node.succeed(`db ${it}`))
  yield* edit(`add users {"_id":"u"}`, `add posts {"_id":"p","by":"u","n":10}`)
  yield* node.succeed(`backup ${file}`)
  const all = Effect.forEach(["posts", "counts"], (name) => node.json(`db find ${name}`))
  return {
    ...node,
    edit,
    restore: (flags: string) => node.succeed(`restore ${file} ${flags}`),
    refuse: Effect.fnUntraced(function* (flags: string, words: RegExp) {
      const before = yield* all
      assert.match(yield* node.error(`restore ${file} ${flags}`), words)
      assert.deepEqual(yield* all, before)
    }),
    sum: Effect.map(node.json("db find counts"), (rows) => rows.reduce((sum, { n }) => sum + n, 0))
  }
})

const derived = /triggers derive .*"all" of counts .* nothing was restored/

it.live("[BK33] a count is not overwritten if a reference protects the newer document", () =>
  Effect.gen(function* () {
    const { edit, refuse } = yield* start(counting)
    yield* edit(`add posts {"_id":"newer"}`, `add pins {"post":"newer"}`)
    yield* refuse("--collection counts --on-conflict replace", derived)
  })
)

it.live("[BK33] nor is what a trigger derives only from adds", () =>
  Effect.gen(function* () {
    for (const onAdd of [() => add(1), latest]) {
      const { edit, refuse, restore, sum } = yield* start((before, after) =>
        before ? Effect.void : onAdd(after!.n)
      )
      const first = yield* sum
      yield* edit(`add posts {"_id":"newer","n":20}`)
      yield* refuse("--all --on-conflict replace", derived)
      yield* restore("--all --filter {} --drop --yes")
      assert.equal(yield* sum, first)
    }
  })
)

it.live("[BK33] --field refuses a field that depends on a change that stays, and no other", () =>
  Effect.gen(function* () {
    const { edit, refuse, restore, sum } = yield* start(counting)
    yield* edit(`add posts {"_id":"newer"}`, `update counts all {"title":"x"}`)
    yield* refuse("--collection counts --field n --yes", derived)
    yield* restore("--collection counts --field title --yes")
    assert.equal(yield* sum, 2)
  })
)

it.live("[BK37] refuses to clear a reference from which a restored document is derived", () =>
  Effect.gen(function* () {
    const { edit, refuse, restore, sum } = yield* start((before, after) =>
      add(Number(!!after?.by) - Number(!!before?.by))
    )
    yield* edit("delete users u")
    yield* refuse("--collection posts --collection counts --filter {} --yes", derived)
    yield* edit("delete posts p")
    yield* refuse("--collection posts --collection counts --filter {} --yes", derived)
    yield* restore("--all --filter {} --yes")
    assert.equal(yield* sum, 1)
  })
)

it.live("[BK37] a ledger loses no row", () =>
  Effect.gen(function* () {
    const { edit, json, refuse, restore, sum } = yield* start((before, after) =>
      db(Counts).add({ n: (after?.n ?? 0) - (before?.n ?? 0) })
    )
    const [first] = yield* json("db find counts")
    yield* edit(`update posts p {"n":25}`, `delete counts ${first._id}`)
    yield* refuse(
      "--all --on-conflict replace",
      /added documents to counts .* nothing was restored/
    )
    yield* restore("--collection counts --on-conflict replace")
    yield* restore("--collection posts --on-conflict replace")
    assert.equal(yield* sum, 10)
    yield* restore("--all --filter {} --drop --yes")
    assert.deepEqual(yield* json("db find counts"), [first])
  })
)

it.live("[BK32] no large cascade of --filter --drop changes a restored document", () =>
  Effect.gen(function* () {
    const { edit, restore, succeed, sum } = yield* start(counting)
    // The count is as in the backup, so the restore does not write it last.
    const replies = Array.from({ length: 1100 }, (_, at) => `{"_id":"r${at}","parent":"a"}`)
    yield* edit(`add posts {"_id":"a"}`)
    yield* succeed("db import posts -", { stdin: replies.join("\n") })
    yield* edit(`update counts all {"n":1}`)
    yield* restore("--all --filter {} --drop --yes")
    assert.equal(yield* sum, 1)
  })
)

it.live("[BK30] the deletes of --filter --drop are tried before any write", () =>
  Effect.gen(function* () {
    const { edit, refuse } = yield* start((_, after) =>
      after ? Effect.void : Effect.die(new Error("posts are kept"))
    )
    yield* edit(`add posts {"_id":"newer"}`, `add counts {"n":1}`)
    for (const flag of ["--dry-run", "--yes"])
      yield* refuse(`--all --filter {} --drop ${flag}`, /posts are kept/)
  })
)
