/** What `db` has in common with a collection of a client, and queries in consumers. */
import { assert, describe } from "@effect/vitest"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { db, Query, User } from "../../src/index.ts"
import { onPostgres } from "../../../harness/tags.ts"
import {
  type Body,
  bodyOf,
  type Cloud,
  Items,
  items,
  Guarded,
  Look,
  look,
  tagOf,
  test
} from "./mutations.ts"
import * as Topics from "./topics.ts"

const ids = (found: ReadonlyArray<{ readonly _id: string }>) => found.map(({ _id }) => _id).join("")
const list = (options = {}) => bodyOf(Effect.map(items.find(options), ids))
const fill = ({ stored }: Cloud, names: string, text = "") =>
  stored.addAll([...names].map((_id, count) => ({ _id, count, text })))

describe("a document that does not fit", () => {
  const spoil = Effect.fnUntraced(function* (cloud: Cloud) {
    yield* fill(cloud, "abcd")
    const update = { _tag: "UpdateDocument", collection: "items", id: "b" } as const
    yield* cloud.client.documents.execute({ ...update, set: { count: "many" } })
  })

  onPostgres(test)("[FN25] fails each read that would return it, and no other", function* (cloud) {
    yield* spoil(cloud)
    const failing = [
      look(cloud, list()),
      look(cloud, bodyOf(Effect.asVoid(items.page({ limit: 2 })))),
      look(cloud, bodyOf(Effect.asVoid(items.get("b")))),
      cloud.run(list()),
      cloud.run(bodyOf(Effect.asVoid(items.page()))),
      cloud.run(bodyOf(Look.run(cloud.payloadOf(list()))))
    ]
    for (const each of failing) {
      assert.equal(yield* each, "ServiceFailed")
      assert.include(cloud.takeLog(), "DocumentDecodeError")
    }
    assert.equal(yield* look(cloud, list({ skip: 2 })), "cd")
  })
})

describe("a page", () => {
  const text = "ü".repeat(50_000)
  const walk = Effect.fnUntraced(function* (call: (body: Body) => Effect.Effect<unknown>) {
    const pages: Array<string> = []
    let cursor: string | undefined
    do {
      const page = (yield* call(bodyOf(items.page({ cursor })))) as { documents: []; next?: string }
      pages.push(ids(page.documents))
      cursor = page.next
    } while (cursor !== undefined)
    return pages
  })

  onPostgres(test)("[FN28] of a query ends at 512 KiB", function* (cloud) {
    yield* fill(cloud, "abcdefghijkl", text)
    assert.deepEqual(yield* walk((body) => look(cloud, body)), ["abcde", "fghij", "kl"])
  })

  onPostgres(test)(
    "[FN28] of a mutation ends sooner only if its outcome needs that",
    function* (cloud) {
      yield* fill(cloud, "abcdefg", "x".repeat(20_000))
      const whole = bodyOf(Effect.map(items.page(), ({ documents }) => ids(documents)))
      assert.equal(yield* cloud.run(whole), "abcdefg")
      assert.deepEqual(yield* walk(cloud.run), ["ab", "cd", "efg"])
      const always = bodyOf(Effect.as(items.page(), "x".repeat(70_000)))
      assert.equal(yield* cloud.run(always), "ServiceFailed")
    }
  )
})

onPostgres(test)(
  "[FN29] findOneAndUpdate and findOneAndDelete return what they have taken",
  function* (cloud) {
    yield* fill(cloud, "abcd")
    const [raise, sort] = [{ inc: { count: 10 } }, [["count", -1]] as const]
    const counts = yield* cloud.run(function* () {
      const take = items.findOneAndDelete({}, { sort })
      const found = [
        ...(yield* Effect.all([take, take], { concurrency: 2 })),
        yield* items.findOneAndUpdate({ _id: "a" }, raise),
        yield* items.findOneAndUpdate({ _id: "b" }, raise, { returning: "after" }),
        yield* items.findOneAndUpdate({ _id: "z" }, raise),
        yield* items.findOneAndUpdate({ _id: "z" }, raise, { upsert: true, returning: "after" })
      ]
      return found.map((each) => Option.getOrUndefined(each)?.count ?? null)
    })
    assert.deepEqual(counts, [3, 2, 0, 11, null, 10])
    const values = items.distinct("count", {}, { skip: 1, limit: 1 })
    assert.deepEqual([yield* look(cloud, bodyOf(values)), yield* cloud.stored.count()], [[11], 3])
  }
)

test("[FN29] db has each member and option of a client, or refuses it by name", function* (cloud) {
  const untyped = items as unknown as Record<string, (...args: Array<unknown>) => unknown>
  for (const name of Object.keys(cloud.stored))
    if (!Object.hasOwn(items, name)) assert.throws(() => untyped[name], `db has no ${name}; `)
  const calls: ReadonlyArray<readonly [string, ...Array<unknown>]> = [
    ["get", "a", { consistency: "local" }],
    ["getOrFail", "a", { timeout: 5 }],
    ["count", {}, { maxLag: 5 }],
    ["distinct", "count", {}, { consistency: "local" }],
    ["find", {}, { onUndecodable: "skip" }],
    ["find", { onUndecodable: "skip" }]
  ]
  for (const [method, ...args] of calls)
    assert.throws(() => untyped[method]!(...args), Object.keys(args.at(-1)!)[0]!)
  assert.equal(
    yield* cloud.run(function* () {
      yield* untyped["read"]!() as Effect.Effect<void>
    }),
    "ServiceFailed"
  )
  assert.include(cloud.takeLog(), "db has no read; use page")
  assert.throws(() => (db as any)(Items, { onUndecodable: "skip" }), "onUndecodable")
})

class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}
class Size extends Query.make("Size", { user: Me, payload: Schema.String, success: Schema.Int }) {}
const size = Size.toLayer(
  () => Effect.as(items.find(), true),
  (id) =>
    Effect.map(db(Topics.Lists).get(id), (list) => Option.getOrUndefined(list)?.numbers.length ?? 0)
)
const sizes = Topics.Numbers.consume("sizes", () =>
  Size.run("sizes").pipe(
    Effect.provideService(Me, { id: "ada" }),
    Effect.flatMap((length) => Topics.append("sizes", length))
  )
)

onPostgres(Topics.test)(
  "[EV8] a query in a consumer sees the writes of its events",
  function* (cloud) {
    yield* cloud.consume(Layer.provide(sizes, size))
    yield* cloud.publish(7, 7, 7)
    assert.deepEqual(yield* cloud.awaitList("sizes", 3), [0, 1, 2])
  }
)

test("[FN25] a guard does not skip a document", function* (cloud) {
  yield* cloud.client.documents.execute({ _tag: "AddDocument", collection: "items", document: {} })
  const body = cloud.payloadOf(bodyOf(Effect.map(items.find(), ids)))
  const outcomes = yield* Effect.forEach([Look, Guarded], (query) =>
    tagOf(cloud.client.call(query as typeof Look, body))
  )
  const live = yield* tagOf(Stream.runHead(cloud.client.live!(Guarded, body)))
  assert.deepEqual([...outcomes, live], ["ServiceFailed", "ServiceFailed", "ServiceFailed"])
})

Topics.test("[EV8] a consumer names the query whose layer it lacks", function* (cloud) {
  yield* Effect.andThen(cloud.consume(sizes), cloud.publish(7))
  yield* Topics.until(Effect.sync(() => cloud.logged.join().includes("provide Size.toLayer")))
})
