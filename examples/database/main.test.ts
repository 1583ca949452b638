// @module-tag long
// @module-tag e2e
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { runScript } from "../../packages/harness/ProgramProcess.ts"

const run = (file: string, ...args: ReadonlyArray<string>) =>
  runScript(`${import.meta.dirname}/${file}`, ...args)

it.live(
  "pages, changes and copies agree while parcels are written, and after a node is killed",
  () =>
    Effect.gen(function* () {
      const { status, stderr, stdout } = yield* run("main.ts", "--json")
      assert.strictEqual(status, 0, stderr)
      const figures = JSON.parse(stdout) as { readonly [name: string]: any }
      assert.deepInclude(figures, { ok: true, nodes: 3, added: 10_000, issues: [] })
      assert.strictEqual(figures["untouchedOnce"], figures["untouched"])
      for (const name of ["pages", "untouched", "writesWhilePaging", "changesAfterTheKill"]) {
        assert.isAbove(figures[name], 0, name)
      }
      const lines = stderr.trimEnd().split("\n")
      const words = ["Nodes", "Added", "Paged", "Watched", "Killed", "Wrote", "Compared"]
      for (const word of words)
        assert.isTrue(
          lines.some((line) => line.startsWith(word)),
          word
        )
      assert.strictEqual(lines.at(-1), "All checks passed.")
      const pid = Number(/\(pid (\d+)\)/.exec(stderr)?.[1])
      assert.throws(() => process.kill(pid, 0))
    })
)

it.live("every section of the guide runs, and prints its results", () =>
  Effect.gen(function* () {
    const { status, stderr, stdout } = yield* run("guide.ts")
    assert.strictEqual(status, 0, stderr + stdout)
    for (const line of [
      "the document cannot be stored: age: Expected an integer",
      'the document "ada" of "users" has this key in the unique index "email" already',
      'Index city (address.city = "Oslo", age >= 60): 28 looked at, 28 found',
      "Scan: 252 looked at, 1 found",
      "User 249: 0, User 247: 0\nUser 7: 50, User 249: 0",
      "initial order-1\nready\nleft order-1",
      "alan has spent 100",
      '[{"_id":"n1","by":"ada","at":{"$date":1893456000000}}]'
    ]) {
      assert.include(stdout, line)
    }
    // On a slow machine the nodes may log more lines during shutdown.
    assert.include(stdout.split("\n"), "All checks passed.")
  })
)
