import { assert, it, onTestFinished } from "@effect/vitest"
import { empty } from "../../src/state/State.ts"
import { setAllocator } from "../../src/vector/blocks.ts"
import { collection, drawer, indexes, nearest } from "../../../harness/drawnVectors.ts"
import { Node, type Op, system } from "../model/node.ts"
import * as Model from "../query/model.ts"

it("[VE12] a search without room in the cache has the same result", () => {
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
  let usedBytes = 0
  const cachedWithin = (bytesMax: number) => {
    setAllocator((bytes) => {
      if (usedBytes + bytes > bytesMax) return undefined
      usedBytes += bytes
      return new Uint8Array(bytes)
    })
    const search = { collection, filter: { $near: { field: "deep.v", vector: vector(64) } } }
    const found = Model.readAll(node.state, search, 100, 100).map(({ _id }) => _id)
    assert.deepStrictEqual(found, nearest(documents, search))
    return usedBytes
  }
  onTestFinished(() => setAllocator((bytes) => new Uint8Array(bytes)))
  assert.strictEqual(cachedWithin(0), 0)
  assert.closeTo(cachedWithin(10_000), 9000, 1000)
  const all = cachedWithin(Infinity)
  assert.closeTo(all, 64 * 570, 64 * 30)
  assert.strictEqual(cachedWithin(Infinity), all)
})
