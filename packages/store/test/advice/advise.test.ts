/** Tests the advice for slow queries against the planner: the index is created, and the query runs again. */
import { assert, describe, it } from "@effect/vitest"
import * as fc from "fast-check"
import { advise, formatIndex } from "../../src/advice/advise.ts"
import * as Shape from "../../src/advice/Shape.ts"
import * as Tally from "../../src/advice/Tally.ts"
import * as Filter from "../../src/filter/Filter.ts"
import * as Aggregation from "../../src/query/Aggregation.ts"
import { count } from "../../src/query/count.ts"
import { group } from "../../src/query/group.ts"
import * as Sort from "../../src/query/Sort.ts"
import { checkDefinition } from "../../src/state/IndexKeys.ts"
import * as Indexes from "../../src/state/Indexes.ts"
import type { Collection, Index } from "../../src/state/State.ts"
import type { Fields } from "../../src/value/Value.ts"
import * as Work from "../../src/Work.ts"
import * as Model from "../query/model.ts"

interface Asked {
  readonly action?: Shape.Scan["action"]
  readonly filter?: Fields
  readonly sort?: ReadonlyArray<readonly [string, 1 | -1]>
  readonly by?: string
}

const things = Model.collectionOf(
  Array.from({ length: 2400 }, (_, n) => ({
    _id: `t${1000 + n}`,
    author: n % 97,
    kind: n % 7,
    open: n % 2 === 0,
    rank: (n * 911) % 2400,
    at: (n * 577) % 2400,
    name: `N${(n * 31) % 2400}`,
    tags: [n % 23, 23 + (n % 5)],
    readers: [n % 89, 100],
    body: n === 0 ? "long ".repeat(300) : "short"
  })),
  []
)

