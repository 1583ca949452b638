/** What the commands do to triggers and histories. The model test compares their results with a recount. */
// @module-tag long
import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { program } from "../../harness/orders.ts"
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
    assert.match(yield* text("db triggers"), /orders +total +add, update, delete +all/)
    yield* succeed("db drop orders --yes")
    assert.equal(yield* total, 0)
  }).pipe(Effect.scoped)
)

it.live("[TG4] the operator sees why a trigger has failed", () =>
  Effect.gen(function* () {
    const { error, total } = yield* start
    const message = `the trigger "total" of "orders" has failed, so nothing was written: unlucky`
    assert.include(yield* error(`db update orders a {"cents":666}`), message)
    const stdin = `${lines(2, { cents: 1 })}\n{"shop":"s","cents":666}`
    assert.include(yield* error("db import orders -", { stdin }), message)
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
  "[TG7] a restore of several collections fires triggers before it restores their results",
  () =>
    Effect.gen(function* () {
      const { error, file, succeed, text, total } = yield* start
      const empty = Effect.andThen(succeed("db delete shops s"), succeed("db delete amounts s"))
      const all = "--collection shops --collection orders --collection amounts"
      yield* empty
      assert.include(
        yield* error(`restore ${file} ${all}`),
        `writes "amounts", which this command also restores`
      )
      yield* succeed(`restore ${file} ${all} --on-conflict replace`)
      assert.equal(yield* total, 1)
      yield* empty
      yield* succeed(`restore ${file} --all --filter {} --yes`)
      assert.deepEqual([yield* total, yield* text("db find order-history --count")], [1, "2"])
    }).pipe(Effect.scoped)
)
