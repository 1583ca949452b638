import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import { aggregate as mingo } from "mingo"
import * as Aggregation from "../../src/query/Aggregation.ts"
import { group } from "../../src/query/group.ts"
import type { State } from "../../src/state/State.ts"
import { compare, date, equals } from "../../src/value/Compare.ts"
import type { Fields, Value } from "../../src/value/Value.ts"
import * as Work from "../../src/Work.ts"
import { inSteps } from "../model/steps.ts"
import * as Model from "./model.ts"

type Request = Omit<Aggregation.Aggregation, "collection">

const collection = "things"
const count = { $count: {} }
const fields = {
  count,
  sum: { $sum: "b" },
  avg: { $avg: "b" },
  min: { $min: "b" },
  max: { $max: "b" }
}
const options = { numRuns: Model.runs(60), seed: 1 }

it("[QA1] groups of values of every type agree with a model, with any indexes and pauses", () => {
  const window = fc.record({ skip: fc.nat(2), limit: fc.integer({ min: 1, max: 30 }) })
  const inputs = fc.tuple(Model.documents, Model.indexes, Model.query, window)
  fc.assert(
    fc.property(inputs, ([documents, indexes, { filter = {} }, { limit, skip }]) => {
      const stored = Model.collectionOf(documents, indexes)
      const matches = Model.contents(stored).filter(Model.matcher(filter))
      const expected = sortedSet(matches.map(({ a = null }) => a))
        .map((_id) => {
          const all = matches.filter(({ a }) => equals(a, _id)).map(({ b = null }) => b)
          const numbers = all.filter((b) => typeof b === "number")
          const sum = numbers.reduce((a, b) => a + b, 0)
          const avg = numbers.length === 0 ? null : sum / numbers.length
          const set = sortedSet(all.filter((b) => b !== null))
          return { _id, count: all.length, sum, avg, min: set[0] ?? null, max: set.at(-1) ?? null }
        })
        .toSorted((x, y) => y.count - x.count || compare(y._id, x._id))
      const state = Model.stateOf(stored)
      assert.deepStrictEqual(
        aggregate(state, { filter, groupBy: "a", fields, sort: [["count", -1]], skip, limit }),
        expected.slice(skip, skip + limit)
      )
      const values = sortedSet(matches.flatMap(({ a = [] }) => a))
      assert.deepStrictEqual(distinct(state, "a", filter), values)
    }),
    options
  )
})

it("[QA1] groups by two paths agree with mingo", () => {
  const key = fc.constantFrom("x", "y", 1, true)
  const document = fc.record({ a: key, b: fc.integer(), c: fc.record({ d: key }) })
  const $group = {
    _id: ["$a", "$c.d"],
    count,
    sum: { $sum: "$b" },
    avg: { $avg: "$b" },
    min: { $min: "$b" },
    max: { $max: "$b" }
  }
  fc.assert(
    fc.property(fc.array(document, { maxLength: 40, size: "max" }), (generated) => {
      const documents = structuredClone(generated)
      const groups = aggregate(stateWith(documents), { groupBy: ["a", "c.d"], fields })
      assert.sameDeepMembers<unknown>([...groups], mingo(documents, [{ $group }]))
    }),
    options
  )
})

it("[QA1] a path through an array is one array to a group, and many values to distinct", () => {
  const state = stateWith([{ a: [{ b: 2 }, 7, {}, { b: [1, null] }] }, {}])
  assert.deepStrictEqual(aggregate(state, { groupBy: "a.b", fields: { n: { $sum: "a.0.b" } } }), [
    { _id: null, n: 0 },
    { _id: [2, [1, null]], n: 2 }
  ])
  assert.deepStrictEqual(distinct(state, "a.b"), [null, 1, 2])
})

it("[QA1] rounding errors of a sum do not add up", () => {
  const state = stateWith([1e16, ...Array<number>(10).fill(0.5), -1e16].map((b) => ({ b })))
  assert.deepStrictEqual(aggregate(state, { fields: { n: fields.sum } }), [{ _id: null, n: 5 }])
})

it("[QA1] expired documents form no group", () => {
  const stored = Model.collectionOf([{ _id: "1", until: date(5) }], [], { expires: "until" })
  assert.deepStrictEqual(aggregate(Model.stateOf(stored, 4), {}), [{ _id: null }])
  assert.deepStrictEqual(aggregate(Model.stateOf(stored, 5), {}), [])
})

