import { assert, it } from "@effect/vitest"
import { advise } from "../../src/advice/advise.ts"
import * as CommandCodec from "../../src/command/CommandCodec.ts"
import * as Language from "../../src/command/Language.ts"
import * as Filter from "../../src/filter/Filter.ts"
import { count, explain } from "../../src/query/count.ts"
import { open } from "../../src/query/Reader.ts"
import * as Selection from "../../src/query/Selection.ts"
import * as Snapshot from "../../src/snapshot/Snapshot.ts"
import { findDamage } from "../../src/state/Audit.ts"
import * as Collections from "../../src/state/Collections.ts"
import { digest } from "../../src/state/Digest.ts"
import { checkDefinition } from "../../src/state/IndexKeys.ts"
import { empty, type State, type Stored } from "../../src/state/State.ts"
import * as Tree from "../../src/tree/Tree.ts"
import * as Work from "../../src/Work.ts"
import { collection, drawer, indexes, nearest, type Search } from "../../../harness/drawnVectors.ts"
import { Node, type Op, system } from "../model/node.ts"
import { inSteps } from "../model/steps.ts"
import * as Model from "../query/model.ts"

const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const run = (node: Node, op: Op) => node.apply(node.entry(op, system, 5)).result!
const start = (declared = indexes) => {
  const node = new Node({ ...empty, language: 5 })
  run(node, { _tag: "CreateCollection", collection, indexes: declared })
  return node
}
const thingsIn = ({ collections }: State) => Tree.get(collections, collection)!
const idsOf = (found: ReadonlyArray<{ readonly _id?: unknown }>) => found.map(({ _id }) => _id)
const explained = (state: State, query: Search) =>
  (Model.finish(explain(state, query)) as any).explained

const restored = (state: State) => {
  const decoder = Snapshot.makeDecoder()
  for (const chunk of Snapshot.encode(state, { cluster: "c", term: 0, members: [] }))
    decoder.push(chunk)
  const decoded = decoder.finish()
  if (decoded._tag !== "State") assert.fail(JSON.stringify(decoded))
  return decoded.state
}

/** Compares pages, a read of a handler, and the count with a plain scan. Returns the number of matches. */
const compare = (state: State, search: Search, limit: number, skip: number) => {
  const expected = nearest(Model.contents(thingsIn(state)), search)
  assert.deepStrictEqual(idsOf(Model.readAll(state, search, 7 * limit, 5 + limit)), expected)
  const selection = Selection.parseRead({ ...search, limit }) as Selection.Selection
  const { result } = inSteps(() =>
    Selection.selectPast(selection, thingsIn(state), state.time, skip)
  )
  const found = (result as Array<Stored>).map(({ document }) => document)
  assert.deepStrictEqual(idsOf(found), expected.slice(skip, skip + limit))
  assert.include(Model.finish(count(state, search)), { count: expected.length })
  return expected.length
}

it(
  "[VE3] [VE4] searches equal a plain scan through writes, builds and snapshots",
  { tags: "long" },
  () => {
    let [matches, served] = [0, 0]
    for (let seed = 1; seed <= Model.runs(2); seed += 1) {
      const draw = drawer(seed, 400)
      let node = start(indexes.slice(0, 1))
      const plain = start([])
      const earlier: Array<State> = []
      for (let round = 0; round < 40; round += 1) {
        // A batch searches leaves that it changes in place.
        for (const write of times(25, draw.write))
          for (const each of [node, plain]) run(each, write)
        const operations = [draw.write(), { _tag: "DeleteDocuments", ...draw.search(), limit: 1 }]
        for (const each of [node, plain]) run(each, { _tag: "Batch", operations })
        const index = draw.pick(indexes)
        if (round % 9 === 4) run(node, { _tag: "DeleteIndex", collection, index: index.name })
        if (node.state.builds.length > 0)
          run(node, { _tag: "ContinueBuild", collection, limit: 150 })
        else run(node, { _tag: "CreateIndex", collection, index, background: true })
        if (round % 7 === 6) {
          const before = digest(node.state)
          node = new Node(restored(node.state))
          assert.strictEqual(digest(node.state), before)
        }
        earlier.push(node.state)
        for (const search of times(3, draw.search)) {
          matches += compare(node.state, search, 1 + draw.below(9), draw.pick([0, 0, 3]))
          if (explained(node.state, search).bounds[0]?.includes("$vector")) served += 1
        }
        compare(draw.pick(earlier), draw.search(), 3, 0)
      }
      assert.deepStrictEqual(
        Model.contents(thingsIn(node.state)),
        Model.contents(thingsIn(plain.state))
      )
      assert.isUndefined(Work.finish(findDamage(() => node.state)))
    }
    assert.isAbove(matches, 2000)
    assert.isAbove(served, 80)
  }
)

/** The angle of document `n` grows with a permutation of `n`. */
const onCircle = (size: number, declared = indexes) => {
  const documents = times(size, (n) => {
    const angle = (((n * 7919) % size) / size) * Math.PI
    const v = Uint8Array.of(
      Math.round(127 * Math.cos(angle)),
      Math.round(127 * Math.sin(angle)),
      n % 7
    )
    return { _id: `d${n}`, org: 0, n: n % 1000, tags: [0], deep: { v } }
  })
  return Model.stateOf(
    Model.collectionOf(
      documents,
      declared.map((each) => ({ ...each, unique: false }))
    )
  )
}
const $near = { field: "deep.v", vector: Uint8Array.of(127, 0, 0) }

