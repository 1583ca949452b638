/** Live lists with a real node. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Logger, Option, Random, Result, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Base, NodeServices } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { simulated } from "../../../harness/simulated.ts"
import { Collection, db, type DbRead, paged, Query } from "../../src/index.ts"
import { onPostgres } from "../../../harness/tags.ts"
import { connect, Denied } from "./liveCloud.ts"

const { Int, String: Text } = Schema
class Rows extends Collection.make("rows", {
  document: Schema.Struct({ _id: Text, a: Int, b: Int, text: Text })
}) {}
class List extends Query.make("List", {
  payload: Schema.Struct({ cursor: Schema.optionalKey(Text) }),
  success: Schema.Struct({ documents: Schema.Array(Rows.document), next: Schema.optional(Text) }),
  error: Denied
}) {}

type Handler = (cursor?: string) => Effect.Effect<typeof List.successSchema.Type, any, DbRead>
const byA = (cursor?: string) => db(Rows).page({ sort: [["a", 1]], limit: 3, cursor })
const draw = (max: number) => Random.nextIntBetween(0, max)
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at)

const start = Effect.gen(function* () {
  const [node] = yield* (yield* makeNetwork).startAll([1])
  const client = yield* connect()
  const stored = client.collection(Rows)
  yield* stored.create
  const add = (from: number, to: number, text = "") =>
    stored.addAll(range(from, to).map((a) => ({ _id: `${a}`, a, b: 0, text })))
  yield* add(0, 12)
  const errors: Array<string> = []
  const { current } = yield* client.subscribe(paged(List), {}, (result) => {
    if (Result.isFailure(result)) errors.push(String(result.failure))
  })
  const list = Effect.map(client.synced, () => Result.getOrThrow(current()!).value)
  const numbers = Effect.map(list, ({ documents }) => documents.map(({ a }) => a))
  const loadMore = Effect.map(list, (value) => (value.loadMore(), value.loadMore()))
  return { add, client, crash: node!.crash, errors, list, loadMore, numbers, stored }
})

const test = (
  name: string,
  handler: Handler,
  body: (
    cloud: Effect.Success<typeof start>
  ) => Generator<Effect.Effect<unknown, unknown>, void, never>
) =>
  simulated(name, () =>
    Effect.flatMap(start, (cloud) => Effect.gen(() => body(cloud))).pipe(
      Effect.scoped,
      Effect.provide([
        List.toLayer(({ cursor }) => handler(cursor)),
        Layer.succeed(NodeServices, RpcGroup.make(List) as never),
        Logger.layer([])
      ]),
      Effect.provide(Base)
    )
  )

for (const sort of [
  [["b", -1]],
  [
    ["b", 1],
    ["a", -1]
  ]
] as const)
  onPostgres(test)(
    `[FN40] [FN41] has no gap and no double, sorted by [${sort}]`,
    (cursor) => db(Rows).page({ sort, limit: 2, cursor }),
    function* ({ client, list, loadMore, stored }) {
      for (let step = 0; step < 16; step++) {
        if (step % 4 === 0) yield* loadMore
        const [id, a, b] = yield* Effect.all([draw(16), draw(2), draw(2)])
        if (step % 3 === 0) yield* stored.deleteAll({ _id: `${id}` })
        else yield* stored.update(`${id}`, { set: { a, b, text: "" } }, { upsert: true })
        const { documents, hasMore } = yield* list
        const { found } = yield* client.documents.read({ collection: "rows", sort })
        const all: ReadonlyArray<unknown> = found.map(({ document }) => document)
        assert.deepEqual<unknown>(documents, hasMore ? all.slice(0, documents.length) : all)
      }
    }
  )

onPostgres(test)(
  "[FN40] [FN44] splits a page of too many rows or bytes before it is synced",
  byA,
  function* ({ add, errors, loadMore, numbers, stored }) {
    yield* loadMore
    yield* add(-220, 0)
    assert.deepEqual(yield* numbers, range(-220, 6))
    yield* stored.deleteAll({ a: { $lt: 4 } })
    assert.deepEqual(yield* numbers, range(4, 7))
    for (const from of [1, -1]) yield* add(from, from + 2, "x".repeat(200_000))
    assert.deepEqual([yield* numbers, errors], [[-1, 0, 1, 2, 4, 5, 6], []])
  }
)

const runs: Array<unknown> = []
onPostgres(test)(
  "[FN8] a new first row runs only the first page again",
  (cursor) => (runs.push(cursor), byA(cursor)),
  function* ({ add, list, loadMore }) {
    yield* Effect.all([loadMore, loadMore, list])
    runs.length = 0
    yield* Effect.andThen(add(-1, 0), list)
    assert.lengthOf(runs, 1)
  }
)

const withoutPins: Record<string, Handler> = {
  "refuses pins, as 0.1.0 does": (cursor) => byA(cursor?.replace("~", "?")),
  "has cursors of its own": (cursor) =>
    Effect.map(db(Rows).find({ sort: [["a", 1]] }), (all) => {
      const documents = all.filter(({ a }) => a > Number(cursor ?? -Infinity)).slice(0, 3)
      return { documents, next: documents[2]?._id }
    })
}
for (const [name, handler] of Object.entries(withoutPins))
  onPostgres(test)(
    `[FN43] works with a handler that ${name}`,
    handler,
    function* ({ add, errors, loadMore, numbers }) {
      yield* Effect.all([loadMore, loadMore])
      assert.deepEqual(yield* numbers, range(0, 9))
      yield* add(-1, 0)
      assert.deepEqual([yield* numbers, errors], [range(-1, 8), []])
    }
  )

test(
  "[FN43] names the cure if the handler ignores the cursor",
  () => byA(),
  function* ({ client, errors, loadMore }) {
    yield* Effect.andThen(loadMore, client.synced)
    assert.match(errors.join(), /List .* ignores the cursor; .*page\({ cursor }\)$/)
    const called = Effect.suspend(() => client.call(paged(List), {}))
    assert.include(String(yield* Effect.exit(called)), "can only be followed")
  }
)

const guarded: Handler = Effect.fnUntraced(function* (cursor) {
  return Option.isSome(yield* db(Rows).get("99")) ? yield* new Denied() : yield* byA(cursor)
})
onPostgres(test)(
  "[FN41] fails with its query, and comes back as long as it was",
  guarded,
  function* ({ add, client, errors, list, loadMore, numbers, stored }) {
    yield* Effect.all([loadMore, list, add(99, 100), client.synced])
    assert.include(errors[0], "Denied")
    yield* stored.delete("99")
    assert.deepEqual(yield* numbers, range(0, 6))
  }
)

test(
  "[FN44] a page that is asked for in an outage does not fail the list",
  byA,
  function* ({ crash, errors, list }) {
    const { loadMore } = yield* list
    yield* Effect.all([crash, Effect.sync(loadMore), Effect.sleep("70 seconds")])
    assert.deepEqual(errors, [])
  }
)
