/** `distri migrate`, and `distri restore --filter`. */
import { Collection, Database } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Schema } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { long } from "../../harness/tags.ts"
import { startNode } from "./inProcess.ts"

const _id = Schema.String

const InEuros = Schema.Struct({ _id, euros: Schema.Finite })
class Prices extends Collection.make("prices", {
  document: Schema.Struct({ _id, cents: Schema.Int }),
  upgrades: [Collection.upgrade(InEuros, ({ euros }) => ({ cents: Math.round(euros * 100) }))]
}) {}

long(it.live)("[CM18] migrate needs no code, and names the documents that fail", () =>
  Effect.gen(function* () {
    const { error, fail, json, succeed, text } = yield* startNode({ collections: [Prices] })
    for (const document of ['{"_id":"a","euros":2}', '{"_id":"b","euros":"two"}'])
      yield* succeed(`db add prices ${document} --unchecked`)
    const [status] = yield* json("migrate --dry-run")
    assert.include(status, { collection: "prices", documents: 2, outdated: 1, unfit: 1 })
    assert.include(yield* error("migrate price"), "prices")
    const { stderr, stdout } = yield* fail("migrate")
    assert.match(stdout, /prices +2 +1 +1/)
    assert.match(stderr, /^"b" of "prices", .*does not fit/m)
    assert.include(yield* text("db get prices a"), "200")
    yield* succeed("db delete prices b")
    assert.include((yield* json("migrate"))[0], { rewritten: 0, failures: 0 })
  })
)

it.live("[CM18] migrate works before a new node has reported that it is ready", () =>
  Effect.gen(function* () {
    const { json } = yield* startNode({ collections: [Prices] })
    assert.deepInclude((yield* json("migrate"))[0], { collection: "prices" })
  })
)

it.live("[CM18] migrate and db cascades say so if the nodes have nothing of the kind", () =>
  Effect.gen(function* () {
    const { succeed } = yield* startNode()
    assert.include((yield* succeed("migrate")).stderr, "no collection that the nodes list")
    assert.include((yield* succeed("db cascades")).stderr, "no cascade is under way")
  })
)

class Orgs extends Collection.make("orgs", { document: Schema.Struct({ _id }) }) {}
class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id,
    org: Schema.String,
    text: Schema.String,
    partner: Schema.optionalKey(Schema.String)
  }),
  references: { org: { to: Orgs, onDelete: "cascade" }, partner: { to: Orgs, onDelete: "clear" } },
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, tenant: Schema.String }), ({ tenant }) => ({
      org: tenant,
      text: "old"
    }))
  ]
}) {}
class Comments extends Collection.make("comments", {
  document: Schema.Struct({ _id, ticket: Schema.String }),
  references: { ticket: { to: Tickets, onDelete: "cascade" } }
}) {}

/** A backup of the organisations `a`, with four tickets, and `b`. */
const startTenants = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Orgs, Tickets, Comments] })
  const { documents } = Context.get(node.context, Database)
  const [orgs, tickets] = [Collection.over(documents, Orgs), Collection.over(documents, Tickets)]
  const comments = Collection.over(documents, Comments)
  const ids = ["a1", "a2", "a3", "a4", "b1", "b2"]
  yield* orgs.addAll([{ _id: "a" }, { _id: "b" }])
  yield* tickets.addAll(ids.slice(1).map((id) => ({ _id: id, org: id[0]!, text: "old" })))
  // The backup has this one in the form of an earlier release.
  yield* documents.execute({
    _tag: "AddDocument",
    collection: "tickets",
    document: { _id: "a1", tenant: "a" }
  })
  yield* tickets.update("a4", { set: { partner: "b" } })
  yield* comments.addAll(ids.map((id) => ({ _id: id, ticket: id })))
  const folder = mkdtempSync(join(tmpdir(), "distri-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const file = join(folder, "backup")
  yield* node.succeed(`backup ${file}`)
  const show = Effect.map(tickets.read(), ({ found }) =>
    found.map(({ document }) => `${document._id} ${document.org} ${document.text}`)
  )
  return { ...node, comments, file, orgs, show, tickets }
})

long(it.live)(
  "[BK19] a restore by filter shows its changes first, and leaves other tenants alone",
  () =>
    Effect.gen(function* () {
      const { comments, error, fail, file, show, succeed, tickets } = yield* startTenants
      for (const each of [tickets, comments]) yield* each.deleteAll({ _id: { $in: ["a1", "b1"] } })
      yield* tickets.updateAll({ _id: { $in: ["a2", "b2"] } }, { set: { text: "new" } })
      yield* tickets.update("a3", { set: { org: "b" } })
      yield* tickets.add({ _id: "a5", org: "a", text: "new" })
      const before = yield* show
      const command = `restore ${file} --collection tickets --filter {"org":"a"}`
      const { stderr, stdout } = yield* fail(command)
      assert.match(
        stdout,
        /ADD +REPLACE +DELETE +SAME +LEAVE\ntickets +1 +1 +0 +1 +2\ncomments +1 /
      )
      assert.include(stderr, "such as a3, to leave, since they no longer match")
      assert.include(stderr, "this would change 3 documents; confirm with --yes")
      assert.deepEqual(yield* show, before)

      yield* succeed(`${command} --on-conflict keep --yes`)
      assert.deepEqual(yield* show, ["a1 a old", ...before])
      assert.deepEqual(yield* comments.distinct("_id"), ["a1", "a2", "a3", "a4", "b2"])
      yield* succeed(`${command} --drop --yes`)
      assert.deepEqual(yield* show, ["a1 a old", "a2 a old", "a3 b old", "a4 a old", "b2 b new"])
      assert.include((yield* succeed(command)).stderr, "there is nothing to change")
      assert.include(
        yield* error(`restore ${file} --all --filter {"orgId":"a"} --drop`),
        "no document"
      )
      assert.include(yield* error(`restore ${file} --filter {}`), "--all or --collection")
      assert.include(
        yield* error(`restore ${file} --all --filter {"org":{"$is":1}}`),
        "--filter is wrong"
      )
    })
)

long(it.live)(
  "[BK19] a deleted tenant comes back with all that its cascade took, and no orphan does",
  () =>
    Effect.gen(function* () {
      const { comments, file, orgs, show, succeed, tickets } = yield* startTenants
      const before = yield* show
      for (const each of [comments, tickets, orgs]) yield* each.deleteAll({ _id: { $lt: "b" } })
      const { stderr } = yield* succeed(`restore ${file} --all --filter {"org":"a"} --yes`)
      assert.include(stderr, "to leave out, since what they belong to is deleted")
      assert.equal(yield* tickets.count(), 2)
      yield* succeed(`restore ${file} --collection orgs --filter {"_id":"a"} --yes`)
      assert.deepEqual(yield* show, before)
      assert.equal(yield* comments.count(), 6)
    })
)

it.live("[BK19] a restore goes on where it was interrupted, and brings back no deleted id", () =>
  Effect.gen(function* () {
    const { comments, file, orgs, succeed, tickets } = yield* startTenants
    yield* comments.deleteAll({})
    yield* tickets.deleteAll({ _id: { $ne: "a2" } })
    yield* orgs.delete("b")
    const { stderr } = yield* succeed(
      `restore ${file} --collection orgs --filter {"_id":"a"} --yes`
    )
    assert.include(
      stderr,
      "tickets.partner names 1 deleted document of orgs, such as b, so it is cleared"
    )
    assert.deepEqual(yield* comments.distinct("_id"), ["a1", "a2", "a3", "a4"])
    assert.deepEqual(yield* tickets.distinct("partner"), [])
  })
)
