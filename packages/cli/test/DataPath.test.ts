/** The commands that write many documents mean what `db` means. */
// @module-tag long
import { Collection, Database } from "@distri/core"
import type { Fields } from "@distri/store/value/Value"
import { assert, it } from "@effect/vitest"
import { Array, Context, Effect, Schema } from "effect"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { startNode } from "./inProcess.ts"

const _id = Schema.String
const text = Schema.optionalKey(Schema.String)

class Rates extends Collection.make("rates", {
  document: Schema.Struct({ _id, tax: Schema.Natural, note: text, version: Schema.tag(2) }),
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, tax: Schema.Finite, note: text }), (old) => ({
      ...old,
      tax: old.tax * 100,
      version: 2
    }))
  ]
}) {}

class Projects extends Collection.make("projects", {
  document: Schema.Struct({ _id, name: Schema.String }),
  indexes: [{ name: "name", keys: ["name"], unique: true }]
}) {}
class Tasks extends Collection.make("tasks", {
  document: Schema.Struct({ _id, project: Schema.String, after: text }),
  references: {
    project: { to: Projects, onDelete: "cascade" },
    after: { to: "tasks", onDelete: "clear" }
  }
}) {}
class Bills extends Collection.make("bills", {
  document: Schema.Struct({ _id, task: Schema.String }),
  references: { task: { to: Tasks } }
}) {}

it.live("[DA44] an update by filter sees upgraded documents, more than a mutation holds", () =>
  Effect.gen(function* () {
    const { error, ids, json, store } = yield* start
    for (const id of "abcd") yield* store("rates", { _id: id, tax: 2, note: "x".repeat(250_000) })
    yield* store("rates", { _id: "e", tax: 2, version: 2 })
    assert.include(
      yield* error('db update rates {"$inc":{"tax":-3}} --filter {} --yes'),
      '"e" would'
    )
    const raise = 'db update rates {"$inc":{"tax":1}} --filter {"tax":{"$gte":200}}'
    assert.include(yield* error(raise), "would update 4 documents")
    assert.deepEqual(yield* json(`${raise} --yes`), [{ matched: 4, modified: 4 }])
    assert.equal(yield* ids("rates", { tax: 201, version: 2 }), "a b c d")
    assert.include(yield* error('db delete rates --filter {"tax":{"$is":1}}'), "$is")
  })
)

it.live("[DA44] a new document gets its defaults, and an import that may be old is refused", () =>
  Effect.gen(function* () {
    const { error, ids, succeed } = yield* start
    yield* succeed('db add rates {"_id":"a","tax":19}')
    yield* succeed('db update rates b {"tax":19} --upsert')
    yield* succeed('db update rates c {"tax":19} --upsert --replace')
    assert.include(yield* error("db import rates", lines({ tax: 19 })), 'without "version"')
    yield* succeed("db import rates", lines({ _id: "d", tax: 0.19 }))
    assert.equal(yield* ids("rates", { tax: 19, version: 2 }), "a b c d")
  })
)

it.live("[CM8] a delete by filter and a drop list all their effects, and can be refused", () =>
  Effect.gen(function* () {
    const { error, ids, store, succeed } = yield* start
    yield* store("projects", { _id: "p", name: "p" }, { _id: "q", name: "q" })
    yield* store("tasks", ...Array.makeBy(1100, (n) => ({ _id: `t${n}`, project: "p" })))
    yield* store("tasks", { _id: "u", project: "q", after: "t999" })
    yield* store("bills", { _id: "b", task: "u" })
    const command = 'db delete projects --filter {"name":"p"}'
    assert.match(yield* error(command), /1,100 documents.*cascade.*\n.*1 document.*clear "after"/)
    assert.include(yield* error("db drop projects --yes"), '"u" of "tasks" cannot be deleted')
    assert.equal(yield* ids("projects"), "p q")
    yield* succeed(`${command} --yes`)
    yield* succeed("db drop bills --yes")
    assert.include((yield* succeed("db drop projects --yes")).stderr, "tasks: 1 document,")
    assert.equal(yield* ids("tasks", { project: "q" }), "")
  })
)

it.live("[DA44] an import keeps references in any order, and a swap of keys cascades nothing", () =>
  Effect.gen(function* () {
    const { error, ids, store, succeed } = yield* start
    yield* store("projects", { _id: "p", name: "1" }, { _id: "q", name: "2" })
    const ring = Array.makeBy(102, (n) => ({
      _id: `t${n}`,
      project: "pq"[n % 2]!,
      after: `t${(n + 1) % 102}`
    }))
    assert.match(yield* error("db import tasks", lines(...ring.slice(1))), /line 101: .*"t0"/)
    assert.match(yield* error("db import tasks", lines({ project: "x" })), /line 1: .*"x"/)
    assert.equal(yield* ids("tasks"), "")
    yield* succeed("db import tasks", lines(...ring))
    const swap = lines({ _id: "p", name: "2" }, { _id: "q", name: "1" })
    yield* succeed("db import projects --on-conflict replace", swap)
    assert.equal(yield* ids("projects", { name: "1" }), "q")
    assert.lengthOf((yield* ids("tasks")).split(" "), 102)
  })
)

