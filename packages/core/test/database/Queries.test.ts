import { assert, describe, expectTypeOf } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Collection from "@distri/database/collection/Collection"
import type { Options } from "@distri/database/node/Database"
import type { Documents, LiveResult } from "@distri/database/protocol/Documents"
import * as LiveQuery from "@distri/database/caller/liveQuery"
import * as Pacer from "@distri/database/caller/pacer"
import { localChanges } from "@distri/database/node/reads/watch"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { simulated } from "../../../harness/simulated.ts"
import { writer } from "./nodes.ts"
import { ada, raw, started, Users } from "./users.ts"

simulated("[QA1] the types of groups and distinct values follow the schema", () =>
  Effect.gen(function* () {
    const { users } = yield* started
    yield* users.addAll([ada, { name: "Bob", age: 4, address: { city: "Oslo" }, tags: ["b", "a"] }])
    const { groups } = yield* users.aggregate({
      groupBy: ["role", "address.city"],
      fields: { age: { $avg: "age" }, seen: { $max: "seen" } },
      sort: [["age", 1]]
    })
    expectTypeOf(groups[0]!).toEqualTypeOf<{
      readonly _id: readonly [string, string | null]
      readonly age: number
      readonly seen: Date | null
    }>()
    assert.deepStrictEqual(groups, [
      { _id: ["member", "Oslo"], age: 4, seen: null },
      { _id: ["member", null], age: 36, seen: null }
    ])
    const tags = yield* users.distinct("tags")
    expectTypeOf(tags).toEqualTypeOf<ReadonlyArray<string>>()
    assert.deepStrictEqual(tags, ["a", "b"])
    // @ts-expect-error A name is not a number.
    yield* users.aggregate({ fields: { sum: { $sum: "name" } } })
    // @ts-expect-error The groups have no such field.
    yield* Effect.flip(users.aggregate({ groupBy: "role", sort: [["age", 1]] }))
  })
)

simulated("[QA2] aggregations with many groups take turns, and all complete", () =>
  Effect.gen(function* () {
    const { users } = yield* setUp(600)
    const all = yield* Effect.replicateEffect(users.distinct("age"), 3, { concurrency: 3 })
    for (const ages of all) assert.deepStrictEqual(ages, range(0, 600))
  })
)

