/** What the commands do to triggers and histories. The model test compares their results with a recount. */
// @module-tag long
import { assert, it, vi } from "@effect/vitest"
import { Collection, db, History } from "@distri/core"
import { Effect, Schema } from "effect"
import { join } from "node:path"
import { Clerks, keepTotal, orderOptions, program, Shops, Totals } from "../../harness/orders.ts"
import { newFolder } from "../../harness/newFolder.ts"
import { startNode } from "./inProcess.ts"

const start = Effect.gen(function* () {
  vi.stubEnv("DISTRI_OPERATOR", "grace")
  yield* Effect.addFinalizer(() => Effect.sync(() => vi.unstubAllEnvs()))
  const { collections, layers } = program(({ after }) =>
    after?.cents === 666 ? Effect.fail(new Error("unlucky")) : Effect.void
  )
  const node = yield* startNode({ collections }, layers)
  yield* node.succeed(`db add shops {"_id":"s"}`)
  yield* node.succeed(`db add orders {"_id":"a","shop":"s","cents":1}`)
  const total = Effect.map(node.json("db get amounts s"), ([{ cents }]) => cents)
  const file = join(yield* newFolder, "backup")
  yield* node.succeed(`backup ${file}`)
  return { ...node, file, total }
})

const lines = (count: number, fields: object) =>
  Array.from({ length: count }, (_, at) =>
    JSON.stringify({ _id: `i${at}`, shop: "s", ...fields })
  ).join("\n")

it.live("[TG10] edits, imports and partial restores fire triggers, and name the operator", () =>
  Effect.gen(function* () {
    const { error, file, json, succeed, text, total } = yield* start
    yield* succeed(`db update orders a {"cents":5}`)
    yield* succeed(`db update orders {"$inc":{"cents":1}} --filter {} --yes`)
    yield* succeed("db import orders -", { stdin: lines(3, { cents: 10 }) })
    assert.equal(yield* total, 36)
    yield* succeed(`restore ${file} --collection orders --filter {} --drop --yes`)
    assert.equal(yield* total, 1)
    const entries = yield* json("db history orders a")
    assert.deepEqual(
      entries.map(({ changes, operator }) => `${operator} ${changes[0].after}`),
      ["grace 1", "grace 6", "grace 5", "grace 1"]
    )
    const { stderr, stdout } = yield* succeed("db history orders a --limit 1")
    assert.match(stdout, /a +update +operator grace +cents: 6 → 1$/)
    assert.include(stderr, "there are older entries")
    assert.lengthOf(yield* json("db history orders --operator grace"), 10)
    assert.include(yield* error("db history order"), "orders")
    assert.include(yield* error("db history order-history"), "run: distri db history orders")
    assert.match(yield* text("db triggers"), /orders +total +add, update, delete +all/)
    yield* succeed("db drop orders --yes")
    assert.equal(yield* total, 0)
  }).pipe(Effect.scoped)
)

const message = (id: string) =>
  `the trigger "total" of "orders" has failed for "${id}", so nothing was written: unlucky`

it.live("[TG4] the operator sees why a trigger has failed", () =>
  Effect.gen(function* () {
    const { error, total } = yield* start
    assert.include(yield* error(`db update orders a {"cents":666}`), message("a"))
    const stdin = `${lines(2, { cents: 1 })}\n{"_id":"bad","shop":"s","cents":666}`
    assert.include(yield* error("db import orders -", { stdin }), message("bad"))
    assert.equal(yield* total, 1)
  }).pipe(Effect.scoped)
)

it.live("[TG11] an import shrinks its batches to make room for the entries", () =>
  Effect.gen(function* () {
    const { succeed, text, total } = yield* start
    const stdin = lines(100, { cents: 1, note: "x".repeat(5000) })
    yield* succeed("db import orders -", { stdin })
    assert.deepEqual([yield* total, yield* text("db find order-history --count")], [101, "101"])
  }).pipe(Effect.scoped)
)