it.live("[BK21] a restore with --drop shows its cascades, and deletes nothing of the backup", () =>
  Effect.gen(function* () {
    const { backUp, error, fail, ids, store, succeed } = yield* start
    yield* store("projects", { _id: "old", name: "1" })
    yield* store("tasks", { _id: "moved", project: "old" })
    yield* store("bills", { _id: "b", task: "moved" })
    yield* store("rates", { _id: "outdated", tax: 1 }, { _id: "unfit" })
    const restore = yield* backUp
    yield* store("projects", { _id: "new", name: "2" })
    yield* store("tasks", { _id: "added", project: "new" })
    const ofProjects = `${restore} --collection projects --drop`
    assert.include(yield* error(ofProjects), "tasks: 1 document, such as added")
    assert.match((yield* fail(`${ofProjects} --filter {}`)).stdout, /tasks +0 +0 +1/)
    yield* store("tasks", { _id: "moved", project: "new" })
    assert.include(yield* error(`${ofProjects} --filter {} --yes`), 'also delete "moved" of tasks')
    yield* succeed(`${restore} --all --filter {} --drop --yes`)
    assert.deepEqual([yield* ids("projects"), yield* ids("tasks")], ["old", "moved"])
    assert.include(yield* error(`${restore} --collection rates --drop`), '"unfit" of rates does')
    yield* succeed(`${restore} --all --drop`)
    assert.equal(yield* ids("rates", { version: { $exists: false } }), "outdated unfit")
  })
)

it.live("[BK20] a partial restore brings back no access, but an organisation's owner", () =>
  Effect.gen(function* () {
    const { backUp, error, ids, store, succeed } = yield* startWith([])
    const member = (userId: string, role: string) =>
      store("auth-member", { _id: userId, organizationId: "o", userId, role })
    yield* store("auth-user", { _id: "ada" }, { _id: "eve" })
    yield* store("auth-organization", { _id: "o" })
    yield* store("auth-session", { _id: "s" })
    yield* store("auth-account", { _id: "a", password: "leaked" })
    yield* Effect.andThen(member("ada", "owner"), member("eve", "admin"))
    const restore = yield* backUp
    const all = `${restore} --all --filter {} --drop --yes`
    yield* store("auth-account", { _id: "a", password: "new" })
    yield* member("eve", "owner")
    for (const each of ["session s", "member ada"]) yield* succeed(`db delete auth-${each}`)
    assert.match((yield* succeed(all)).stderr, /--restore-access[^]*nothing to change/)
    assert.include(yield* error(`${restore} --collection auth-session`), "revoked access")

    for (const each of ["organization o", "member eve", "user ada"])
      yield* succeed(`db delete auth-${each}`)
    assert.include(yield* error(all), "would have no owner")
    yield* succeed(`${restore} --collection auth-user --filter {"_id":"ada"} --yes`)
    assert.include((yield* succeed(all)).stderr, "even if they were removed later: ada")
    assert.deepEqual([yield* ids("auth-member"), yield* ids("auth-session")], ["ada", ""])
    yield* succeed(`${all} --restore-access`)
    assert.deepEqual([yield* ids("auth-member"), yield* ids("auth-session")], ["ada eve", "s"])
  })
)

it.live(
  "[BK19] a reference that stays cleared is no change, and a whole restore names --filter",
  () =>
    Effect.gen(function* () {
      const { backUp, error, json, store, succeed } = yield* start
      yield* store("projects", { _id: "p", name: "p" }, { _id: "q", name: "q" })
      yield* store("tasks", { _id: "a", project: "q" }, { _id: "b", project: "p", after: "a" })
      const restore = `${yield* backUp} --collection tasks`
      yield* succeed("db delete projects q")
      assert.include(yield* error(`${restore} --on-conflict replace`), "add --filter '{}'")
      assert.containSubset(yield* json(`${restore} --filter {} --yes`), [{ replace: 0, same: 1 }])
      assert.include(yield* error(`${restore} --filter {"After":null} --yes`), 'mean "after"')
    })
)

class Folders extends Collection.make("folders", {
  document: Schema.Struct({ _id, parent: text }),
  references: { parent: { to: "folders", onDelete: "cascade" } }
}) {}

