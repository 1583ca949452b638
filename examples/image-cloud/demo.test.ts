// @module-tag long
// @module-tag e2e
import * as NodeServices from "@effect/platform-node/NodeServices"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as path from "node:path"
import * as command from "./command.ts"

it.live(
  "the demo encrypts a picture of a camera's size, shares documents, survives its leader, and leaves no process",
  () =>
    Effect.gen(function* () {
      const fs = yield* FileSystem.FileSystem
      const image = path.join(yield* fs.makeTempDirectoryScoped(), "camera.jpg")
      const bytes = 6_500_000
      yield* fs.writeFile(
        image,
        Uint8Array.from({ length: bytes }, (_, index) => index * index)
      )

      const ended = yield* command.run("demo.ts", "--", "--json", "--image", image)

      assert.strictEqual(ended.status, 0, ended.stderr)
      const {
        db,
        encrypt,
        failover,
        image: sealed,
        nodes,
        ok,
        stats
      } = command.lastLine(ended) as Result
      assert.isTrue(ok)
      assert.strictEqual(nodes, 3)
      assert.include(sealed, { bytes, identical: true })
      assert.include(encrypt, { tasks: 30, failed: 0 })
      assert.deepStrictEqual(db, { written: 20, readBack: 20, failed: 0 })
      assert.strictEqual(stats.length, 3)
      assert.strictEqual(new Set(stats.map(({ digest }) => digest)).size, 1)
      assert.include(ended.stderr, "identical, bit for bit")
      assert.include(failover, { requests: 120, failed: 0, storedOnce: 60 })
      assert.isBelow(failover.killedAfter, 60)
      assert.match(ended.stderr, /no request was lost\.\n$/)
      for (const { pid } of command.serversIn(ended.stderr)) assert.isFalse(command.isAlive(pid))
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer))
)

interface Result {
  readonly ok: boolean
  readonly nodes: number
  readonly image: object
  readonly encrypt: object
  readonly db: object
  readonly failover: Readonly<Record<"killedAfter" | "requests" | "failed" | "storedOnce", number>>
  readonly stats: ReadonlyArray<{ readonly digest: string }>
}
