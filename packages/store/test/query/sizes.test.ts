/** Tests that the plans which count, seek, merge and skip give what a plain scan gives. `SEED` varies the cases. */
import { assert, it } from "@effect/vitest"
import * as Filter from "../../src/filter/Filter.ts"
import { isCountable } from "../../src/query/AccessPath.ts"
import * as Aggregation from "../../src/query/Aggregation.ts"
import { count, explain } from "../../src/query/count.ts"
import { find, findPast } from "../../src/query/find.ts"
import { group } from "../../src/query/group.ts"
import { locate, type Located } from "../../src/query/locate.ts"
import { plan } from "../../src/query/plan.ts"
import type { Query } from "../../src/query/Query.ts"
import { seek } from "../../src/query/sizes.ts"
import * as Collections from "../../src/state/Collections.ts"
import type { Collection, State, Stored } from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import { date } from "../../src/value/Compare.ts"
import { LogIndex } from "../../src/value/LogIndex.ts"
import type { Document, Fields, Value } from "../../src/value/Value.ts"
import * as Work from "../../src/Work.ts"
import { inSteps } from "../model/steps.ts"
import * as Documents from "../state/documents.ts"
import { assertSound } from "../tree/sound.ts"
import { collectionOf, contents, finish, naive, readPage, runs, stateOf } from "./model.ts"

const firstSeed = Number(process.env["SEED"] ?? 1)
const nowMs = 100
const collection = "things"

it(
  "[ST11] [QA11] [QA12] a page, its cursor, skip and count are those of a scan",
  { tags: "long" },
  () => {
    const seen = new Set<string>()
    forEachCase((state, query, live, random) => {
      const expected = idsOf(naive(live, query))
      const budget = random.pick([3, 1000])
      assert.deepInclude(finish(count(state, query), budget), { count: expected.length })
      assert.nestedInclude(finish(explain(state, query)), { "explained.matched": expected.length })

      const [skip, limit] = [
        random.pick([0, random.below(expected.length + 20)]),
        1 + random.below(9)
      ]
      const first = readPage(state, query, { limit, skip, budget })
      const second = first.next && readPage(state, query, { limit, resume: first.next, budget })
      const paged = [...first.found, ...(second?.found ?? [])].map(({ document }) => document)
      assert.deepStrictEqual(idsOf(paged), expected.slice(skip, skip + 2 * limit))

      const { prepared, search } = locate(state, query) as Located
      const { node } = Filter.parse(query.filter) as Filter.Filter
      const found = inSteps(() =>
        find(search.collection, node, state.time, limit, prepared.sort, first.next?.position)
      ).result as ReadonlyArray<Stored>
      const from = first.next === undefined ? 0 : skip + limit
      assert.deepStrictEqual(
        idsOf(found.map(({ document }) => document)),
        expected.slice(from, from + limit)
      )

      const past = inSteps(() =>
        findPast(search.collection, node, state.time, limit, prepared.sort, skip)
      ).result as ReadonlyArray<Stored>
      assert.deepStrictEqual(
        idsOf(past.map(({ document }) => document)),
        expected.slice(skip, skip + limit)
      )

      const { access } = plan(search.collection, search.clauses, prepared.sort)
      if (!access.ordered || expected.length === 0) return
      const kind = `${access.merged ? "merged" : "sequential"} ${access.reverse ? "down" : "up"}`
      seen.add(
        `${kind} ${access.repeats === "never" ? "once" : "twice"} ${access.index?.multi === true}`
      )
      if (!isCountable(access)) return
      // A reader seeks only if `skip` is large.
      const start = inSteps(() => Work.fn(seek)(search, access, prepared.sort, skip)).result
      const rest = Work.finish(
        find(search.collection, node, state.time, Infinity, prepared.sort, start.after)
      ) as ReadonlyArray<Stored>
      assert.deepStrictEqual(
        idsOf(rest.slice(start.skip).map(({ document }) => document)),
        expected.slice(skip)
      )
    })
    for (const direction of ["up", "down"])
      assert.includeMembers(
        [...seen],
        [
          `sequential ${direction} once true`,
          `merged ${direction} once false`,
          `merged ${direction} twice true`
        ]
      )
  }
)

it("[QA1] [QA13] distinct values and counts by group are those of a scan", { tags: "long" }, () => {
  forEachCase((state, { filter }, live, random, paths) => {
    const bare = stateOf(collectionOf(live, []))
    const fields = { n: { $count: {} } }
    const path = random.pick(paths)
    const sort = random.pick([[], [], [["n", -1]], [["_id", -1]]] as const)
    const window = { collection, filter, skip: random.below(2), limit: random.pick([2, undefined]) }
    for (const grouping of [
      Aggregation.parseDistinct(path),
      Aggregation.parse({ collection, fields, sort, groupBy: path }),
      Aggregation.parse({ collection, fields, groupBy: paths.slice(0, 2).toReversed() }),
      Aggregation.parse({ collection, fields })
    ] as ReadonlyArray<Aggregation.Grouping>) {
      // A field that is no count makes it a scan.
      const scanning = {
        ...grouping,
        fields: grouping.fields.map((each) => ({ ...each, isCount: false }))
      }
      const { result } = inSteps(() => group(state, window, grouping, Infinity), 500)
      assert.deepStrictEqual(result, Work.finish(group(bare, window, scanning, Infinity)))
    }
  })
})

