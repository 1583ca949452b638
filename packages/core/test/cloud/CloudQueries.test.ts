import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Stream from "effect/Stream"
import * as Schedule from "effect/Schedule"
import type { Fields } from "@distri/store/value/Value"
import type { Client } from "../../src/Client.ts"
import { simulated } from "../../../harness/simulated.ts"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { long, onEngines } from "../../../harness/tags.ts"

const collection = "scores"
const sort = [["n", -1]] as const
/** For reads whose versions are compared: on JetStream, a linearizable read advances the version. */
const inSession = { consistency: "session" } as const
const put = (id: string, set: Fields) =>
  ({ _tag: "UpdateDocument", collection, id, set, upsert: true }) as const

onEngines(simulated)(
  "[QA6] a client's live query goes on when the node that serves it is killed",
  () =>
    Effect.gen(function* () {
      const ports = [7401, 7402, 7403]
      const nodes = yield* (yield* makeNetwork).startAll(ports, {
        drainTimeout: 0,
        leaveOnStop: false
      })
      const { documents } = yield* fill(yield* startClient(ports))
      const pull = yield* Stream.toPull(documents.live({ collection, sort }, { limit: 2 }))
      const next = Effect.map(pull, ([{ found }]) => found.map(({ document }) => document["_id"]))
      assert.deepStrictEqual(yield* next, ["c", "b"])
      const waiting = yield* Effect.forkChild(next)
      yield* Effect.sleep("100 millis")
      const serving = yield* Effect.filter(nodes, ({ node }) =>
        Effect.map(node.stats, ({ running }) => running > 0)
      ).pipe(Effect.repeat({ until: ({ length }) => length === 1, schedule: Schedule.spaced(10) }))
      yield* serving[0]!.crash
      yield* documents.execute(put("c", { n: 0 }))
      assert.deepStrictEqual(yield* Fiber.join(waiting), ["b", "a"])
    }).pipe(Effect.scoped, Effect.provide(Base))
)