describe("advise", () => {
  it.each<[Asked, string]>([
    [{ filter: { author: 1 } }, "author"],
    [{ sort: [["at", -1]] }, "at"],
    [{ filter: { author: { $in: [1, 2] }, open: true }, sort: [["at", -1]] }, "open author at"],
    [{ filter: { kind: 1, at: { $gt: 5 } }, sort: [["at", 1]] }, "kind at"],
    [
      {
        filter: { kind: 1 },
        sort: [
          ["kind", 1],
          ["at", 1]
        ]
      },
      "kind at"
    ],
    // A range with few matches is worth more than the order, and one with many is worth less.
    [{ filter: { rank: { $lt: 30 } }, sort: [["at", 1]] }, "rank"],
    [{ filter: { rank: { $gt: 30 } }, sort: [["at", 1]] }, "at"],
    [{ filter: { name: { $startsWith: "n239" } } }, "name.$folded"],
    [{ filter: { name: { $contains: "239" }, open: false } }, "open name.$suffixes"],
    [
      { filter: { kind: 1, $search: { text: "n239", fields: ["name", "body"] } } },
      "kind name.$words body.$words"
    ],
    [{ filter: { tags: 3, readers: 3 } }, "readers"],
    [{ action: "count", filter: { open: true, at: { $gt: 5 } } }, "open at"],
    [{ action: "distinct", by: "tags" }, "tags"],
    [{ action: "distinct", by: "kind", filter: { rank: { $lt: 1500 } } }, "kind"],
    [{ filter: { $or: [{ rank: 1 }, { rank: 2 }] } }, "rank"],
    [{ action: "countBy", by: "kind", filter: { open: true } }, "open kind"],
    [{ action: "aggregate", by: "kind", filter: { author: 1 } }, "author"]
  ])("[DB46] for %j is the index on %s", (asked, keys) => {
    assert.strictEqual(advise(run(things, asked), things).index?.keys.join(" "), keys)
  })

  it.each<[Asked, string, Array<Array<string>>?]>([
    [{ filter: { $or: [{ rank: 1 }, { at: 2 }] } }, "No index serves $or"],
    [{ filter: { gone: { $exists: true } } }, "No index serves { gone: { $exists: ? } }"],
    [
      {
        sort: [
          ["kind", 1],
          ["at", -1]
        ]
      },
      "a sort in two directions"
    ],
    [{ sort: [["tags", 1]] }, "a sort by an array"],
    [{ filter: { body: { $contains: "needle" } } }, "No index can hold body"],
    [{ action: "aggregate", by: "kind" }, "No index holds sums"],
    [{ action: "countBy", by: "kind", filter: { at: { $gt: 5 } } }, "the range or the groups"],
    [{ filter: { rank: { $gt: 30 } }, sort: [["at", 1]] }, "Sort by rank", [["at"], ["rank"]]],
    [{ filter: { rank: { $gt: 30 }, at: { $lt: 9 } } }, "only one range", [["rank"]]]
  ])("[DB46] for %j is no index, but the reason: %s", (asked, reason, indexes = []) => {
    const collection = indexes.reduce(withIndex, things)
    const advice = advise(run(collection, asked), collection)
    assert.isUndefined(advice.index)
    assert.include(advice.reason, reason)
  })

  it(
    "[DB46] gives an index that can be created, and that serves the query",
    { tags: "long" },
    () => {
      let served = 0
      fc.assert(
        fc.property(queries, (asked) => {
          const before = run(things, asked)
          if (!Tally.isSlow(before.examined, before.returned)) return
          const { index, reason } = advise(before, things)
          if (index === undefined) return assert.isDefined(reason)
          assert.isUndefined(checkDefinition({ ...index, unique: false }))
          const indexed = withIndex(things, index.keys)
          const after = run(indexed, asked)
          assert.strictEqual(after.returned, before.returned)
          assert.isBelow(after.examined, before.examined, formatIndex(index))
          assert.notDeepEqual(advise(after, indexed).index?.keys, index.keys)
          if (reason !== undefined) return
          assert.isFalse(Tally.isSlow(after.examined, after.returned), formatIndex(index))
          served += 1
        }),
        { numRuns: Model.runs(100) }
      )
      assert.isAbove(served, 20)
    }
  )

  it("gives a name that is valid and free, and text that is valid JavaScript", () => {
    const path = `é"\u001b\u009b\n${"x".repeat(80)}`
    const asked = { filter: { [path]: 1 } }
    const { name } = advise(run(things, asked), things).index!
    const taken = { ...things, indexes: [Indexes.make({ name, keys: ["other"], unique: false })] }
    const index = advise(run(taken, asked), taken).index!
    assert.notStrictEqual(index.name, name)
    assert.isUndefined(checkDefinition({ ...index, unique: false }))
    assert.notMatch(formatIndex(index), /\p{Cc}/u)
    assert.deepStrictEqual(new Function(`return ${formatIndex(index)}`)(), index)
  })
})

const shapeOf = (filter: Fields) => Shape.of(run(things, { filter, sort: [["a.b", -1]] }))

const filterOf = (value: string) => ({
  n: { $gt: value },
  a: { $ne: { [value]: 1 } },
  b: { $elemMatch: { x: { $in: [...value] } } },
  $or: [...value].map((c) => ({ c }))
})

describe("Shape", () => {
  it("[DB45] has the paths, operators and sort of a query, but none of its values", () => {
    const shape = `find { $or: [{ c: ? }], a: { $ne: ? }, b: { $elemMatch: { x: { $in: ? } } }, n: { $gt: ? } } sort { "a.b": -1 }`
    assert.strictEqual(shapeOf(filterOf("secret")), shape)
    assert.strictEqual(shapeOf({ $and: [filterOf("no"), filterOf("other")] }), shape)
  })
})

