/** The restarts of `distri dev`, with a small program in the place of a node. */
import { Address } from "@distri/core"
import type { ProcessState } from "@distri/dashboard/Supervisor"
import { assert, it } from "@effect/vitest"
import { Effect, Queue, Semaphore } from "effect"
import * as fs from "node:fs"
import { join } from "node:path"
import { newFolder } from "../../harness/newFolder.ts"
import { LocalCloud } from "../src/dev/LocalCloud.ts"
import { makeReloader } from "../src/dev/Reloader.ts"
import { nextRestarts } from "../src/dev/restartPolicy.ts"

/** A star marks a node that runs an outdated program. */
it.each([
  ["running running* running*", [1]],
  ["starting running* running*", []],
  ["failed running* running*", []],
  ["failed* starting* running*", [0, 1]],
  ["killed* paused* cut* running*", [3]]
])("[DA7] of the nodes %s, restarts %j", (states, expected) => {
  const nodes = states
    .split(" ")
    .map((word, index) => ({ word, index, state: word.replace("*", "") as ProcessState }))
  assert.deepStrictEqual(
    nextRestarts(nodes, ({ word }) => word.endsWith("*")).map(({ index }) => index),
    expected
  )
})

it.live("[DA7] keeps the old program running until the new one compiles and starts", () =>
  Effect.gen(function* () {
    const folder = yield* newFolder
    const write = (file: string, code: string) => {
      fs.writeFileSync(join(folder, "draft"), code)
      fs.renameSync(join(folder, "draft"), join(folder, file))
    }
    const lines = yield* Queue.unbounded<string>()
    const started: Array<string> = []
    const ready = Semaphore.makeUnsafe(0)
    const log = (source: string, line: string) => {
      Queue.offerUnsafe(lines, line)
      if (!line.startsWith("version")) return
      started.push(`${source} ${line}`)
      Effect.runSync(ready.release(1))
    }
    const main = join(folder, "main.mjs")
    const cloud = new LocalCloud({
      main,
      // Nothing listens or dials.
      addresses: ["127.0.0.1:1", "127.0.0.1:2"].map((text) => Address.Address.make(text)),
      dataFolder: folder,
      scope: yield* Effect.scope,
      awaitReady: () => ready.take(1),
      log
    })
    yield* Effect.addFinalizer(() => Effect.forEach(cloud.nodes, (node) => cloud.stop(node, 0)))
    const statesAfter = (text: string) =>
      Queue.take(lines).pipe(
        Effect.repeat({ until: (line) => line.includes(text) }),
        Effect.map(() => cloud.nodes.map(({ state }) => state).join(" "))
      )

    write(
      "main.mjs",
      `import version from "./new.mjs"; console.log("version " + version); setInterval(() => {}, 1000)`
    )
    yield* Effect.forkScoped(makeReloader(main, cloud, (line) => log("dev", line)).run)
    yield* statesAfter("Cannot find module")
    write("new.mjs", "export default 1")
    yield* statesAfter("all nodes run")
    write("new.mjs", "export default (")
    assert.strictEqual(yield* statesAfter("SyntaxError"), "running running")
    write("new.mjs", "export default undeclared")
    assert.strictEqual(yield* statesAfter("exited"), "failed running")
    assert.include(cloud.nodes[0]!.problem, "undeclared is not defined")
    write("new.mjs", "export default 2")
    yield* statesAfter("all nodes run")
    assert.deepStrictEqual(started.slice(2), ["node-1 version 2", "node-2 version 2"])
  }).pipe(Effect.scoped)
)