it("[QA1] counts each of over 10,000 documents once if an index has it twice", () => {
  const documents = Array.from({ length: 10_010 }, (_, at) => ({
    _id: `${at}`,
    a: at % 1000 === 0 ? [1, 2] : 1
  }))
  const stored = Model.collectionOf(documents, [{ name: "a", keys: ["a"], unique: false }])
  const groups = aggregate(Model.stateOf(stored), { filter: { a: { $gt: 0 } }, fields: { count } })
  assert.deepStrictEqual(groups, [{ _id: null, count: 10_010 }])
})

it.each<[Request, string]>([
  [{ groupBy: "$a" }, "groupBy: expected a path without a leading $"],
  [{ groupBy: ["a", ""] }, "groupBy[1]: "],
  [{ fields: { n: { $sum: 1 } } }, "fields.n: expected { $count: {} }"],
  [{ fields: { n: { $count: "a" } } }, "fields.n: expected"],
  [{ fields: { n: { $min: "a", $max: "a" } } }, "fields.n: expected"],
  [{ fields: { _id: count } }, "use groupBy"],
  [{ fields: { ["__proto__"]: count } }, "not a valid field name"],
  [{ fields: { count }, sort: [["a", 1]] }, "sort[0]: a group has only the fields _id, count"],
  [{ skip: -1 }, "skip: "],
  [{ fields }, "fields.sum: the sum exceeds the range of a double"]
])("names the cause of rejecting %j", (request, message) => {
  assert.throws(() => aggregate(stateWith([{ b: 1e308 }, { b: 1e308 }]), request), message)
})

it("[QA2] fails instead of cutting a result short", () => {
  const state = stateWith(["x", "y", "z"].map((a) => ({ a: a.repeat(300_000) })))
  const request = { groupBy: "_id", fields: { a: { $max: "a" } } }
  assert.throws(() => distinct(state, "a"), "exceeds 64 KiB")
  assert.throws(() => aggregate(state, request), "only 2 of 3 results fit")
  assert.lengthOf(aggregate(state, { ...request, skip: 1 }), 2)
})

it("[QA2] pauses within one document, and stops as soon as the groups exceed their memory", () => {
  const state = stateWith([{ a: Array.from({ length: 20_000 }, (_, at) => at) }])
  const grouping = Aggregation.parseDistinct("a") as Aggregation.Grouping
  const within = (bytes: number) =>
    inSteps(() => group(state, { collection }, grouping, bytes), Work.stepCost)
  assert.deepStrictEqual(within(100_000), { result: { _tag: "MemoryExceeded" }, pauses: 0 })
  assert.isAtLeast(within(5_000_000).pauses, 4)
})

it("[QA3] skip leaves out the first matches, once, with any sort and indexes", () => {
  const inputs = fc.tuple(Model.documents, Model.indexes, Model.query, fc.nat(20))
  fc.assert(
    fc.property(inputs, ([documents, indexes, query, skip]) => {
      const stored = Model.collectionOf(documents, indexes)
      const state = Model.stateOf(stored)
      const first = Model.readPage(state, query, { limit: 3, skip })
      const second =
        first.next && Model.readPage(state, query, { limit: 3, skip, resume: first.next })
      assert.deepStrictEqual(
        [...first.found, ...(second?.found ?? [])].map(({ document }) => document),
        Model.naive(Model.contents(stored), query).slice(skip, skip + 6)
      )
    }),
    options
  )
})

const stateWith = (documents: ReadonlyArray<Fields>) => {
  const withIds = documents.map((each, at) => ({ _id: `${100 + at}`, ...each }))
  return Model.stateOf(Model.collectionOf(withIds, []))
}

const sortedSet = (values: ReadonlyArray<Value>) =>
  values.toSorted(compare).filter((value, at, all) => at === 0 || !equals(all[at - 1], value))

/** Pauses wherever it can. Throws a refusal. */
const aggregate = (
  state: State,
  request: Request,
  grouping = Aggregation.parse({ collection, ...request })
) => {
  const result =
    grouping._tag === "Grouping"
      ? inSteps(() => group(state, { collection, ...request }, grouping, Infinity)).result
      : grouping
  if (result._tag === "Grouped") return result.groups
  throw new Error("issue" in result ? `${result.path}: ${result.issue}` : result._tag)
}

const distinct = (state: State, path: string, filter: Fields = {}) =>
  aggregate(state, { filter }, Aggregation.parseDistinct(path)).map(({ _id }) => _id)