describe("Tally", () => {
  it("charges reads that take turns only for their own documents", () => {
    const tallies: Array<Tally.Tally> = []
    const { fields: _, ...grouping } = Aggregation.parseDistinct("kind") as Aggregation.Grouping
    const start = (filter: Fields) => () =>
      Tally.measure(
        () =>
          group(
            Model.stateOf(things),
            { collection: "things", filter },
            { ...grouping, fields: [] },
            Infinity
          ),
        (_result, tally) => tallies.push(tally)
      )
    let turns = [start({ open: true }), start({ author: 97 })]
    while (turns.length > 0)
      turns = turns
        .map((turn) => Work.step(turn, 1000))
        .flatMap((work) => (Work.isPaused(work) ? work.resume : []))
    assert.sameDeepMembers(tallies, [
      { examined: 2400, matched: 1200 },
      { examined: 2400, matched: 0 }
    ])
  })
})

const conditions = fc.oneof(
  fc.nat(96).map((author) => ({ author })),
  fc.nat(6).map((kind) => ({ kind })),
  fc.boolean().map((isOpen) => ({ open: isOpen })),
  fc.nat(27).map((tags) => ({ tags })),
  fc.nat(88).map((readers) => ({ readers })),
  fc.array(fc.nat(96), { minLength: 2, maxLength: 30 }).map(($in) => ({ author: { $in } })),
  fc.nat(2400).map(($lt) => ({ rank: { $lt } })),
  fc.nat(2400).map(($gte) => ({ at: { $gte, $lt: $gte + 200 } })),
  fc
    .tuple(fc.constantFrom("$prefix", "$startsWith", "$contains"), fc.integer({ min: 3, max: 99 }))
    .map(([operator, n]) => ({ name: { [operator]: `N${n}` } })),
  fc.nat(6).map(($ne) => ({ kind: { $ne } }))
)

const queries = fc.record({
  action: fc.constantFrom("find", "find", "find", "count", "distinct", "countBy", "aggregate"),
  filter: fc.array(conditions, { maxLength: 3 }).map((all): Fields => Object.assign({}, ...all)),
  sort: fc.uniqueArray(
    fc.tuple(fc.constantFrom("at", "rank", "kind", "_id"), fc.constantFrom(1, -1, -1)),
    {
      maxLength: 2,
      selector: ([path]) => path
    }
  ),
  by: fc.constantFrom("kind", "author")
})

/** Runs a query, with pages of ten. */
function run(collection: Collection, asked: Asked): Shape.Scan {
  const { action = "find", by, filter = {}, sort = [] } = asked
  const state = Model.stateOf(collection)
  const query = { collection: "things", filter }
  const isGrouped = action !== "find" && action !== "count"
  const before = { ...Tally.running }
  let returned = 1
  if (action === "find")
    returned = Model.readPage(state, { ...query, sort }, { limit: 10 }).found.length
  else if (action === "count") Model.finish(count(state, query))
  else {
    const fields = { n: action === "countBy" ? { $count: {} } : { $sum: "rank" } }
    const grouping =
      action === "distinct"
        ? Aggregation.parseDistinct(by!)
        : Aggregation.parse({ ...query, groupBy: by!, fields })
    const result = Work.finish(group(state, query, grouping as Aggregation.Grouping, Infinity))
    returned = result._tag === "Grouped" ? result.groups.length : NaN
  }
  return {
    action,
    collection: "things",
    filter: (Filter.parse(filter) as Filter.Filter).node,
    sort: Sort.parse(action === "find" ? sort : []) as Sort.Sort,
    groupBy: isGrouped ? [by!] : undefined,
    returned,
    examined: Tally.running.examined - before.examined,
    matched: Tally.running.matched - before.matched
  }
}

function withIndex(collection: Collection, keys: ReadonlyArray<string>): Collection {
  const spec = { name: `i${collection.indexes.length}`, keys, unique: false }
  const built = Work.finish(Indexes.build(spec, "things", collection.documents, Indexes.unbounded))
  assert.notProperty(built, "_tag")
  return { ...collection, indexes: [...collection.indexes, built as Index] }
}