describe("a live query", () => {
  simulated("[QA5] reads once, and again only when its spare documents are used up", () =>
    Effect.gen(function* () {
      const { calls, live, users } = yield* setUp(70)
      const results = yield* collect(live(byAge, { skip: 1, limit: 2 }))
      for (const age of range(0, 60)) {
        assert.strictEqual(calls.reads, age <= 50 ? 1 : 2)
        yield* Effect.andThen(users.delete(`${age}`), settle)
      }
      yield* Effect.andThen(users.delete("69"), settle)
      assert.deepStrictEqual(
        results.map(ages),
        range(1, 62).map((age) => [age, age + 1])
      )
    })
  )

  simulated("[QA4] shows a write as a whole if its changes arrive in several polls", () =>
    Effect.gen(function* () {
      const { live, users } = yield* setUp(10)
      const results = yield* collect(live({ ...byAge, filter: { age: { $lt: 8 } } }))
      const { version } = yield* users.deleteAll({ age: { $gte: 2 } })
      yield* settle
      assert.deepStrictEqual(results.map(ages), [range(0, 8), [0, 1]])
      assert.strictEqual(results[1]!.version, version)
    })
  )

  simulated("[QA4] is exact if documents move between the pages of its read", () =>
    Effect.gen(function* () {
      const { source, users } = yield* setUp(6)
      const moves = Effect.forEach(Object.entries({ 0: 10, 1: 11, 4: 0, 5: 1 }), ([id, age]) =>
        Effect.orDie(users.update(id, { set: { age } }))
      )
      const read: Documents["read"] = (query, options) =>
        Effect.tap(source.read(query, { ...options, limit: 3 }), moves)
      const results = yield* collect(LiveQuery.make({ ...source, read })(byAge))
      assert.deepStrictEqual(results.map(ages), [[0, 1, 2, 3, 10, 11]])
    })
  )

  simulated(
    "[QA6] reads again if changes were evicted, and ends if the collection is dropped",
    () =>
      Effect.gen(function* () {
        const { calls, live, users } = yield* setUp(10, { changesMax: 2 })
        const pull = yield* Stream.toPull(live(byAge))
        yield* pull
        for (const age of range(0, 8)) yield* users.delete(`${age}`)
        assert.deepStrictEqual([(yield* pull).map(ages), calls.reads], [[[8, 9]], 2])
        yield* users.drop
        assert.strictEqual((yield* Effect.flip(pull))._tag, "CollectionDropped")
      })
  )

  simulated("waits for changes, even past the deadline of the request that started it", () =>
    Effect.gen(function* () {
      const { calls, live } = yield* setUp(1)
      const request = { ...(yield* CurrentRequest), deadlineMs: 0 }
      yield* Effect.provideService(collect(live(byAge)), CurrentRequest, request)
      assert.strictEqual(calls.polls, 2)
    })
  )

  simulated("sorts by a field that its projection leaves out", () =>
    Effect.gen(function* () {
      const { live } = yield* setUp(11)
      const [first] = yield* collect(live({ ...byAge, projection: { include: [] } }, { skip: 10 }))
      assert.deepStrictEqual(first?.found[0]?.document, { _id: "10" })
    })
  )

  simulated("[QA2] fails if its result exceeds 10,000 documents", () =>
    Effect.gen(function* () {
      const { source } = yield* setUp(0)
      const { version } = yield* source.read(byAge)
      const found = range(0, 10_001).map((at) => ({ document: { _id: `${at}` }, rev: version }))
      const live = LiveQuery.make({ ...source, read: () => Effect.succeed({ found, version }) })
      const error = yield* Effect.flip(Stream.runHead(live({ collection: "users" })))
      assert.include(error.message, "at most 10000 documents")
    })
  )

  simulated("[LI24] reports a document that does not fit once, and returns the rest", () =>
    Effect.gen(function* () {
      const { documents, users } = yield* started
      yield* raw(documents, { _id: "bad" })
      const reported: Array<string> = []
      const results = yield* collect(
        users.live({}, { onUndecodable: ({ id }) => Effect.sync(() => reported.push(id)) })
      )
      yield* Effect.andThen(users.add(ada), settle)
      const { found, undecodable } = results[1]!
      assert.deepStrictEqual([found.length, undecodable?.length, reported], [1, 1, ["bad"]])
    })
  )
})

const byAge = { collection: "users", sort: [["age", 1]] } as const
const settle = Effect.sleep("200 millis")
const range = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at)
const ages = ({ found }: LiveResult) => found.map(({ document }) => document["age"])

/** Users aged from 0 on, and a live query that counts its calls and receives two changes per poll. */
const setUp = Effect.fnUntraced(function* (count: number, options?: Options) {
  const { documents, poll } = (yield* writer(options)).database
  const users = Collection.over(documents, Users)
  yield* users.create
  yield* users.addAll(range(0, count).map((age) => ({ _id: `${age}`, name: `${age}`, age })))
  const calls = { reads: 0, polls: 0 }
  const source: LiveQuery.Source<never> = {
    pacer: yield* Pacer.make,
    read: (query, options) => {
      calls.reads += 1
      return documents.read(query, options)
    },
    openChanges: localChanges((request) => {
      calls.polls += 1
      return poll({ ...request, limit: 2 })
    })
  }
  return { calls, live: LiveQuery.make(source), source, users }
})

const collect = Effect.fnUntraced(function* <A, E>(stream: Stream.Stream<A, E>) {
  const results: Array<A> = []
  yield* Effect.forkScoped(
    Stream.runForEach(stream, (each) => Effect.sync(() => results.push(each)))
  )
  yield* settle
  return results
})
