/** Tests filters that an index decides alone, and similar ones that it must not. */
import { assert, it } from "@effect/vitest"
import { count } from "../../src/query/count.ts"
import type { Fields } from "../../src/value/Value.ts"
import { add, create, Node } from "../model/node.ts"

const node = new Node()
node.run(create({ indexes: [{ name: "ab", keys: ["a", "b"] }] }))
const documents = [{ a: 1, b: 1, c: 1 }, { a: 1, b: 2 }, { a: 2, b: 1 }, { a: null }, {}]
for (const [at, fields] of documents.entries()) node.run(add(`${at}`, fields))

it.each<[Fields, number]>([
  [{ a: 1 }, 2],
  [{ a: null }, 2],
  [{ a: { $in: [1, 2] }, b: 1 }, 2],
  [{ a: 1, c: 1 }, 1],
  [{ a: { $eq: 1, $in: [2, 3] } }, 0],
  [{ a: { $all: [1, 2] } }, 0],
  [{ a: 1, b: { $ne: 1 } }, 1]
])("%j matches %i indexed documents", (filter, expected) => {
  const reader = count(node.state, { collection: "a", filter })
  assert(reader._tag === "Reader")
  assert.deepStrictEqual(reader.next(Infinity), { _tag: "Counted", count: expected })
})
