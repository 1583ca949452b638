import { assert, it, onTestFinished } from "@effect/vitest"
import { setImmediate } from "node:timers/promises"
import { setFlagsFromString } from "node:v8"
import { runInNewContext } from "node:vm"
import { empty } from "../../src/state/State.ts"
import { cachedBytes, limitCache } from "../../src/vector/blocks.ts"
import { collection, drawer, indexes, nearest } from "../../../harness/drawnVectors.ts"
import { Node, type Op, system } from "../model/node.ts"
import * as Model from "../query/model.ts"

/** Also collects the blocks of earlier tests. */
const collect = async () => {
  setFlagsFromString("--expose-gc")
  for (let round = 0; round < 3; round += 1) {
    await setImmediate()
    runInNewContext("gc")()
  }
  await setImmediate()
}

it("[VE12] the cache stays within its budget, changes no result, and ends with its index", async () => {
  const node = new Node({ ...empty, language: 5 })
  const run = (op: Op) => node.apply(node.entry(op, system, 5))
  const { below } = drawer(1, 1)
  const vector = (length: number) => Uint8Array.from({ length }, () => 1 + below(255))
  const documents = Array.from({ length: 600 }, (_, n) => ({
    _id: `d${n}`,
    deep: { v: vector(64) }
  }))
  run({ _tag: "CreateCollection", collection, indexes: [indexes[1]] })
  for (const document of documents) run({ _tag: "AddDocument", collection, document })
  await collect()
  const before = cachedBytes()
  const cachedWithin = (bytesMax: number) => {
    limitCache(before + bytesMax)
    const search = { collection, filter: { $near: { field: "deep.v", vector: vector(64) } } }
    const found = Model.readAll(node.state, search, 100, 100).map(({ _id }) => _id)
    assert.deepStrictEqual(found, nearest(documents, search))
    return cachedBytes() - before
  }
  onTestFinished(() => limitCache(Infinity))
  assert.strictEqual(cachedWithin(0), 0)
  assert.closeTo(cachedWithin(10_000), 9000, 1000)
  const all = cachedWithin(Infinity)
  assert.closeTo(all, 64 * 570, 64 * 30)
  assert.strictEqual(cachedWithin(Infinity), all)
  run({ _tag: "DeleteIndex", collection, index: indexes[1]!.name })
  await collect()
  assert.isAtMost(cachedBytes(), before)
})