it.live("[TG7] --unchecked skips triggers, and says which", () =>
  Effect.gen(function* () {
    const { file, succeed, text, total } = yield* start
    for (const line of [
      `db add orders {"_id":"b","shop":"s","cents":2}`,
      `db update orders a {"cents":7}`,
      `db update orders {"cents":8} --filter {} --yes`,
      "db import orders -",
      "db import orders - --on-conflict update",
      `restore ${file} --collection orders --field cents --yes`,
      "db delete orders a",
      `restore ${file} --collection orders --filter {} --drop --yes`,
      `restore ${file} --collection orders --drop --yes`,
      "db drop orders --yes"
    ]) {
      const stdin = lines(1, { cents: line.length })
      assert.include(
        (yield* succeed(`${line} --unchecked`, { stdin })).stderr,
        `this command skips the triggers of "orders": "order-history", "total"`,
        line
      )
    }
    assert.deepEqual([yield* total, yield* text("db find order-history --count")], [1, "1"])
  }).pipe(Effect.scoped)
)

it.live("[TG7] a full restore fires nothing, and no other restore counts a change twice", () =>
  Effect.gen(function* () {
    const { error, file, succeed, text, total } = yield* start
    yield* succeed(`db update orders a {"cents":5}`)
    yield* succeed(`restore ${file} --all --filter {} --yes`)
    assert.equal(yield* total, 1)
    yield* succeed(`db update orders a {"cents":5}`)
    assert.include(
      yield* error(`restore ${file} --collection orders --drop --yes`),
      "--drop would skip the triggers of orders"
    )
    assert.equal(yield* total, 5)
    const { stderr } = yield* succeed(`restore ${file} --all --drop --yes`)
    assert.include(stderr, "skips the triggers")
    assert.deepEqual([yield* total, yield* text("db find order-history --count")], [1, "1"])
  }).pipe(Effect.scoped)
)

it.live(
  "[TG7] [BK33] a partial restore leaves a sum to its trigger if a newer document stays",
  () =>
    Effect.gen(function* () {
      const { error, file, succeed, text, total } = yield* start
      yield* succeed(`db add orders {"_id":"b","shop":"s","cents":4}`)
      for (const flags of ["--filter {}", "--on-conflict replace"]) {
        yield* succeed(`restore ${file} --all ${flags} --yes`)
        assert.equal(yield* total, 5)
      }
      yield* succeed(`restore ${file} --all --filter {} --drop --yes`)
      assert.equal(yield* total, 1)
      // The history has kept the add of "b", and has its delete too.
      assert.equal(yield* text("db find order-history --count"), "3")

      yield* Effect.andThen(succeed("db delete shops s"), succeed("db delete amounts s"))
      yield* succeed(`restore ${file} --collection shops --collection orders --collection amounts`)
      assert.equal(yield* total, 1)
      yield* succeed(`db update orders a {"cents":5}`)
      yield* succeed(`restore ${file} --collection amounts --filter {} --yes`)
      assert.include(yield* error(`restore ${file} --collection amounts --drop`), "would stay")
      assert.equal(yield* total, 5)
    }).pipe(Effect.scoped)
)

it.live("[TG7] a restore brings back the documents that no trigger has written, beside those", () =>
  Effect.gen(function* () {
    const { succeed, text, total } = yield* start
    const file = join(yield* newFolder, "backup")
    yield* succeed(`db add shops {"_id":"idle"}`)
    yield* Effect.andThen(
      succeed(`db add amounts {"_id":"idle","cents":7}`),
      succeed(`backup ${file}`)
    )
    for (const flags of ["--filter {} --yes", "--on-conflict keep"]) {
      for (const name of ["orders", "amounts"])
        yield* succeed(`db delete ${name} --filter {} --yes`)
      yield* succeed(`restore ${file} --all ${flags}`)
      assert.include(yield* text("db get amounts idle"), "7")
      assert.equal(yield* total, 1)
    }
  }).pipe(Effect.scoped)
)

