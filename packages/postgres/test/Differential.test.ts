/** The engine beside the embedded store. `pnpm check postgres` runs the random rounds for longer. */
import { assert } from "@effect/vitest"
import { dueMs } from "@distri/store/apply/expiry"
import { preview } from "@distri/store/apply/preview"
import type { Operation } from "@distri/store/command/Command"
import { unacknowledgedMax } from "@distri/store/command/Limits"
import * as Selection from "@distri/store/query/Selection"
import * as Base from "@distri/store/state/Base"
import * as KeyRange from "@distri/store/state/KeyRange"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import * as Effect from "effect/Effect"
import type * as Engine from "../src/engine.ts"
import { bySystem } from "./differential/Commands.ts"
import { roundOfFunctions } from "./differential/functions.ts"
import { explanationOf, pageOf, type Reading } from "./differential/reads.ts"
import { openSchema, round } from "./differential/round.ts"
import { Tally, Twins } from "./differential/Twins.ts"
import { drawer, index as wordIndex } from "../../harness/drawnTexts.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"

const test = withSharedServer()

/** One node, whose writes and reads are compared with the embedded store's. */
const start = Effect.fnUntraced(function* (url: string, options: Engine.Options = {}) {
  const twins = new Twins()
  yield* twins.addNode(yield* openSchema(url), options)
  const node = twins.nodes[0]!
  return {
    twins,
    node,
    write: (...operations: ReadonlyArray<Operation>) => twins.write(node, operations.map(bySystem)),
    /** The result on the engine alone. */
    run: ({ begin }: Reading) => node.engine.runner.run(() => begin(node.states.at(-1)!)),
    read: (reading: Reading, state = node.states.at(-1)!) =>
      Effect.map(twins.read(node, state, reading), () => twins.check())
  }
})

const collection = "things"
const create = (more: object = {}): Operation => ({ _tag: "CreateCollection", collection, ...more })
const add = (_id: string | number, fields: Fields = {}): Operation => ({
  _tag: "AddDocument",
  collection,
  document: { _id: String(_id), ...fields }
})

const remove = (filter: Fields): Operation => ({ _tag: "DeleteDocuments", collection, filter })
const range = (length: number) => Array.from({ length }, (_, at) => at)
const indexesOn = (...paths: ReadonlyArray<string>) => paths.map((name) => ({ name, keys: [name] }))

long(test)(
  "[PG1] [PG81] random commands and reads end as in the embedded store",
  function* ({ url }) {
    const tally = new Tally()
    for (const seed of [2, 3]) yield* round(url, seed, 400, tally)
    assert.includeMembers(
      [...tally.keys()],
      ["result: Written", "reads of an old version", "groups that overlapped"]
    )
  }
)

long(test)(
  "[PG1] mutations and live queries on two nodes end as on the embedded store",
  function* ({ url }) {
    yield* roundOfFunctions(url, 0, 3, new Tally())
  }
)

long(test)(
  "[PG1] the planner chooses as in the embedded store, although it counts few entries at first",
  function* ({ url }) {
    const { read, write } = yield* start(url)

    yield* write(
      create({ indexes: indexesOn("a", "b", "c") }),
      ...range(320).map((n) => add(n, { a: 1, b: +(n < 150), c: +(n < 90) }))
    )
    yield* read(explanationOf({ collection, filter: { a: 1, b: 1, c: 1 } }))
  }
)

long(test)(
  "[PG1] a document in several ranges of a merge is scanned in each, and returned once",
  function* ({ url }) {
    const { read, write } = yield* start(url, { limits: { cacheBytes: 0 } })
    yield* write(
      create({ indexes: indexesOn("tags") }),
      ...range(9).map((n) => add(n, { tags: range(7) }))
    )
    const query = { collection, filter: { tags: { $in: range(7) } } }
    yield* read(explanationOf(query))
    yield* read(pageOf(query, { limit: 4 }))
  }
)

