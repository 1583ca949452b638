/** What `distri db` checks before it writes. */
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { long } from "../../harness/tags.ts"
import { startNode } from "./inProcess.ts"

const _id = Schema.String

class Orgs extends Collection.make("orgs", { document: Schema.Struct({ _id }) }) {}

class Tickets extends Collection.make("tickets", {
  document: Schema.Struct({
    _id,
    org: Schema.String,
    status: Schema.Literals(["open", "cancelled"]),
    votes: Schema.Natural,
    lines: Schema.optionalKey(Schema.Array(Schema.Struct({ text: Schema.String })))
  }),
  references: { org: { to: Orgs } },
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, tenant: Schema.String }), ({ tenant }) => ({
      org: tenant,
      status: "open",
      votes: 0
    }))
  ]
}) {}

const ticket = { _id: "t1", org: "a", status: "open", votes: 0 }

const start = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Orgs, Tickets] })
  yield* node.succeed('db add orgs {"_id":"a"}')
  yield* node.succeed(`db add tickets ${JSON.stringify(ticket)}`)
  const stored = (id = "t1") => Effect.map(node.json(`db get tickets ${id}`), ([found]) => found)
  return { ...node, stored }
})

long(it.live)("[DA44] a write that does not fit names its field, and stores nothing", () =>
  Effect.gen(function* () {
    const { error, stored } = yield* start
    for (const [command, issue] of [
      ['update tickets t1 {"status":"canceled"}', /status: Expected "open" \| "cancelled"/],
      ['update tickets t1 {"$inc":{"votes":-1}}', /votes: Expected/],
      ['update tickets t1 {"$unset":{"status":1}}', /status: Missing key/],
      ['update tickets t1 {"staus":"open"}', /staus: .*no such field; did you mean "status"/],
      ['update tickets t1 {"lines":[{"text":"a","txet":"b"}]}', /lines\.0\.txet: .*no such field/],
      ['update tickets t1 {"org":"a"} --replace', /status: Missing key; votes: Missing key/],
      ['update tickets t2 {"org":"a"} --upsert', /status: Missing key/],
      ['update tickets {"votes":0.5} --filter {} --yes', /"t1" would not match .* votes: Expected/],
      ['update tickets {"vote":1} --filter {} --yes', /vote: .*did you mean "votes"/],
      ['add tickets {"org":"a","status":"open"}', /votes: Missing key/]
    ] as const) {
      const message = yield* error(`db ${command}`)
      assert.match(message, issue)
      assert.include(message, "--unchecked")
    }
    const lines = [{ ...ticket, _id: "t2" }, { status: "new" }].map((each) => JSON.stringify(each))
    assert.include(
      yield* error("db import tickets", { stdin: lines.join("\n") }),
      "line 2 does not"
    )
    assert.include(yield* error("db get tickets t2"), "t2")
    assert.deepStrictEqual(yield* stored(), ticket)
  })
)

long(it.live)("[DA44] --unchecked stores anything, and a checked write can mend it", () =>
  Effect.gen(function* () {
    const { error, stored, succeed, text } = yield* start
    yield* succeed('db update tickets t1 {"status":"canceled","extra":1} --unchecked')
    assert.include(yield* error('db update tickets t1 {"votes":1}'), "status: Expected")
    assert.strictEqual(yield* text('db update tickets t1 {"status":"open"}'), "updated t1")
    assert.strictEqual(yield* text('db update tickets t1 {"status":"open"}'), "unchanged: t1")
    assert.deepStrictEqual(yield* stored(), { ...ticket, extra: 1 })
    yield* succeed("db import tickets --unchecked", { stdin: '{"_id":"t2"}' })
    yield* succeed('db add others {"any":"thing"}')
  })
)

long(it.live)("[DA44] an edit keeps references, conditions and revisions, and upgrades first", () =>
  Effect.gen(function* () {
    const { error, json, stored, succeed } = yield* start
    assert.match(yield* error('db update tickets t1 {"org":"b"}'), /"b".*"orgs"|"orgs".*"b"/)
    assert.include(yield* error("db delete orgs a"), "cannot be deleted")
    assert.include(yield* error('db update tickets t1 {"votes":1} --if-rev 1'), "not at 1")
    yield* error('db update tickets t1 {"votes":1} --if {"votes":5}')
    assert.include(yield* error('db update tickets t1 {"$inc":{"status":1}}'), "status")
    assert.include(yield* error(`db add tickets ${JSON.stringify(ticket)}`), "t1")
    const [{ version }] = yield* json('db update tickets t1 {"votes":1}')
    yield* succeed(`db update tickets t1 {"votes":2} --if-rev ${version}`)

    yield* succeed('db add tickets {"_id":"old","tenant":"a"}')
    yield* succeed('db update tickets old {"$inc":{"votes":2}}')
    assert.include(yield* stored("old"), { org: "a", status: "open", votes: 2 })
  })
)

it.live("[DA44] an operator without its dollar sign is refused", () =>
  Effect.gen(function* () {
    const { error, json, succeed } = yield* startNode()
    yield* succeed('db add games {"_id":"g"}')
    assert.include(yield* error('db update games g {"set":{"score":1}}'), '"$set"')
    assert.include(yield* error('db update games g {"unset":["score"]}'), '"$unset"')
    assert.include(yield* error('db update games {"inc":{"score":1}} --filter {} --yes'), '"$inc"')
    yield* succeed('db update games g {"set":2}')
    yield* succeed('db update games g {"$set":{"min":{"a":1}}}')
    assert.deepStrictEqual(yield* json("db get games g"), [{ _id: "g", min: { a: 1 }, set: 2 }])
  })
)
