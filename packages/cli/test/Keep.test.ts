/** `distri db keep`, and what the other commands do to a bound. */
// @module-tag long
import { Collection } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { startNode } from "./inProcess.ts"

class Results extends Collection.make("results", {
  document: Schema.Struct({ _id: Schema.String, at: Schema.Int }),
  keep: { newest: 2, by: "at" }
}) {}

const start = Effect.gen(function* () {
  const node = yield* startNode({ collections: [Results] })
  const add = (...times: Array<number>) =>
    Effect.forEach(times, (at) => node.succeed(`db add results {"_id":"r${at}","at":${at}}`))
  const ids = Effect.map(node.json("db find results"), (all) => all.map(({ _id }) => _id).join())
  const schedule = Schedule.spaced("20 millis")
  const untilLeft = (left: string) => Effect.repeat(ids, { until: (it) => it === left, schedule })
  const inForce = Effect.map(node.json("db keep"), ([status]) => status.inForce)
  return { ...node, add, ids, inForce, untilLeft }
})

it.live("[KP5] the command counts what a bound would delete, and applies it with --yes", () =>
  Effect.gen(function* () {
    const { add, error, inForce, succeed, text, untilLeft } = yield* start
    assert.match(yield* text("db keep"), /results +newest 2 by at +newest 2 by at/)
    yield* succeed("db keep results --suspend")
    yield* add(1, 2, 3)
    assert.include(
      yield* error("db keep results"),
      `keeping the newest 2 by at would delete 1 of 3 documents of "results"; confirm with --yes`
    )
    assert.include(yield* error("db keep result --yes"), `"results"`)
    assert.include(yield* error("db keep --yes"), "name the collection")
    assert.isNull(yield* inForce)
    yield* succeed("db keep results --yes")
    yield* untilLeft("r2,r3")
    assert.include(yield* text("db keep results"), "beyond that now: 0 of 2 documents")
  }).pipe(Effect.scoped)
)

it.live("[KP2] an import says that the bound deletes its older documents", () =>
  Effect.gen(function* () {
    const { succeed } = yield* start
    const file = join(yield* newFolder, "results.jsonl")
    writeFileSync(file, `{"_id":"r1","at":1}\n`)
    const { stderr } = yield* succeed(`db import results ${file}`)
    assert.include(stderr, `"results" keeps the newest 2 by at, so older documents are deleted`)
  }).pipe(Effect.scoped)
)

it.live.each([
  ["--all --drop", "r1,r2"],
  ["--collection results --on-conflict keep", "r1,r2,r3"],
  ["--collection results --on-conflict keep --unchecked", "r1,r2,r3"],
  [`--all --filter {"at":1} --yes`, "r1,r2,r3"],
  ["--collection results --field at --yes", "r2,r3"]
])("[KP7] restore %s suspends the bound, and says so", ([flags, left]) =>
  Effect.gen(function* () {
    const { add, ids, inForce, succeed, untilLeft } = yield* start
    const file = join(yield* newFolder, "results.backup")
    yield* add(1, 2)
    yield* succeed(`backup ${file}`)
    yield* succeed(`db update results r2 {"$set":{"at":9}}`)
    yield* add(3)
    yield* untilLeft("r2,r3")
    yield* succeed(`restore ${file} --all --drop --dry-run`)
    assert.isNotNull(yield* inForce)
    const { stderr } = yield* succeed(`restore ${file} ${flags}`)
    assert.include(stderr, "until you run: distri db keep results")
    assert.deepEqual([yield* inForce, yield* ids], [null, left])
  }).pipe(Effect.scoped)
)
