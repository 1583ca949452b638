// @module-tag long
import { assert, it, onTestFinished } from "@effect/vitest"
import { parsePath } from "@distri/store/filter/Path"
import { rowsOf } from "@distri/store/vector/blocks"
import { setImmediate } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { cachedBytes, limitCache } from "../src/node/replica/vectorCache.ts"

/** Also collects the blocks of earlier tests. */
const collect = async () => {
  setFlagsFromString("--expose-gc")
  for (let round = 0; round < 3; round += 1) {
    await setImmediate()
    runInNewContext("gc")()
  }
  await setImmediate()
}

it("[VE12] the cache stays within its budget, and a block counts until its leaf is collected", async () => {
  const vector = new Uint8Array(100).fill(1)
  const near: any = { path: parsePath("v"), vector }
  const leaves = Array.from({ length: 5 }, (): any => [{ document: { v: vector } }])
  await collect()
  const before = cachedBytes()
  limitCache(before + 350)
  onTestFinished(() => limitCache(Infinity))
  leaves.forEach((leaf) => assert.deepEqual(rowsOf(leaf, near, true), vector))
  assert.strictEqual(cachedBytes() - before, 300)
  leaves.length = 0
  await collect()
  assert.isAtMost(cachedBytes(), before)
})
