/** A restore beside triggers ends right, or is refused before it writes. */
// @module-tag long
import { Collection, db } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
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
  document: Struct({ _id, n: Int, title: optionalKey(_id), at: optionalKey(Int) })
}) {}
class Terms extends Collection.make("terms", {
  document: Struct({ _id, post: _id }),
  references: { post: { to: Posts, onDelete: "cascade" } }
}) {}

type Post = { readonly _id: string; readonly by?: string | null; readonly n?: number } | undefined

const add = (n: number) => Effect.asVoid(db(Counts).update("all", { inc: { n } }, { upsert: true }))
const latest = (n = 0) => db(Counts).update("all", { max: { n } }, { upsert: true })
const counting = (before: Post, after: Post) => add(Number(!!after) - Number(!!before))

/** The backup has the user "u", and that user's post "p". */
const start = Effect.fnUntraced(function* (
  derive: (before: Post, after: Post, isCascade: boolean) => Effect.Effect<unknown, any, any>
) {
  const trigger = Posts.trigger(
    "derive",
    ({ after, before, isCascade }) => derive(before, after, isCascade) as never
  )
  const node = yield* startNode(
    { collections: [Users, Posts, Pins, Counts, Terms] },
    trigger as never
  )
  const file = `${yield* newFolder}/backup`
  const edit = (...lines: Array<string>) => Effect.forEach(lines, (it) => node.succeed(`db ${it}`))
  yield* edit(`add users {"_id":"u"}`, `add posts {"_id":"p","by":"u","n":10}`)
  yield* node.succeed(`backup ${file}`)
  const all = Effect.forEach(["posts", "counts"], (name) => node.json(`db find ${name}`))
  return {
    ...node,
    edit,
    file,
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

it.live("[BK40] a count that disagrees with its documents is not left to the triggers", () =>
  Effect.gen(function* () {
    const setting = Effect.fnUntraced(function* (before: Post, after: Post) {
      const [stored] = yield* db(Counts).find()
      const n = (stored?.n ?? 0) + Number(!!after) - Number(!!before)
      yield* db(Counts).update("all", { set: { n } }, { upsert: true })
    })
    const disagrees = /in counts that are wrong now.* nothing was restored: n of "all"/
    for (const derive of [counting, setting]) {
      const { edit, refuse, restore, sum } = yield* start(derive)
      // An interrupted restore has brought back the count, but not yet its post.
      yield* edit("delete posts p", `update counts all {"n":1}`, `add posts {"_id":"newer"}`)
      yield* refuse("--all --on-conflict replace", disagrees)
      yield* refuse("--all --on-conflict keep", disagrees)
      yield* refuse("--collection counts --on-conflict replace", disagrees)
      yield* restore("--collection counts --on-conflict keep")
      yield* edit(`update counts all {"n":1}`)
      yield* restore("--all --on-conflict replace")
      assert.equal(yield* sum, 2)
      yield* edit("delete posts p", `update counts all {"n":10}`)
      yield* restore("--all --on-conflict keep --run-trigger posts.derive")
      assert.equal(yield* sum, 11)
    }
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
    yield* restore("--collection posts --on-conflict replace --run-trigger posts.derive")
    assert.equal(yield* sum, 10)
    yield* restore("--all --filter {} --drop --yes")
    assert.deepEqual(yield* json("db find counts"), [first])
  })
)

it.live("[BK37] only a newer row of the same tenant stops the restore of a log", () =>
  Effect.gen(function* () {
    const ofUser = {
      document: Struct({ _id, by: _id }),
      references: { by: { to: Users, onDelete: "cascade" } }
    } as const
    class Log extends Collection.make("log", ofUser) {}
    class Notes extends Collection.make("notes", { ...ofUser, triggers: ["log"] }) {}
    const trigger = Notes.trigger("log", ({ after, before }) =>
      Effect.ignore(db(Log).add({ by: (after ?? before)!.by }))
    )
    const { error, json, succeed } = yield* startNode(
      { collections: [Users, Log, Notes] },
      trigger as never
    )
    const file = `${yield* newFolder}/backup`
    for (const by of ["a", "b"]) {
      yield* succeed(`db add users {"_id":"${by}"}`)
      yield* succeed(`db add notes {"_id":"${by}","by":"${by}"}`)
    }
    const log = yield* json("db find log")
    yield* succeed(`backup ${file}`)
    yield* succeed("db delete users a")
    yield* succeed(`restore ${file} --collection users --filter {} --yes`)
    assert.deepEqual(yield* json("db find log"), log)
    yield* succeed(`db add notes {"by":"b"}`)
    const longer = yield* json("db find log")
    for (const flags of ["--collection users --filter {} --yes", "--all --on-conflict keep"]) {
      yield* succeed("db delete users a")
      yield* succeed(`restore ${file} ${flags}`)
      assert.deepEqual(yield* json("db find log"), longer, flags)
    }
    yield* Effect.andThen(succeed("db delete users a"), succeed("db delete notes b"))
    assert.match(
      yield* error(`restore ${file} --collection users --filter {} --yes`),
      /added documents to log .* nothing was restored/
    )
  })
)

it.live("[BK33] a reply does not stay if --drop deletes its post", () =>
  Effect.gen(function* () {
    class Threads extends Collection.make("threads", { document: Struct({ _id, n: Int }) }) {}
    class Replies extends Collection.make("replies", {
      document: Struct({ _id, to: _id }),
      references: { to: { to: Threads, onDelete: "cascade" } },
      triggers: ["count"]
    }) {}
    const trigger = Replies.trigger("count", function* ({ after, before }) {
      const inc = { n: Number(!!after) - Number(!!before) }
      yield* db(Threads).updateAll({ _id: (after ?? before)!.to }, { inc })
    })
    const { json, succeed } = yield* startNode(
      { collections: [Threads, Replies] },
      trigger as never
    )
    const file = `${yield* newFolder}/backup`
    yield* Effect.andThen(succeed(`db add threads {"_id":"old","n":0}`), succeed(`backup ${file}`))
    yield* succeed(`db add threads {"_id":"newer","n":0}`)
    for (const to of ["old", "newer"]) yield* succeed(`db add replies {"_id":"${to}","to":"${to}"}`)
    yield* succeed(`restore ${file} --collection threads --filter {} --drop --yes`)
    assert.deepEqual(yield* json("db find threads"), [{ _id: "old", n: 1 }])
    assert.deepEqual(yield* json("db find replies"), [{ _id: "old", to: "old" }])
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

const again = /the trigger posts.derive would write .*counts again.* --skip-trigger posts.derive/s

it.live("[BK39] what a trigger does not take back is not counted again", () =>
  Effect.gen(function* () {
    const byReplace = Effect.flatMap(db(Counts).find(), ([first]) =>
      db(Counts).update("all", { set: { n: (first?.n ?? 0) + 1 } }, { upsert: true })
    )
    for (const onAdd of [add(1), byReplace, db(Counts).add({ n: 1 })]) {
      const { edit, refuse, restore, sum } = yield* start((before) =>
        before ? Effect.void : onAdd
      )
      yield* edit("delete posts p")
      for (const flags of ["", " --dry-run", " --filter {} --yes"])
        yield* refuse(`--collection posts${flags}`, again)
      yield* refuse("--collection posts --skip-trigger derive", /posts.derive/)
      yield* restore("--collection posts --skip-trigger posts.derive")
      assert.equal(yield* sum, 1)
      yield* edit("delete posts p")
      yield* restore("--collection posts --run-trigger posts.derive")
      assert.equal(yield* sum, 2)
    }
  })
)

it.live("[BK39] nor is a bonus for a value that comes back, also by --field", () =>
  Effect.gen(function* () {
    const { edit, refuse, restore, sum } = yield* start((before, after) =>
      after?.n === 10 && before?.n !== 10 ? add(1) : Effect.void
    )
    yield* edit(`update posts p {"n":0}`)
    for (const flags of ["--on-conflict replace", "--field n --yes"])
      yield* refuse(`--collection posts ${flags}`, again)
    yield* restore("--collection posts --field n --yes --skip-trigger posts.derive")
    assert.equal(yield* sum, 1)
  })
)

it.live("[BK39] a parent that comes after its replies needs no choice", () =>
  Effect.gen(function* () {
    const { edit, file, restore, succeed, sum } = yield* start(counting)
    const replies = Array.from({ length: 120 }, (_, at) => `{"_id":"a${at}","parent":"p"}`)
    yield* succeed("db import posts -", { stdin: replies.join("\n") })
    yield* succeed(`backup ${file} --force`)
    yield* edit("delete posts --filter {} --yes")
    yield* restore("--collection posts")
    assert.equal(yield* sum, 121)
  })
)

it.live("[BK37] --drop deletes no document that a trigger has added for a change that stays", () =>
  Effect.gen(function* () {
    const { edit, refuse, restore, sum } = yield* start((before, after) =>
      before ? Effect.void : db(Counts).add({ n: after!.n! })
    )
    yield* edit(`add posts {"_id":"newer","n":5}`, `add counts {"n":100}`)
    for (const flags of ["--drop", "--filter {} --drop --yes"])
      yield* refuse(`--collection counts ${flags}`, /added documents to counts .* would stay/)
    yield* restore(`--collection counts --filter {"n":{"$gte":10}} --drop --yes`)
    assert.equal(yield* sum, 15)
  })
)

it.live("[BK32] a circle that is too large for one cascade is refused before any write", () =>
  Effect.gen(function* () {
    const { refuse, restore, succeed, sum } = yield* start(counting)
    const circle = (length: number) => {
      const rows = Array.from({ length }, (_, at) => ({
        _id: `r${at}`,
        parent: `r${(at + 1) % length}`
      }))
      const stdin = rows.map((each) => JSON.stringify(each)).join("\n")
      return succeed("db import posts - --unchecked", { stdin })
    }
    yield* circle(3)
    yield* restore("--all --filter {} --drop --yes")
    assert.equal(yield* sum, 1)
    yield* circle(1100)
    yield* refuse("--all --filter {} --drop --yes", /distri db delete posts r0/)
  })
)

it.live("[BK33] [BK37] a trigger that only notes the time causes no refusal", () =>
  Effect.gen(function* () {
    const touch = Effect.flatMap(Clock.currentTimeMillis, (at) =>
      db(Counts).update("all", { set: { at }, setOnInsert: { n: 0 } }, { upsert: true })
    )
    const { edit, json, restore } = yield* start(() => touch)
    const first = yield* json("db find counts")
    yield* edit(`add posts {"_id":"newer"}`, `update counts all {"title":"x"}`)
    yield* restore("--collection counts --on-conflict replace")
    assert.deepEqual(yield* json("db find counts"), first)
    yield* edit("delete users u", "delete posts p")
    yield* restore("--collection posts --collection counts --filter {} --yes")
    assert.deepEqual(yield* json("db find counts"), first)
  })
)

it.live("[BK39] a trigger that ignores cascades needs a choice only after a cascade", () =>
  Effect.gen(function* () {
    const { edit, file, refuse, restore, succeed, sum } = yield* start((before, after, isCascade) =>
      isCascade ? Effect.void : counting(before, after)
    )
    yield* edit(`add posts {"_id":"reply","parent":"p"}`)
    yield* succeed(`backup ${file} --force`)
    yield* edit("delete posts reply")
    yield* restore("--collection posts --on-conflict keep")
    assert.equal(yield* sum, 2)
    yield* edit("delete posts p")
    yield* refuse("--collection posts", again)
  })
)

it.live("[BK37] no document comes back that a trigger has deleted for a change that stays", () =>
  Effect.gen(function* () {
    const { edit, file, refuse, restore, succeed, text } = yield* start(
      Effect.fnUntraced(function* (before, after) {
        if (before) yield* db(Terms).deleteAll({ post: before._id })
        if (after) yield* db(Terms).add({ post: after._id })
      })
    )
    yield* edit(`add posts {"_id":"other"}`)
    yield* succeed(`backup ${file} --force`)
    yield* edit(`update posts p {"n":1}`, "delete posts other")
    for (const flags of [
      "--collection terms --filter {} --yes",
      "--all --on-conflict keep",
      `--collection posts --filter {"_id":"p"} --on-conflict keep --yes`
    ])
      yield* refuse(flags, /deleted documents of terms .* would stay/)
    yield* restore(`--collection posts --filter {"_id":"other"} --yes`)
    yield* restore("--all --filter {} --drop --yes")
    assert.equal(yield* text("db find terms --count"), "2")
  })
)
