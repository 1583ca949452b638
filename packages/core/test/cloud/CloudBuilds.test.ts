/** Indexes that a cloud builds in the background. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { CloudNodeOptions } from "../../src/cloud/options/CloudNodeOptions.ts"
import { Collection, IndexBuilds } from "../../src/index.ts"
import { simulated } from "../../../harness/simulated.ts"
import { Base, startClient } from "../../../harness/cloud.ts"
import { leaderOf, makeNetwork } from "../../../harness/network.ts"
import { long, onPostgres } from "../../../harness/tags.ts"

const document = Schema.Struct({
  _id: Schema.String,
  n: Schema.Int,
  text: Schema.optionalKey(Schema.String)
})
const index = { name: "n", keys: ["n"], unique: true } as const
const Plain = Collection.make("notes", { document })
const Indexed = Collection.make("notes", { document, indexes: [index] })
const createIndex = { _tag: "CreateIndex", collection: "notes", index } as const

const start = Effect.fnUntraced(function* (size: number, options: Partial<CloudNodeOptions>) {
  const ports = [7601, 7602, 7603].slice(0, size)
  const network = yield* makeNetwork
  const nodes = yield* network.startAll(ports, options)
  const client = yield* startClient(ports, size)
  const { documents } = client
  const notes = client.collection(Plain)
  yield* notes.create
  const builds = documents.builds!()
  return {
    builds,
    documents,
    indexed: client.collection(Indexed),
    network,
    nodes,
    notes,
    fill: (length: number, more = {}) =>
      notes.addAll(Array.from({ length }, (_, n) => ({ _id: `${n}`, n, ...more }))),
    indexNames: Effect.map(documents.describe!("notes"), (stored) =>
      stored!.indexes.map(({ name }) => name)
    )
  }
})

const test = (
  name: string,
  body: (
    cloud: Effect.Success<ReturnType<typeof start>>
  ) => Effect.fn.Return<void, unknown, Layer.Success<typeof Base> | Scope.Scope>,
  { size = 1, ...options }: Partial<CloudNodeOptions> & { readonly size?: number } = {}
) =>
  simulated(name, () =>
    Effect.flatMap(start(size, options), Effect.fnUntraced(body)).pipe(
      Effect.scoped,
      Effect.provide(Base)
    )
  )

for (const change of [{ indexes: [index] }, { expires: "at" }])
  long(test)(`100,001 documents get ${JSON.stringify(change)}`, function* ({ documents, fill }) {
    yield* fill(100_001)
    const alter = { _tag: "AlterCollection", collection: "notes", ...change } as const
    assert.equal((yield* Effect.flip(documents.execute(alter)))._tag, "LimitReached")
    yield* IndexBuilds.run(documents, alter)
    assert.deepInclude(yield* documents.describe!("notes"), change)
  })

long(test)(
  "[IB2] a build goes on under a new leader, while writes do",
  function* ({ builds, documents, fill, indexed, nodes, notes }) {
    yield* fill(600)
    let added = 0
    const add = Effect.suspend(() => notes.add({ n: -1 - added })).pipe(
      Effect.tap(() => Effect.sync(() => added++))
    )
    const writing = yield* Effect.forkChild(
      Effect.repeat(Effect.uninterruptible(add), Schedule.spaced(5))
    )
    const leader = yield* leaderOf(nodes)
    const building = yield* Effect.forkChild(indexed.alter)
    const [status] = (yield* Effect.repeat(builds, { until: (all) => (all?.[0]?.done ?? 0) > 0 }))!
    yield* leader.crash
    assert.isBelow(status!.done, 600)
    yield* Effect.andThen(Fiber.join(building), Fiber.interrupt(writing))
    const { index: used, matched } = yield* documents.explain({
      collection: "notes",
      filter: { n: { $gt: -1e9 } }
    })
    assert.deepEqual([used, matched, added > 0], ["n", 600 + added, true])
  },
  { size: 3 }
)

onPostgres(test)(
  "[IB3] a duplicate fails `alter`, and the build can be repeated without it",
  function* (cloud) {
    const { builds, fill, indexed, indexNames, notes } = cloud
    yield* Effect.all([fill(100), notes.add({ _id: "twin", n: 7 })])
    assert.include(yield* Effect.flip(indexed.alter), { _tag: "DuplicateKey", index: "n", id: "7" })
    assert.deepEqual([yield* indexNames, (yield* builds)![0]!.failure?._tag], [[], "DuplicateKey"])
    yield* Effect.andThen(notes.delete("twin"), indexed.alter)
    assert.deepEqual([yield* indexNames, yield* builds], [["n"], []])
  }
)

const begin = { ...createIndex, background: true } as const

onPostgres(test)("[IB1] `run` waits for its build", function* (cloud) {
  yield* cloud.fill(100)
  yield* IndexBuilds.run(cloud.documents, begin)
  assert.deepEqual([yield* cloud.indexNames, yield* cloud.builds], [["n"], []])
})

onPostgres(long(test))(
  "[IB2] an index is complete after a crash of the leader and concurrent writes",
  function* ({ builds, documents, fill, nodes, notes }) {
    yield* fill(600)
    const leader = yield* leaderOf(nodes)
    yield* documents.execute(begin)
    yield* leader.crash
    for (let n = -20; n < 0; n++) yield* notes.add({ n })
    yield* Effect.repeat(builds, {
      until: (all) => all!.length === 0,
      schedule: Schedule.spaced(50)
    })
    const plan = yield* documents.explain({ collection: "notes", filter: { n: { $gt: -1e9 } } })
    assert.deepInclude(plan, { index: "n", matched: 620 })
  },
  { size: 3 }
)

const room = { databaseLimits: { maxBytes: 60_000 } }
const wide = { name: "text", keys: ["text"] }

test(
  "[IB7] a build without room fails, after it has logged its progress, and refuses no write",
  function* ({ documents, fill, indexNames, notes }) {
    yield* fill(100, { text: "x".repeat(400) })
    const logged: Array<string> = []
    const building = yield* IndexBuilds.run(documents, { ...begin, index: wide }).pipe(
      Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(String(message)))])),
      Effect.flip,
      Effect.forkChild
    )
    yield* Effect.delay(notes.add({ n: 0 }), "2 seconds")
    assert.include((yield* Fiber.join(building)).message, "no room for the new index")
    assert.match(logged.join("\n"), /^building "notes": index "text", \d\d % of 100 documents$/)
    assert.deepEqual(yield* indexNames, [])
  },
  room
)

test(
  "[IB7] a build that begins without room waits for it",
  function* ({ documents, fill, indexNames, notes }) {
    yield* Effect.all([fill(10), notes.add({ _id: "big", n: -1, text: "x".repeat(59_000) })])
    yield* Effect.sleep("6 seconds")
    yield* Effect.forkChild(Effect.delay(notes.delete("big"), "2 seconds"))
    yield* IndexBuilds.run(documents, begin)
    assert.deepEqual(yield* indexNames, ["n"])
  },
  room
)

onPostgres(long(test))(
  "[IB5] `alter` succeeds if a further index has extended its build",
  function* (cloud) {
    const { documents, fill, indexNames } = cloud
    yield* fill(600)
    const extend = yield* Effect.cached(Effect.orDie(documents.execute({ ...begin, index: wide })))
    const alter = { _tag: "AlterCollection", collection: "notes", indexes: [index] } as const
    const extending: typeof documents = {
      ...documents,
      execute: (operation) =>
        Effect.map(
          Effect.all([documents.execute(operation), extend], { concurrency: 2 }),
          ([begun]) => begun
        )
    }
    yield* IndexBuilds.run(extending, alter)
    assert.deepEqual(yield* indexNames, ["n", "text"])
  },
  { size: 3 }
)

test(
  "[IB5] the caller of a cancelled build hears why",
  function* ({ documents, fill }) {
    yield* fill(100, { text: "x".repeat(400) })
    const cancel = documents.execute({ _tag: "DeleteIndex", collection: "notes", index: "text" })
    const onProgress = () => Effect.orDie(cancel)
    const error = yield* Effect.flip(
      IndexBuilds.run(documents, { ...begin, index: wide }, { onProgress })
    )
    assert.include(error.message, "was cancelled")
  },
  room
)

onPostgres(test)(
  "[IB5] [IB7] a build that is cancelled, or has no room, leaves no index",
  function* ({ builds, documents, fill, indexNames, notes }) {
    yield* fill(100, { text: "x".repeat(400) })
    yield* documents.execute({ ...begin, index: wide })
    yield* documents.execute({ _tag: "DeleteIndex", collection: "notes", index: "text" })
    assert.deepEqual([yield* indexNames, yield* builds], [[], []])
    const error = yield* Effect.flip(IndexBuilds.run(documents, { ...begin, index: wide }))
    assert.include(error.message, "no room for the new index")
    yield* notes.add({ n: 0 })
    assert.deepEqual(yield* indexNames, [])
  },
  room
)

long(test)(
  "a build does not delay the other collections that a node declares",
  function* ({ documents, fill, network }) {
    yield* fill(100, { text: "x".repeat(400) })
    const Wide = Collection.make("notes", { document, indexes: [{ name: "text", keys: ["text"] }] })
    const collections = [Wide, Collection.make("other", { document })]
    yield* Effect.forkChild(network.start(7604, [7601], { collections }))
    // Without room, the build stands still for 5 s.
    yield* Effect.repeat(documents.builds!(), {
      until: (all) => all!.length > 0,
      schedule: Schedule.spaced(50)
    })
    assert.equal(yield* Effect.delay(documents.count("other"), "1 second"), 0)
  },
  room
)