onEngines(simulated)("[QA1] [QA3] a client aggregates and skips, by type and by name", () =>
  Effect.gen(function* () {
    const { documents, send } = yield* oneNode
    const sum = { fields: { n: { $sum: "n" } } }
    const aggregated = yield* documents.aggregate({ collection, ...sum }, inSession)
    assert.deepStrictEqual(aggregated.groups, [{ _id: null, n: 6 }])
    assert.deepStrictEqual(yield* send("Aggregate", { ...sum, ...inSession }), aggregated)
    assert.deepStrictEqual(yield* documents.distinct(collection, "n", {}, { skip: 1 }), [2, 3])
    assert.deepStrictEqual(yield* send("Distinct", { path: "key" }), {
      values: [{ $bytes: "AQ==" }]
    })
    const { found } = yield* documents.read({ collection, sort }, { skip: 1, limit: 1 })
    assert.deepStrictEqual(found[0]?.document, { _id: "b", n: 2 })
    assert.match(
      (yield* Effect.flip(documents.read({ collection }, { skip: NaN }))).message,
      /^skip: /
    )
    const page = yield* send("Find", { sort, skip: 1, projection: { include: [] } })
    assert.deepStrictEqual(page.documents, [{ _id: "b" }, { _id: "a" }])
    assert.include((yield* Effect.flip(send("Aggregate", { groupby: "n" }))).message, "groupby")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[QA5] a live query by name replies when its page has changed, or its wait is over", () =>
  Effect.gen(function* () {
    const { documents, send } = yield* oneNode
    const query = { sort, limit: 1, ...inSession }
    const { etag, ...first } = yield* send("LiveQuery", query)
    assert.deepInclude(first, { documents: [{ _id: "c", n: 3 }], more: true })
    const poll = (waitMs: number) => Effect.forkChild(send("LiveQuery", { ...query, etag, waitMs }))
    const [short, long] = [yield* poll(500), yield* poll(5000)]
    yield* Effect.delay(documents.execute(put("a", { n: 0 })), "100 millis")
    // The unchanged version shows that the change beyond the page caused no read.
    assert.deepStrictEqual(yield* Fiber.join(short), { ...first, etag })
    yield* documents.execute(put("c", { n: 1 }))
    assert.deepStrictEqual((yield* Fiber.join(long)).documents, [{ _id: "b", n: 2 }])
  }).pipe(Effect.scoped, Effect.provide(Base))
)

onEngines(simulated)("[QA5] a live query by name gets a new etag only when its page changes", () =>
  Effect.gen(function* () {
    const { documents, send } = yield* oneNode
    const query = { sort, limit: 1, ...inSession }
    const { etag } = yield* send("LiveQuery", query)
    const poll = send("LiveQuery", { ...query, etag, waitMs: 200 })
    yield* documents.execute(put("a", { n: 0 }))
    assert.equal((yield* poll).etag, etag)
    const changed = yield* Effect.forkChild(
      Effect.repeat(poll, { until: (reply) => reply.etag !== etag })
    )
    yield* documents.execute(put("c", { n: 1 }))
    assert.deepEqual((yield* Fiber.join(changed)).documents, [{ _id: "b", n: 2 }])
  }).pipe(Effect.scoped, Effect.provide(Base))
)

onEngines(simulated)("[QA14] a page brings the total of its version, by type and by name", () =>
  Effect.gen(function* () {
    const { documents, send } = yield* oneNode
    const query = { collection, filter: { n: { $gte: 2 } } }
    const options = { total: true, limit: 1, mode: "snapshot" } as const
    const first = yield* documents.read(query, options)
    yield* documents.execute(put("d", { n: 4 }))
    const pages = yield* Effect.all([
      documents.read(query, { ...options, cursor: first.next }),
      documents.read(query, { total: true }),
      documents.read(query, { total: true, skip: 5 }),
      send("Find", { filter: query.filter, total: true, limit: 1 })
    ])
    assert.deepStrictEqual(
      [first, ...pages].map(({ total }) => total),
      [2, 2, 3, 3, 3]
    )
    assert.notProperty(yield* documents.read(query), "total")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

const others = Array.from({ length: 9998 }, (_, n) => `${n}`.padStart(36, "0"))

for (const [what, path, filter] of [
  ["[QA15] a total, and each read with 10,000 ids", "_id", { _id: { $in: ["a", "c", ...others] } }],
  [
    "searches and folded sorts",
    "_id.$folded",
    { $nor: [{ $search: { text: "B", fields: ["_id"] } }] }
  ]
] as const)
  onEngines(long(simulated))(`${what} work through a client`, () =>
    Effect.gen(function* () {
      const client = yield* oneNode
      const { aggregate, count, distinct, explain, read, watch } = client.documents
      const query = { collection, filter }
      const all = { collection, sort: [[path, 1]] } as const
      assert.strictEqual((yield* read(all, { total: true })).total, 3)
      assert.lengthOf((yield* read(query)).found, 2)
      assert.strictEqual(yield* count(collection, query.filter), 2)
      assert.strictEqual((yield* explain(query)).matched, 2)
      assert.lengthOf((yield* aggregate({ ...query, groupBy: "n" })).groups, 2)
      assert.deepStrictEqual(yield* distinct(collection, "n", query.filter), [1, 3])
      yield* Stream.runHead(watch(query))
      assert.lengthOf((yield* client.send("LiveQuery", { filter: query.filter })).documents, 2)
    }).pipe(Effect.scoped, Effect.provide(Base))
  )

const fill = (client: Client["Service"]) => {
  const operations = [
    { _tag: "CreateCollection", collection } as const,
    put("a", { n: 1, key: Uint8Array.of(1) }),
    put("b", { n: 2 }),
    put("c", { n: 3 })
  ]
  return Effect.as(client.documents.execute({ _tag: "Batch", operations }), client)
}

const oneNode = Effect.gen(function* () {
  yield* startNode(7401)
  const { call, documents, sendDataWithParams } = yield* fill(yield* startClient([7401]))
  const send = (service: string, request: object) => {
    const data = new TextEncoder().encode(JSON.stringify(request))
    return Effect.map(sendDataWithParams(data, `distri/${service}`, [collection]), (reply) =>
      JSON.parse(new TextDecoder().decode(reply))
    )
  }
  return { call, documents, send }
})
