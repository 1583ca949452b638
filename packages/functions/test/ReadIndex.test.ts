/** The index keeps the entries of a result while it runs again. */
import { assert, it } from "@effect/vitest"
import * as Selection from "@distri/store/query/Selection"
import * as Work from "@distri/store/Work"
import { ReadIndex, ReadSet } from "../src/queries/readSet.ts"

const stored = (count: number, shelf = "a") =>
  ({ document: { _id: "x", count, shelf }, bytes: 40, expiresMs: Infinity }) as never

/** The first item of a shelf, which has the count `first`; and one item by id. */
const reads = ({ first = 5, id = "y", shelf = "a", sign = 1 as 1 | -1 } = {}) => {
  const all = new ReadSet()
  const selection = Selection.parseRead({ filter: { shelf }, sort: [["count", sign]], limit: 1 })
  all.addRange("items", selection as Selection.Selection, [stored(first)])
  all.addId("items", id, undefined)
  return all
}

const isTouched = (index: ReadIndex<string>, after: never, id = "x") => {
  const stale = new Set<string>()
  const change = { collection: "items", id, after } as never
  Work.finish(Work.fn(index.collect.bind(index))(change, stale, (_, test) => test()))
  return stale.has("view")
}

it.each([
  ["a later last document", { first: 9 }, stored(7), "x"],
  ["another filter", { shelf: "b" }, stored(1, "b"), "x"],
  ["another order", { sign: -1 as const }, stored(7), "x"],
  ["another id", { id: "z" }, stored(1, "c"), "z"]
])(
  "[FN8] a new run with %s is found by a change that the old run was not",
  (_, next, after, id) => {
    const index = new ReadIndex<string>()
    index.set("view", reads())
    assert.isFalse(isTouched(index, after, id))
    index.suspend("view")
    index.set("view", reads(next))
    assert.isTrue(isTouched(index, after, id))
  }
)

it("[FN8] nothing finds a suspended view", () => {
  const index = new ReadIndex<string>()
  index.set("view", Object.assign(reads(), { validUntil: 10 }))
  index.suspend("view")
  const expired = new Set<string>()
  index.collectExpired(10, expired)
  assert.deepEqual([...expired, ...index.keys()], [])
  assert.isFalse(isTouched(index, stored(1), "y"))
  index.set("view", Object.assign(reads(), { validUntil: 20 }))
  assert.deepEqual([index.hasExpired(19), index.hasExpired(20)], [false, true])
})
