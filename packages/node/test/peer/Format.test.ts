/** `format-1` has the folders of a node and two peers, with keys made for this test. Never regenerate it. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as fs from "node:fs"
import { newFolder } from "../../../harness/newFolder.ts"
import { startCloud } from "../../../harness/peer/cloud.ts"

it.live(
  "the keys, resources and grants that the first release of peers stored still give their views",
  () =>
    Effect.gen(function* () {
      const root = yield* newFolder
      fs.cpSync(`${import.meta.dirname}/format-1`, root, { recursive: true })
      const { start } = yield* startCloud(root, Buffer.alloc(32, 7).toString("base64"))
      const [ana, ben] = [yield* start("ana"), yield* start("ben")]
      const view = (name: string) =>
        Effect.map(ben.accessResource(ana.id, name), ({ bytes, path, remaining }) => [
          Buffer.from(bytes).toString(),
          path === "local",
          remaining
        ])
      assert.deepStrictEqual(yield* view("seen"), ["seen", true, 1])
      assert.deepStrictEqual(yield* view("unseen"), ["unseen", false, 2])
      yield* ana.grantResource(ben.id, "seen", 9)
      assert.deepStrictEqual(yield* view("seen"), ["seen", true, 8])
    })
)
