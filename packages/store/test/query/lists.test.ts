/** Tests what the reads of a list page cost, in units of `Work`, as the collection grows. */
import { assert, it } from "@effect/vitest"
import * as Aggregation from "../../src/query/Aggregation.ts"
import { count, explain } from "../../src/query/count.ts"
import { group } from "../../src/query/group.ts"
import type { Query } from "../../src/query/Query.ts"
import { open, type Reader } from "../../src/query/Reader.ts"
import * as Collections from "../../src/state/Collections.ts"
import type { State, Stored } from "../../src/state/State.ts"
import { date } from "../../src/value/Compare.ts"
import type { Fields } from "../../src/value/Value.ts"
import * as Work from "../../src/Work.ts"
import { inSteps } from "../model/steps.ts"
import { collectionOf, finish, stateOf, uid } from "./model.ts"

const collection = "things"
const indexes = [["at"], ["author", "at"], ["tags", "at"], ["slug"]].map((keys) => ({
  name: keys[0]!,
  keys,
  unique: false
}))

/** Every 7th article has the tag `hot`. The first 10 have expired. */
const articles = (length: number): State => {
  const empty = collectionOf([], indexes, { expires: "until" })
  const records = Array.from({ length }, (_, n) => {
    const tags = [n % 7 === 0 ? "hot" : "cold", `t${n % 11}`, `u${n % 13}`]
    const fields = {
      at: date(n),
      author: `a${n % 40}`,
      tags,
      slug: `s${n}`,
      ...(n < 10 && { until: date(0) })
    }
    const made = Collections.toStored(empty, { _id: `${1e6 + n}`, ...fields }, uid)
    return (made as { stored: Stored }).stored
  })
  return stateOf(
    (Work.finish(Collections.restore(empty, uid, records)) as Collections.Put).collection
  )
}
const [small, large] = [articles(1100), articles(11_000)]

const authors = Array.from({ length: 30 }, (_, n) => `a${n}`)
const sort = [["at", -1]] as const
const spellings: ReadonlyArray<ReadonlyArray<Fields | undefined>> = [
  [undefined, {}, { $and: [{}] }, { $or: [{}, { slug: 1 }] }, { author: { $nin: [] } }],
  [
    { tags: "hot" },
    { tags: { $eq: "hot" } },
    { tags: { $in: ["hot", "hot"] } },
    { tags: { $all: ["hot"] } },
    { tags: { $not: { $ne: "hot" } } },
    { $and: [{ $or: [{ tags: "hot" }] }, { tags: "hot" }] }
  ],
  [
    { author: { $in: authors } },
    { $or: authors.map((author) => ({ author })) },
    { $or: [{ author: { $in: authors.slice(1) } }, { $and: [{ author: "a0" }] }] }
  ],
  [{ tags: "hot", at: { $gt: date(5), $lt: date(1e9) } }]
]
const queryOf = (filter: Fields | undefined): Query => ({
  collection,
  sort,
  ...(filter && { filter })
})

const toEnd = (reader: Reader<{ _tag: string }> | { _tag: string }): Work.Work<unknown> => {
  const progress = "next" in reader ? reader.next(Infinity) : assert.fail(reader._tag)
  return progress._tag === "More" ? new Work.Paused(() => toEnd(reader)) : progress
}

const assertLevel = (read: (state: State) => Work.Work<unknown>, what: unknown) => {
  const [few, many] = [small, large].map((state) => 1 + inSteps(() => read(state), 2000).pauses)
  assert.isAtMost(many!, 2 * few!, JSON.stringify(what))
}

it("[QA11] [QA12] a page and its total cost the same at ten times the size, in any spelling", () => {
  for (const filters of spellings)
    for (const filter of filters) {
      const query = queryOf(filter)
      assertLevel((state) => toEnd(open(state, query, { limit: 20 })), filter)
      assertLevel((state) => toEnd(count(state, query)), filter)
      assert.deepStrictEqual(
        finish(explain(large, query)),
        finish(explain(large, queryOf(filters[0])))
      )
    }
})

it("[QA11] skip costs the same at ten times the depth", () => {
  for (const filter of [{}, { tags: "cold" }, { author: { $in: authors.slice(0, 2) } }]) {
    const skipIn = (state: State) => (state === small ? 150 : filter.author ? 500 : 9000)
    assertLevel(
      (state) => toEnd(open(state, queryOf(filter), { limit: 20, skip: skipIn(state) })),
      filter
    )
  }
})

it("[QA13] distinct values and counts by group cost the same at ten times the size", () => {
  const fields = { n: { $count: {} } }
  for (const [grouping, window] of [
    [Aggregation.parseDistinct("tags"), {}],
    [Aggregation.parseDistinct("tags"), { filter: { slug: { $ne: "s1" } } }],
    [Aggregation.parseDistinct("slug"), { limit: 20 }],
    [Aggregation.parse({ collection, fields, groupBy: "author" }), {}],
    [
      Aggregation.parse({ collection, fields, groupBy: "author" }),
      { filter: { author: { $in: authors } } }
    ],
    [Aggregation.parse({ collection, fields }), { filter: { tags: "hot" } }]
  ] as const)
    assertLevel(
      (state) =>
        group(state, { collection, ...window }, grouping as Aggregation.Grouping, Infinity),
      window
    )
})

it("takes the index with far fewer entries, and sorts no more than it must", () => {
  const indexOf = (query: Partial<Query>) => {
    const result = finish(explain(large, { collection, ...query }))
    return result._tag === "Explanation"
      ? (result.explained.index ?? result.explained._tag)
      : result._tag
  }
  assert.strictEqual(indexOf({ filter: { author: { $in: authors }, slug: "s20" }, sort }), "slug")
  assert.strictEqual(indexOf({ filter: { author: { $in: authors }, tags: "hot" }, sort }), "tags")
  const bySlug = { collection, filter: { at: { $gte: date(0) } }, sort: [["slug", 1]] } as const
  assert.strictEqual(indexOf(bySlug), "slug")
  // Finding the 10,000 matches that are too many to sort would take 300 such steps.
  assert.isBelow(inSteps(() => toEnd(open(large, bySlug, { limit: 20 })), 2000).pauses, 20)
})

it("[LI11] [QA15] a list of 10,000 values pauses between its ranges, and explain abridges it", () => {
  const $in = Array.from({ length: 10_000 }, (_, n) => `none${n}`)
  for (const filter of [{ author: { $in } }, { _id: { $in } }, { slug: { $in } }]) {
    const query = queryOf(filter)
    for (const reader of [open(small, query), count(small, query)])
      assert.isAbove(inSteps(() => toEnd(reader), Work.stepCost).pauses, 5)
    const explained = JSON.stringify(finish(explain(small, query)))
    assert.match(explained, /"and 9\d{3} more"/)
    assert.isBelow(explained.length, 8000)
  }
})