it("[ST12] the sizes and shapes of an index are those of a rebuilt one", () => {
  for (let seed = firstSeed; seed < firstSeed + runs(10); seed += 1) {
    const draft = makeDraft(makeRandom(seed))
    const records = Array.from(Tree.entries(draft.documents), ([, stored]) => stored)
    const rebuilt = Work.finish(
      Collections.restore(draft, LogIndex.make(9), records)
    ) as Collections.Put
    for (const [at, { entries, shapes }] of draft.indexes.entries()) {
      assertSound(entries)
      assert.deepStrictEqual(shapes, rebuilt.collection.indexes[at]!.shapes)
    }
  }
})

it("[ST11] a path that reaches no value has the key of null, but does not count as null", () => {
  const documents = [
    { _id: "none", d: [1] },
    { _id: "missing", d: [{}] }
  ]
  const state = stateOf(collectionOf(documents, [{ name: "e", keys: ["d.e"], unique: false }]))
  assert.deepInclude(finish(count(state, { collection, filter: { "d.e": null } })), { count: 1 })
})

type Random = ReturnType<typeof makeRandom>

const makeRandom = (seed: number) => {
  let state = Math.imul(seed, 0x9e3779b1)
  const below = (bound: number) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    return Math.floor((state / 2 ** 32) * bound)
  }
  return { below, pick: <A>(items: ReadonlyArray<A>): A => items[below(items.length)]! }
}

const scalars: ReadonlyArray<Value> = [0, 1, 1, 2, 2, 3, "a", "ab", true, date(1), { x: 1 }]
const indexedPaths = [["a", "b"], ["a", "b", "c"], ["b"], ["c", "a"], ["d.e", "b"], ["a"]]

/** A collection after adds, updates and removals, all in one edit, as a draft has it. */
const makeDraft = ({ below, pick }: Random): Collection => {
  const values = pick([
    scalars,
    [...scalars, null],
    [...scalars, undefined],
    [...scalars, null, undefined]
  ])
  const items = pick([scalars, scalars, [...scalars, null], [...scalars, [1], []]])
  const list = () => Array.from({ length: below(4) }, () => pick(items))
  const arraysAt = pick(["", "a", "a", "a", "b", "d", "ab"])
  const expiredShare = pick([0, 0, 5, 60])
  const valueAt = (name: string) =>
    arraysAt.includes(name) && below(3) > 0 ? list() : pick(values)
  const indexes = indexedPaths
    .filter(() => below(4) > 0)
    .map((keys, at) => ({ name: `i${at}`, keys, unique: false }))
  let draft = collectionOf([], indexes, { expires: "until" })
  const edit = Tree.makeEdit()
  for (let step = 0; step < 330; step += 1) {
    const _id = `${below(250)}`
    const before = Tree.get(draft.documents, _id)
    const d = valueAt("d")
    const document = {
      _id,
      a: valueAt("a"),
      b: valueAt("b"),
      c: below(40),
      d: Array.isArray(d) ? d.map((e) => (e === 0 ? e : { e })) : { e: d },
      until: date(below(100) < expiredShare ? nowMs - below(2) : nowMs + 1)
    }
    if (before !== undefined && below(2) === 0) {
      draft = Work.finish(Collections.remove(draft, before, edit))
      continue
    }
    const put = Documents.put(draft, document as Document, 8, edit)
    if (put._tag === "Put") draft = put.collection
  }
  return draft
}

/** Conditions on the first paths of an index in any spelling, and a sort by the others. */
const makeQuery = ({ below, pick }: Random, paths: ReadonlyArray<string>): Query => {
  const value = () => pick([...scalars, 1, 2, null, [1], []])
  const list = () => Array.from({ length: 2 + below(4) }, value)
  const fixed = below(paths.length + 1)
  const conditions = paths
    .slice(0, fixed)
    .map((path) =>
      pick<Fields>([
        { [path]: value() },
        { [path]: { $all: [value()] } },
        { [path]: { $not: { $ne: value() } } },
        { [path]: { $in: list() } },
        { [path]: { $in: list() } },
        { [path]: { $in: list(), $eq: 1 } },
        { $or: list().map((each) => ({ [path]: each })) },
        { $or: list().map((each) => ({ [path]: each, c: { $gt: below(20) } })) }
      ])
    )
  const next = paths[fixed] ?? "_id"
  const more = pick<Fields>([
    {},
    {},
    {},
    {},
    { [next]: { $gte: 1, $lt: 3 } },
    { [next]: { $gt: "1" } },
    { c: { $ne: 3 } },
    { a: { $nin: [] } }
  ])
  const sign = pick([1, -1] as const)
  const sorted = pick([paths.slice(fixed), paths.slice(fixed), paths])
  const sort = [...sorted, "_id"].map((path) => [path, sign] as const)
  return { collection, filter: { $and: [...conditions, more] }, sort }
}

const forEachCase = (
  check: (
    state: State,
    query: Query,
    live: ReadonlyArray<Document>,
    random: Random,
    paths: ReadonlyArray<string>
  ) => void
) => {
  for (let seed = firstSeed; seed < firstSeed + runs(12); seed += 1) {
    const random = makeRandom(seed)
    const draft = makeDraft(random)
    const live = contents(draft).filter(({ until }) => (until as Date).getTime() > nowMs)
    for (let round = 0; round < 15; round += 1) {
      const paths = random.pick(indexedPaths)
      const query = makeQuery(random, paths)
      try {
        check(stateOf(draft, nowMs), query, live, random, paths)
      } catch (cause) {
        throw new Error(`SEED=${seed}: ${JSON.stringify(query)}`, { cause })
      }
    }
  }
}

const idsOf = (documents: ReadonlyArray<Fields>) => documents.map(({ _id }) => _id)
