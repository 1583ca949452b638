/** No restore overwrites a running cloud without a way to see its changes first. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { join } from "node:path"
import { newFolder } from "../../../harness/newFolder.ts"
import { startNode } from "../inProcess.ts"

it.live("[BK30] a dry run counts the changes of every kind of restore, and makes none", () =>
  Effect.gen(function* () {
    const { error, json, restore, state } = yield* start
    for (const [flags, counts] of Object.entries({
      "--all --drop": { add: 1, replace: 1, delete: 1, same: 1, leave: 0 },
      "--collection items --drop": { add: 1, replace: 1, delete: 1 },
      "--all --on-conflict replace": { replace: 1, delete: 0, leave: 1 },
      "--all --on-conflict keep": { add: 1, replace: 0, leave: 2 },
      "--collection items --as copy": { collection: "copy", add: 3 },
      "--all --filter {} --drop": { add: 1, replace: 1, delete: 1 },
      "--collection items --field n": { update: 1, same: 1, leave: 1 }
    }))
      assert.containSubset(yield* json(`${restore} ${flags} --dry-run`), [counts], flags)
    assert.include(yield* error(`${restore} --all --dry-run`), "already has documents")
    assert.include(yield* error(`${restore} --all --drop --dry-run --yes`), "only one")
    assert.include(yield* error(`${restore} --data ${yield* newFolder} --dry-run`), "running cloud")
    assert.equal(yield* state, "a1 b2 d1")
    assert.include(yield* error("db find copy"), "no collection")
  })
)

it.live("[BK30] on a terminal, a restore that overwrites documents asks first", () =>
  Effect.gen(function* () {
    const { error, restore, state, succeed } = yield* start
    for (const flags of ["--all --drop", "--collection items --on-conflict replace"])
      for (const typed of ["", "\n", "no\n"])
        assert.match(yield* error(`${restore} ${flags}`, { typed }), /items +1 +1[^]*\[y\/N\]/)
    assert.equal(yield* state, "a1 b2 d1")
    yield* succeed(`${restore} --collection items --as copy --drop`, { typed: "" })
    yield* succeed(`${restore} --all --on-conflict keep`, { typed: "" })
    yield* succeed(`${restore} --all --on-conflict replace --yes`, { typed: "" })
    assert.equal(yield* state, "a1 b1 c1 d1")
    yield* succeed(`${restore} --all --drop`, { typed: "y\n" })
    assert.equal(yield* state, "a1 b1 c1")
    yield* succeed('db add items {"_id":"e"}')
    yield* succeed(`${restore} --all --drop`, { isTTY: true })
    assert.equal(yield* state, "a1 b1 c1", "a script without a keyboard is not asked")
  })
)

/** Since the backup, b was changed, c deleted, and d added. */
const start = Effect.gen(function* () {
  const [node, file] = [yield* startNode(), join(yield* newFolder, "backup")]
  yield* node.succeed("db import items", { stdin: "_id,n\na,1\nb,1\nc,1" })
  yield* node.succeed(`backup ${file}`)
  yield* node.succeed("db import items --on-conflict replace", { stdin: "_id,n\nb,2\nd,1" })
  yield* node.succeed("db delete items c")
  const state = Effect.map(node.json("db find items"), (all) =>
    all.map(({ _id, n }) => _id + n).join(" ")
  )
  return { ...node, restore: `restore ${file}`, state }
})