it.live("[BK19] a restore follows a document that has moved deeper below the match", () =>
  Effect.gen(function* () {
    const { backUp, ids, store, succeed } = yield* startWith([Folders])
    const parents = Object.entries({ b: "a", c: "b", moved: "a", lost: "moved" })
    yield* store("folders", { _id: "a" }, ...parents.map(([id, parent]) => ({ _id: id, parent })))
    const restore = yield* backUp
    yield* succeed('db update folders moved {"parent":"c"}')
    yield* succeed("db delete folders lost")
    yield* succeed(`${restore} --collection folders --filter {"_id":"a"} --yes`)
    assert.equal(yield* ids("folders"), "a b c lost moved")
  })
)

class Seats extends Collection.make("seats", {
  document: Schema.Struct({ _id, version: Schema.tag(2) }),
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, code: Schema.String }), (old) => ({
      ...old,
      version: 2
    }))
  ]
}) {}

it.live("[DB81] the index of a removed field names the migration that drops it", () =>
  Effect.gen(function* () {
    const { context, error, store, succeed } = yield* startWith([Seats])
    yield* store("seats", { _id: "a", code: "x" })
    const index = { name: "code", keys: ["code"], unique: true }
    const { documents } = Context.get(context, Database)
    yield* documents.execute({ _tag: "CreateIndex", collection: "seats", index })
    const [load, file] = ["db import seats --on-conflict", lines({ _id: "b", code: "x" })]
    for (const choice of ["fail", "replace"])
      assert.include(yield* error(`${load} ${choice}`, file), '"distri migrate" removes it')
    yield* succeed("migrate")
    yield* succeed(`${load} fail`, file)
  })
)

class Holds extends Collection.make("holds", {
  document: Schema.Struct({
    _id,
    ends: Schema.Date,
    items: Schema.Array(Schema.Struct({ sku: text }))
  }),
  upgrades: [
    Collection.upgrade(Schema.Struct({ _id, until: Schema.Date }), (old) => ({
      _id: old._id,
      ends: old.until,
      items: []
    }))
  ]
}) {}

it.live(
  "[CM21] a filter is checked against the schema, and a read tells of outdated documents",
  () =>
    Effect.gen(function* () {
      const { error, store, succeed } = yield* startWith([Holds])
      const warnings = (line: string) => Effect.map(succeed(`db ${line}`), ({ stderr }) => stderr)
      const date = { $date: "2026-01-01T00:00:00Z" }
      yield* store(
        "holds",
        { _id: "a", until: date },
        { _id: "b", ends: date, items: [], extra: 1 }
      )
      const remove = "delete holds --yes --filter"
      assert.include(yield* error(`db ${remove} {"items.SKU":{"$ne":"x"}}`), 'mean "items.sku"')
      assert.include(yield* error(`db ${remove} {"until":{"$exists":false}}`), 'no field "until"')
      for (const command of [remove, "find holds", "export holds"]) {
        assert.include(yield* warnings(`${command} {"$or":[{"end":1}]}`), 'mean "ends"')
        assert.include(yield* warnings(`${command} {"ends":{"$lt":"2027-01-01"}}`), '{"$date":')
      }
      assert.include((yield* succeed(`db ${remove} {"extra":1}`)).stdout, "deleted 1")
      for (const target of ["a", "--filter {}"])
        assert.include(yield* error(`db update holds ${target} {"ends":"2027-01-01"}`), '{"$date":')
      assert.match(yield* warnings("find holds --count"), /1 outdated document.*distri migrate/)
      yield* succeed("migrate")
      const guarded = 'update holds a {"items":[]} --if {"end":null}'
      for (const line of ["find holds --sort end:desc", "export holds --fields end", guarded])
        assert.include(yield* warnings(line), 'mean "ends"')
      const valid = {
        ends: date,
        "items.0.sku": null,
        items: { $elemMatch: { sku: { $in: ["x"] } } }
      }
      assert.equal(yield* warnings(`find holds ${JSON.stringify(valid)} --sort _id,ends`), "")
    })
)

const lines = (...documents: ReadonlyArray<Fields>) => ({
  stdin: documents.map((each) => JSON.stringify(each)).join("\n")
})

const startWith = Effect.fnUntraced(function* (collections: ReadonlyArray<Collection.Any>) {
  const node = yield* startNode({ collections })
  const { documents } = Context.get(node.context, Database)
  const store = (collection: string, ...all: ReadonlyArray<Fields>) =>
    node.succeed(`db import ${collection} --unchecked --on-conflict replace`, lines(...all))
  const ids = (collection: string, filter: Fields = {}) =>
    Effect.map(
      documents.read({ collection, filter, projection: { include: ["_id"] } }, { limit: 1000 }),
      ({ found }) => found.map(({ document }) => document["_id"]).join(" ")
    )
  const backUp = Effect.gen(function* () {
    const file = join(yield* newFolder, "backup")
    return yield* Effect.as(node.succeed(`backup ${file}`), `restore ${file}`)
  })
  return { ...node, backUp, ids, store }
})

const start = startWith([Rates, Projects, Tasks, Bills])
