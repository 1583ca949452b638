/** Vector search on the engine, beside the embedded store and a plain scan. */
import { assert } from "@effect/vitest"
import { preview } from "@distri/store/apply/preview"
import type { Operation } from "@distri/store/command/Command"
import type { PageRead } from "@distri/store/query/Reader"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import { PostgresBackup } from "../src/index.ts"
import * as Server from "../src/server/server.ts"
import { VectorPart } from "../src/sql/vectors.ts"
import { bySystem } from "./differential/Commands.ts"
import { countOf, pageOf } from "./differential/reads.ts"
import { openSchema } from "./differential/round.ts"
import { type Node, Twins } from "./differential/Twins.ts"
import { collection, drawer, indexes, nearest, type Search } from "../../harness/drawnVectors.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"

const test = withSharedServer()
const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const documentsIn = ({ collections }: State) =>
  Array.from(
    Tree.entries(Tree.get(collections, collection)!.documents),
    ([, { document }]) => document
  )

const pageOn = ({ engine }: Node, state: State, search: Search, options: object) =>
  Effect.map(
    engine.runner.run(() => pageOf(search, options).begin(state)),
    (read) => (read as PageRead).page
  )

const begin = (declared: typeof indexes): Array<Operation> => [
  { _tag: "SetLanguage", language: 5 },
  { _tag: "CreateCollection", collection, indexes: declared }
]

long(test)(
  "[VE4] [VE6] searches equal a plain scan through writes, builds, restarts and a restore",
  function* ({ url }) {
    const [server, twins, draw] = [yield* openSchema(url), new Twins(), drawer(5, 300)]
    // A range has several pages.
    const addNode = (to = server) => twins.addNode(to, { limits: { pageMax: 8 } })
    const write = (...all: Array<Operation>) => twins.write(twins.nodes.at(-1)!, all.map(bySystem))
    let matches = 0
    const compare = Effect.fnUntraced(function* (node: Node, state: State, search: Search) {
      const [embedded, limit] = [twins.embedded[state.index]!, 1 + draw.below(12)]
      const first = yield* pageOn(node, state, search, { limit })
      const second =
        first.next && (yield* pageOn(node, state, search, { limit, resume: first.next }))
      const found = [...first.found, ...(second?.found ?? [])].map(
        ({ document }) => document["_id"]
      )
      assert.deepStrictEqual(found, nearest(documentsIn(embedded), search).slice(0, 2 * limit))
      yield* twins.read(node, state, countOf(search))
      matches += found.length
    })
    yield* addNode()
    yield* write(...begin(indexes.slice(0, 1)), ...times(300, draw.write))
    for (let round = 0; round < 15; round += 1) {
      const node = twins.nodes.at(-1)!
      yield* node.synced
      const earlier = node.states.at(-1)!
      yield* write(
        ...times(30, draw.write),
        twins.latest.builds.length > 0
          ? { _tag: "ContinueBuild", collection, limit: 400 }
          : { _tag: "CreateIndex", collection, index: indexes[round % 4]!, background: true }
      )
      yield* node.synced
      for (const state of [earlier, node.states.at(-1)!])
        for (const search of times(3, draw.search)) yield* compare(node, state, search)
      // A transaction searches its own writes on top of the stored rows.
      const ids = new Set(documentsIn(twins.latest).map(({ _id }) => _id))
      const operations = times(90, draw.write).filter(({ id, upsert }) => upsert || ids.delete(id))
      const batch = { _tag: "Batch", operations } as const
      const asked = { ...draw.search(), limit: 10 }
      const reading = {
        kind: "preview",
        asked,
        begin: (state: State) => preview(state, 0, batch, asked)
      }
      assert.include(reading.begin(twins.latest), { _tag: "Preview" })
      yield* twins.read(node, node.states.at(-1)!, reading)
      twins.check()
      if (round % 5 === 4) yield* addNode()
    }
    yield* PostgresBackup.restore(
      { url, schema: "vectors_copy" },
      PostgresBackup.take({ url, schema: server.schema.slice(1, -1) })
    )
    const copy = new Twins()
    yield* copy.addNode(yield* Server.open({ url, schema: "vectors_copy" }, "distri"), {})
    const node = copy.nodes[0]!
    for (const search of times(20, draw.search)) {
      const { found } = yield* pageOn(node, node.states.at(-1)!, search, { limit: 9 })
      const expected = nearest(documentsIn(twins.latest), search).slice(0, 9)
      assert.deepStrictEqual(
        found.map(({ document }) => document["_id"]),
        expected
      )
    }
    assert.isAbove(matches, 500)
  }
)

long(test)(
  "[VE6] a search loads only the documents with the best scores, and only changed vectors",
  function* ({ url }) {
    const [server, twins] = [yield* openSchema(url), new Twins()]
    let [loaded, pages] = [0, 0]
    const query: typeof server.query = (...args) =>
      Effect.map(server.query(...args), (rows) => {
        loaded += rows.filter((row) => String(row["document"]).includes("deep")).length
        pages += rows.filter((row) => row["part"] === VectorPart.rows).length
        return rows
      })
    yield* twins.addNode({ ...server, query }, { limits: { pageMax: 100 } })
    const node = twins.nodes[0]!
    const additions = times(250, (n): Operation => {
      const document = { _id: `d${n}`, org: 0, deep: { v: Uint8Array.of(n % 125, 125 - (n >> 1)) } }
      return { _tag: "AddDocument", collection, document }
    })
    yield* twins.write(node, [...begin(indexes.slice(0, 1)), ...additions].map(bySystem))
    yield* node.synced
    loaded = 0
    const search = {
      collection,
      filter: { org: 0, $near: { field: "deep.v", vector: Uint8Array.of(9, 1) } }
    }
    const { found } = yield* pageOn(node, node.states.at(-1)!, search, { limit: 5 })
    const expected = nearest(documentsIn(twins.latest), search).slice(0, 5)
    assert.deepStrictEqual(
      found.map(({ document }) => document["_id"]),
      expected
    )
    assert.closeTo(loaded, 30, 25)

    const pagesAfter = Effect.fnUntraced(function* (id: string, set: Fields) {
      yield* twins.write(node, [
        bySystem({ _tag: "UpdateDocument", collection, id, set, upsert: true })
      ])
      yield* node.synced
      pages = 0
      yield* twins.read(node, node.states.at(-1)!, pageOf(search, { limit: 5 }))
      return pages
    })
    const deep = { v: search.filter.$near.vector }
    assert.strictEqual(pages, 3)
    assert.strictEqual(yield* pagesAfter("d1", { n: 1 }), 0)
    assert.strictEqual(yield* pagesAfter("other", { org: 1, deep }), 0)
    assert.strictEqual(yield* pagesAfter("d1", { deep }), 1)
    twins.check()
  }
)