long(test)(
  "[PG1] a session is refused while it has too many unacknowledged results",
  function* ({ url }) {
    const { node, twins, write } = yield* start(url)
    yield* write({ _tag: "OpenSession", session: "s", owner: "ann" })
    const send = (...numbers: ReadonlyArray<readonly [seq: number, ack: number]>) =>
      twins.write(
        node,
        numbers.map(([seq, ack]) => ({
          command: {
            language: 1,
            sender: { _tag: "Session", session: "s", seq, ack },
            operation: create()
          }
        }))
      )
    yield* send(...range(unacknowledgedMax).map((n) => [n + 1, 0] as const))
    // Alone, so that its commit loads none of the results.
    const [alone] = yield* send([2000, 0])
    const results = yield* send([1, 0], [2000, 1], [1, 0], [2001, 1])
    assert.deepEqual(
      [alone!, ...results].map(({ _tag }) => _tag),
      ["TooManyUnacknowledged", "Written", "CollectionExists", "Stale", "TooManyUnacknowledged"]
    )
  }
)

long(test)(
  "[PG2] an old version finds its next expiry behind documents that were added later",
  function* ({ url }) {
    const { node, read, write } = yield* start(url)
    yield* write(create({ expires: "until" }), add("old", { until: new Date(9) }))
    const old = node.states.at(-1)!
    yield* write(...[1, 2, 3, 4, 5, 6].map((ms) => add(ms, { until: new Date(ms) })))
    yield* read({ kind: "next expiry", asked: collection, begin: dueMs }, old)
  }
)

test("[PG3] a write that examines too many documents is refused, and the rest of its group is not", function* ({
  url
}) {
  const { twins, write } = yield* start(url, { limits: { scanMax: 20 } })
  twins.isTight = true
  yield* write(create({ indexes: indexesOn("a") }), ...range(30).map((n) => add(n, { a: n, b: n })))

  const [first, refused, last] = yield* write(add("new"), remove({ b: 1 }), remove({ a: 2 }))
  assert.deepInclude(refused, { _tag: "LimitReached", max: 20 })
  assert.deepEqual([first!._tag, last!._tag], ["Written", "Written"])
})

test("[PG4] a read holds only the documents that it may return, and is refused if they are too large", function* ({
  url
}) {
  const { read, run, write } = yield* start(url, { limits: { workBytes: 200_000 } })
  yield* write(create(), ...range(40).map((n) => add(n, { n, pad: "p".repeat(10_000) })))
  const query = { collection, filter: {}, sort: [["n", -1]] } as const
  const find = (asked: Selection.Input): Reading => ({
    kind: "find",
    asked,
    begin: ({ collections, time }: State) =>
      Selection.select(
        Selection.parse(asked) as Selection.Selection,
        Tree.get(collections, collection)!,
        time
      )
  })
  yield* read(find({ ...query, limit: 5 }))
  yield* read(pageOf(query, { limit: 5 }))
  assert.deepInclude(yield* run(find(query)), { _tag: "LimitReached", max: 200_000 })
  assert.deepInclude(yield* run(find({ filter: {} })), { _tag: "LimitReached", max: 200_000 })
  assert.deepInclude(yield* run(pageOf(query, { skip: 30 })), {
    _tag: "InvalidQuery",
    path: "sort"
  })
})

test("[PG4] a commit ends early if its commands make many index entries, or return much", function* ({
  url
}) {
  const { node, write } = yield* start(url, { limits: { workBytes: 200_000 } })
  yield* write(
    create({ indexes: indexesOn("tags") }),
    add("large", { n: 1, pad: "p".repeat(40_000) })
  )
  const lengthOfCommit = (operations: ReadonlyArray<Operation>) =>
    Effect.map(node.engine.commit(operations.map(bySystem)), ({ length }) => length)
  const unchanged = {
    _tag: "UpdateDocument",
    collection,
    id: "large",
    set: { n: 1 },
    returning: "after"
  } as const
  assert.isBelow(yield* lengthOfCommit(range(9).map(() => unchanged)), 9)
  assert.isBelow(yield* lengthOfCommit(range(9).map((n) => add(n, { tags: range(100) }))), 9)
  assert.equal(yield* lengthOfCommit(range(9).map((n) => add(`small ${n}`))), 9)
})