it.live("[TG7] a partial restore does not bring back erased values", () =>
  Effect.gen(function* () {
    const { file, json, succeed } = yield* start
    yield* succeed(`db update order-history {"changes":[],"isErased":true} --filter {} --yes`)
    for (const flags of ["--filter {}", "--on-conflict replace"]) {
      yield* succeed(`restore ${file} --all ${flags} --yes`)
      assert.isEmpty((yield* json("db history orders a"))[0].changes)
    }
  }).pipe(Effect.scoped)
)

const Checking = Collection.make("orders", { ...orderOptions, triggers: ["total"] })

it.live("[TG7] a restore stores a parent before the triggers of its children read it", () =>
  Effect.gen(function* () {
    const layers = Checking.trigger("total", function* (change) {
      if (change.after) yield* db(Shops).getOrFail(change.after.shop)
      yield* keepTotal(change)
    })
    const collections = [Shops, Clerks, Checking, Totals]
    const { json, succeed } = yield* startNode({ collections }, layers)
    yield* succeed(`db add shops {"_id":"s"}`)
    yield* succeed(`db add orders {"shop":"s","cents":1}`)
    const file = join(yield* newFolder, "backup")
    yield* succeed(`backup ${file}`)
    for (const flags of ["--filter {} --yes", "--on-conflict keep"]) {
      yield* succeed("db delete shops s")
      yield* succeed(`restore ${file} --collection orders --collection shops ${flags}`)
      assert.equal((yield* json("db get amounts s"))[0].cents, 1)
    }
  }).pipe(Effect.scoped)
)

const startUsers = Effect.fnUntraced(function* () {
  const of = Collection.make("users", {
    document: Schema.Struct({ _id: Schema.String, email: Schema.String, org: Schema.String }),
    indexes: [{ name: "email", keys: ["email"], unique: true }]
  })
  const history = History.make("changes", {
    of,
    fields: ["email"],
    tenant: "org",
    retention: "1 day"
  })
  return yield* startNode({ collections: [of, history] })
})

it.live("[TG2] an import that swaps unique keys fires one update for each document", () =>
  Effect.gen(function* () {
    const { json, succeed } = yield* startUsers()
    const load = (a: string, b: string) =>
      succeed("db import users - --on-conflict replace", {
        stdin: `{"_id":"a","email":"${a}","org":"o"}\n{"_id":"b","email":"${b}","org":"o"}`
      })
    yield* Effect.andThen(load("x", "y"), load("y", "x"))
    const [first, second] = [yield* json("db history users a"), yield* json("db history users b")]
    assert.deepEqual(
      [...first, ...second].map(({ action, changes: [{ after }] }) => `${action} ${after}`),
      ["update y", "add x", "update x", "add y"]
    )
  }).pipe(Effect.scoped)
)

it.live("[TG11] db history shows the newest of more entries than a node sorts", () =>
  Effect.gen(function* () {
    const { json, succeed } = yield* startUsers()
    const users = Array.from({ length: 10_001 }, (_, at) => `{"email":"${at}","org":"o"}`)
    yield* succeed("db import users -", { stdin: users.join("\n") })
    yield* succeed(`db add users {"_id":"last","email":"last","org":"o"}`)
    assert.equal((yield* json("db history users --limit 1"))[0].documentId, "last")
  }).pipe(Effect.scoped)
)

it.live("[TG8] db triggers says that a backfill must wait for a cascade", () =>
  Effect.gen(function* () {
    const layers = Checking.trigger("total", ({ after }) =>
      after ? Effect.void : Effect.fail(new Error("stuck"))
    )
    const { succeed } = yield* startNode({ collections: [Shops, Clerks, Checking] }, layers)
    yield* succeed(`db add shops {"_id":"s"}`)
    yield* succeed("db import orders -", { stdin: lines(30, { cents: 1 }) })
    yield* succeed("db delete shops s")
    assert.include((yield* succeed("db triggers")).stderr, "start a backfill only once")
  }).pipe(Effect.scoped)
)