it("[VE4] a search tests few documents, pauses, and takes a far narrower index", () => {
  const state = onCircle(12_000, [indexes[0]!, indexes[3]!])
  const reader = open(state, { collection, filter: { org: 0, $near } }, { limit: 10 })
  // It would ask for more after this many documents.
  assert.strictEqual(reader._tag === "Reader" && reader.next(400)._tag, "Page")
  const selection = Selection.parseRead({ filter: { org: 0, $near, n: -1 }, limit: 1 })
  assert.strictEqual(explained(state, { collection, filter: { org: 0, n: 1, $near } }).index, "n")
  const none = Selection.parseRead({
    filter: { org: 0, $near: { ...$near, vector: Uint8Array.of(0, 0, 1), minScore: 0.9 } }
  })
  const select = (each: unknown) => () =>
    Selection.select(each as never, thingsIn(state), state.time)
  assert.deepStrictEqual(Work.finish(select(selection)()), [])
  assert.isTrue(Work.isPaused(Work.step(select(none), 10_000)))
  // Without an index, it sorts more than `sortMax` matches.
  const page = Model.readPage(state, { collection, filter: { $near } }, { limit: 3 })
  assert.lengthOf(page.found, 3)
})

it("[VE4] a search sees a leaf that a draft has changed in place", () => {
  const edit = Tree.makeEdit()
  let things = Model.collectionOf([], [{ ...indexes[1]!, unique: false }])
  const selection = Selection.parseRead({ filter: { $near: { ...$near, minScore: 0.9 } } })
  const counts = [Uint8Array.of(0, 1, 0), Uint8Array.of(1, 0, 0)].map((v) => {
    const { stored } = Collections.toStored(things, { _id: "a", deep: { v } }, Model.uid) as any
    const before = Tree.get(things.documents, "a")
    const delta = Collections.deltaOf(things, before, stored) as Collections.Delta
    things = (Collections.put(things, before, stored, delta, edit) as Collections.Put).collection
    return (Selection.select(selection as never, things, empty.time) as Array<Stored>).length
  })
  assert.deepStrictEqual(counts, [0, 1])
})

it("[VE4] the advice for a slow search is an index that ends in the vector", () => {
  const { filter, sort } = Selection.parseRead({ filter: { org: 0, $near } }) as Selection.Selection
  const scan = {
    action: "find",
    collection,
    filter,
    sort,
    examined: 5000,
    matched: 5000,
    returned: 1
  } as const
  assert.deepStrictEqual(advise(scan, thingsIn(onCircle(9, []))).index?.keys, indexes[0]!.keys)
  assert.isUndefined(advise(scan, thingsIn(onCircle(9))).index)
})

it.each([
  [{ $near: [1, 2] }, "$near", /field, vector/],
  [{ $near: { ...$near, limit: 3 } }, "$near", /field, vector/],
  [{ $near: { ...$near, field: "a..b" } }, "$near.field", /empty/],
  [{ $near: { ...$near, minScore: 80 } }, "$near.minScore", /-1 to 1/],
  [{ $near: { ...$near, vector: new Uint8Array(3) } }, "$near.vector", /only zeros/],
  [{ $near: { ...$near, vector: "fwAA" } }, "$near.vector", /list of numbers/],
  [{ $near: { ...$near, vector: [0, 0] } }, "$near.vector", /only zeros/],
  [{ v: { $near } }, "v.$near", /beside the fields/]
])("[VE3] a mistake in the operand is named, case %#", (filter, path, issue) => {
  const refused = Filter.parse(filter) as Filter.FilterRefused
  assert.strictEqual(refused.path, path)
  assert.match(refused.issue, issue)
})

it("[VE3] a filter may have numbers, and only one $near gives the score", () => {
  const state = onCircle(20)
  const first = (filter: any) => Model.readPage(state, { collection, filter }, { limit: 5 }).found
  assert.deepStrictEqual(first({ $near: { ...$near, vector: [0.5, 0, 0] } }), first({ $near }))
  assert.include(open(state, { collection, filter: { $near, $and: [{ $near }] } }), {
    _tag: "InvalidQuery"
  })
})

it.each([
  [["v.$vector", "org"], false],
  [["v.$vector", "w.$vector"], false],
  [["t.$words", "v.$vector"], false],
  [["t.$suffixes", "v.$vector"], false],
  [["v.$vector"], true]
])("[VE4] the index %j is refused", (keys, unique) => {
  assert.match(
    (checkDefinition({ name: "i", keys, unique }) as { issue: string }).issue,
    /\$vector/
  )
})

it.each<Op>([
  { _tag: "DeleteDocuments", collection, filter: { $near } },
  { _tag: "CreateIndex", collection, index: indexes[0] }
])("[VE7] a command needs language 5, and does not decode as language 4, case %#", (op) => {
  const node = start([])
  const decoded = (language: number) =>
    CommandCodec.decode(CommandCodec.encode(node.entry(op, system, language).command!))._tag
  assert.strictEqual(Language.of(op as never), 5)
  assert.deepStrictEqual([decoded(4), decoded(5)], ["Unsupported", "Known"])
  assert.strictEqual(run(node, op)._tag, "Written")
})