test("[PG4] a merge of many ranges holds few keys of each", function* ({ url }) {
  const { node, read, write } = yield* start(url)
  yield* write(create({ indexes: indexesOn("a") }), ...range(100).map((n) => add(n, { a: 0 })))
  const { base } = Tree.get(node.states.at(-1)!.collections, collection)!.indexes[0]!
  const [scan, lengths] = [base!.source.scan.bind(base!.source), [] as Array<number>]
  const measured: typeof scan = (...args) => {
    const next = scan(...args)
    return () => {
      const page = next()
      return (lengths.push(page?.length ?? 0), page)
    }
  }
  Object.assign(base!.source, { scan: measured })
  yield* read(pageOf({ collection, filter: { a: { $in: range(3000) } } }, {}))
  assert.closeTo(Math.max(...lengths), 20, 5)
})

test("[PG4] a dry run does not load a large collection to index it", function* ({ url }) {
  const { run, write } = yield* start(url, { limits: { workBytes: 50_000 } })
  yield* write(create(), ...range(9).map((n) => add(n, { pad: "p".repeat(10_000) })))
  const indexes = indexesOn("a")
  for (const asked of [
    { _tag: "CreateIndex", collection, index: indexes[0]! },
    { _tag: "AlterCollection", collection, indexes }
  ] as const) {
    const result = yield* run({
      kind: "preview",
      asked,
      begin: (state) => preview(state, 0, asked)
    })
    assert.deepInclude(result, { _tag: "LimitReached", max: 50_000 })
  }
})

test("[PG4] a page ends by the size of its text, in which a number may have 309 digits", function* ({
  url
}) {
  const { node, write } = yield* start(url)
  yield* write(create(), ...range(3).map((n) => add(n, { numbers: range(4000).map(() => 1e308) })))
  const { source } = Tree.get(node.states.at(-1)!.collections, collection)!.base!
  const page = yield* node.engine.runner.run(
    Work.fn(() => Base.wait(source.scan(KeyRange.all, {})))
  )
  assert.lengthOf(page!, 1)
})

long(test)(
  "[TX1] [TX6] [TX7] [TX10] searches, folded sorts and sparse keys end as in the embedded store",
  function* ({ url }) {
    const { node, read, write } = yield* start(url)
    const draw = drawer(3)
    const sorted = { name: "sorted", keys: ["org", "subject.$folded.$sparse"], unique: true }
    const tickets = (from: number) => range(60).map((n) => add(from + n, draw.ticket(from + n)))
    yield* write({ _tag: "SetLanguage", language: 4 })
    yield* write(create({ indexes: [wordIndex, sorted] }), ...tickets(0))
    yield* write(
      add("long", { org: 0, body: `打印机 ${range(5000).join()}` }),
      add("bare", { org: 0 }),
      add("joined", { org: 0, body: "Wi\u2011Fi, hifi 바나나" })
    )
    const earlier = node.states.at(-1)!
    yield* write(...tickets(60), ...range(4).map(() => remove(draw.query().filter)))
    assert.isAbove(node.states.at(-1)!.documents, 30)
    const byName = { collection, filter: { org: 0 }, sort: [["subject.$folded", -1]] } as const
    const variants = ["wifi", "hi-fi ㅂ", "wif 반", "wifi 반"].map((text) => ({
      collection,
      filter: { org: 0, $search: { text, fields: ["body"] } }
    }))
    for (const query of [byName, ...variants, ...range(25).map(draw.query)]) {
      yield* read(pageOf(query, { limit: 20 }))
      yield* read(explanationOf(query), earlier)
    }
  }
)
