/** The reads of `db`, and calls of queries. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Context, Effect, Fiber, Layer, Logger, Random, Schema, Stream } from "effect"
import { RpcClient, RpcGroup, RpcMiddleware } from "effect/rpc"
import { shareBarrier } from "@distri/database/node/replica/sharedBarrier"
import {
  CloudNode,
  Collection,
  CurrentRequest,
  CursorInvalid,
  db,
  Mutation,
  PeerIdentity,
  Query,
  User
} from "../../src/index.ts"
import { address, Base, startClient } from "../../../harness/cloud.ts"
import { simulated } from "../../../harness/simulated.ts"
import { long, onPostgres } from "../../../harness/tags.ts"

const { Int, String: Text } = Schema

class Me extends User.make("Me", Schema.Struct({ id: Text })) {}
class Denied extends Schema.TaggedError<Denied>()("Denied", {}) {}
class Audit extends RpcMiddleware.Service<Audit>()("Audit") {}
class Currency extends Context.Service<Currency, string>()("Currency") {}

class Items extends Collection.make("items", {
  document: Schema.Struct({ _id: Text, shelf: Text, count: Int }),
  open: true
}) {}
const items = db(Items)

type Body = () => Effect.Effect<unknown, any, any>
const anything = { user: Me, success: Schema.Json, error: Schema.Union([Denied, CursorInvalid]) }
class Read extends Query.make("Read", anything) {}
class Write extends Mutation.make("Write", anything) {}
class Total extends Query.make("Total", { user: Me, payload: Text, success: Int, error: Denied }) {}
class Audited extends Query.make("Audited", { middleware: [Audit] }) {}
class Deep extends Query.make("Deep", { payload: Int, success: Int }) {}
class Absent extends Query.make("Absent") {}

const others = Layer.mergeAll(
  Total.toLayer(
    () => Me.use(({ id }) => (id === "eve" ? new Denied() : Effect.succeed(true))),
    (shelf) =>
      Effect.map(
        items.aggregate({ filter: { shelf }, fields: { sum: { $sum: "count" } } }),
        ([group]) => group?.sum ?? 0
      )
  ),
  Audited.toLayer(() => Effect.void),
  Deep.toLayer((depth) => (depth === 0 ? Effect.succeed(0) : Deep.run(depth - 1)))
)

const counts = (found: any) => found.map(({ count }: any) => count)
const as = (id: string) => Effect.provideService(Me, { id })

/** Starts nodes whose `Read` and `Write` run whatever the test gives to `read` and `write`. */
const start = Effect.fnUntraced(function* (ports: ReadonlyArray<number> = [7401]) {
  let body: Body
  const logged: Array<string> = []
  const handler = () => Effect.map(body(), (value) => value ?? null) as Effect.Effect<never>
  const node = (port: number) =>
    CloudNode.layer(RpcGroup.make(Read, Write), {
      listen: address(port),
      seeds: ports.map(address),
      database: () => true
    }).pipe(
      Layer.provide([Read.toLayer(handler), Write.toLayer(handler), others]),
      Layer.provide(Layer.succeed(Currency, "EUR")),
      Layer.provide(Logger.layer([Logger.make(({ cause }) => logged.push(String(cause)))]))
    )
  yield* Layer.build(Layer.mergeAll(Layer.empty, ...ports.map(node)))
  const client = yield* startClient(ports)
  const use = (next: Body) => Effect.sync(() => (body = next))
  const call =
    (service: typeof Read | typeof Write) =>
    (next: Body, user = "ada") =>
      Effect.andThen(use(next), client.call(service, undefined)).pipe(as(user))
  /** What the node logs for a handler that has a defect. */
  const defectOf = Effect.fnUntraced(function* (effect: Effect.Effect<unknown, { _tag: string }>) {
    assert.strictEqual((yield* Effect.flip(effect))._tag, "ServiceFailed")
    return logged.at(-1)!
  })
  const stored = client.collection(Items)
  const fill = (length: number) =>
    Effect.andThen(
      stored.create,
      stored.addAll(
        Array.from({ length }, (_, at) => ({ _id: `i${at}`, shelf: "ab"[at % 2]!, count: at }))
      )
    )
  return { client, defectOf, fill, read: call(Read), stored, use, write: call(Write) }
})

const test = (
  name: string,
  body: (cloud: Effect.Success<ReturnType<typeof start>>) => Generator<any, void, any>,
  ports?: ReadonlyArray<number>
) =>
  simulated(
    name,
    () =>
      Effect.flatMap(start(ports), (cloud) => Effect.gen(() => body(cloud))).pipe(
        Effect.provide(Base)
      ) as Effect.Effect<void>
  )

describe("a query", () => {
  onPostgres(test)(
    "[FN6] reads one version, also while it waits",
    function* ({ fill, read, stored }) {
      yield* fill(2)
      let resume: (() => void) | undefined
      const wait = Effect.callback<void>((done) => void (resume = () => done(Effect.void)))
      const counts = yield* Effect.forkChild(
        read(() => Effect.all([items.count(), Effect.andThen(wait, items.count())]))
      )
      yield* Effect.repeat(Effect.sleep(10), { until: () => resume !== undefined })
      yield* stored.add({ shelf: "a", count: 0 })
      resume!()
      assert.deepStrictEqual(yield* Fiber.join(counts), [2, 2])
    }
  )

  onPostgres(test)(
    "[FN6] has, on every node, what another client has just written",
    function* ({ fill, stored, use }) {
      yield* fill(0)
      yield* use(() => items.count())
      const reader = yield* startClient([7401, 7402, 7403], 3)
      for (let count = 1; count <= 9; count += 1) {
        yield* stored.add({ shelf: "a", count })
        const node = address(7401 + (count % 3))
        assert.strictEqual(yield* reader.call(Read, undefined, { node }).pipe(as("ada")), count)
      }
    },
    [7401, 7402, 7403]
  )

  test("[FN6] sees its user and its layer, and nothing else of the request", function* ({ read }) {
    const look = Effect.gen(function* () {
      const { deadlineMs, headers } = yield* CurrentRequest
      const caller = (yield* PeerIdentity)._tag
      return [(yield* Me).id, yield* Currency, caller, String(deadlineMs), headers ?? null]
    })
    const seen = yield* read(() => look).pipe(RpcClient.withHeaders({ secret: "1" }))
    assert.deepStrictEqual(seen, ["ada", "EUR", "Anonymous", "Infinity", null])
  })

  test("may not use the time or randomness, and the log says what to do", function* (cloud) {
    const { defectOf, read } = cloud
    for (const effect of [Clock.currentTimeMillis, Effect.sleep(1)])
      assert.include(yield* defectOf(read(() => effect)), "pass the time in the payload")
    assert.include(yield* defectOf(read(() => Random.next)), "pass a seed in the payload")
  })

  test("makes at most 20,000 reads", function* ({ defectOf, read }) {
    const gets = (count: number) =>
      read(() => Effect.replicateEffect(items.get("a"), count, { discard: true }))
    yield* gets(20_000)
    assert.include(yield* defectOf(gets(20_001)), "at most 20000 reads")
  })

  it("refuses a consistency that it does not have", () => {
    assert.throws(() => Query.make("Q", { consistency: "local" as never }), /"linearizable" or/)
  })
})

describe.each(["read", "write"] as const)("db, in a handler that may %s,", (kind) => {
  onPostgres(test)("finds a collection that does not exist empty", function* ({ [kind]: call }) {
    const all = [
      items.find(),
      items.count(),
      items.page(),
      items.aggregate({}),
      items.distinct("shelf")
    ]
    assert.deepStrictEqual(yield* call(() => Effect.all(all)), [[], 0, { documents: [] }, [], []])
  })

  test("gets copies, which it may change", function* ({ client, [kind]: call }) {
    const document = Schema.Struct({ _id: Text, tags: Schema.mutable(Schema.Array(Text)) })
    const Notes = Collection.make("notes", { document, open: true })
    yield* client.collection(Notes).create
    yield* client.collection(Notes).add({ _id: "a", tags: ["x"] })
    const pop = Effect.map(db(Notes).getOrFail("a"), ({ tags }) => tags.pop())
    assert.deepStrictEqual(yield* call(() => Effect.all([pop, pop])), ["x", "x"])
  })

  onPostgres(test)("aggregates, and lists distinct values", function* ({ fill, [kind]: call }) {
    yield* fill(5)
    const sums = items.aggregate({ groupBy: "shelf", fields: { sum: { $sum: "count" } } })
    const shelves = items.distinct("shelf", { count: { $gt: 3 } })
    assert.deepStrictEqual(yield* call(() => Effect.all([sums, shelves])), [
      [
        { _id: "a", sum: 6 },
        { _id: "b", sum: 4 }
      ],
      ["a"]
    ])
  })

  onPostgres(test)(
    "pages without repeating a document",
    function* ({ fill, stored, [kind]: call }) {
      yield* fill(4)
      const page = (cursor?: string) =>
        call(() => items.page({ sort: [["count", -1]], limit: 2, cursor }))
      const first: any = yield* page()
      yield* stored.add({ shelf: "a", count: 9 })
      const second: any = yield* page(first.next)
      const ids = [...first.documents, ...second.documents].map(({ _id }) => _id)
      assert.deepStrictEqual([ids, second.next], [["i3", "i2", "i1", "i0"], undefined])
      assert.instanceOf(yield* Effect.flip(page("made up")), CursorInvalid)
      const otherSort = call(() => items.page({ cursor: first.next }))
      assert.instanceOf(yield* Effect.flip(otherSort), CursorInvalid)
    }
  )

  onPostgres(test)("[QA14] gives a page its total", function* ({ fill, [kind]: call }) {
    yield* fill(4)
    const page = items.page({ filter: { count: { $gte: 1 } }, limit: 1, total: true })
    const sizes = Effect.map(page, ({ documents, total }) => [documents.length, total])
    assert.deepStrictEqual(yield* call(() => sizes), [1, 3])
  })

  onPostgres(test)(
    "[FN19] skips matches before the first page",
    function* ({ fill, [kind]: call }) {
      yield* fill(9)
      const query = { filter: { shelf: "a" }, sort: [["count", -1]], skip: 1, limit: 2 } as const
      const first: any = yield* call(() => items.page({ ...query, total: true }))
      const second: any = yield* call(() => items.page({ ...query, cursor: first.next }))
      assert.deepStrictEqual(
        [counts(first.documents), first.total, counts(second.documents), second.next],
        [[6, 4], 5, [2, 0], undefined]
      )
      const finds = [{ skip: 7 }, { skip: 7, limit: 0 }, { skip: 20_000, sort: query.sort }]
      const found: any = yield* call(() => Effect.forEach(finds, (each) => items.find(each)))
      assert.deepStrictEqual(found.map(counts), [[7, 8], [], []])
    }
  )

  onPostgres(long(test))(
    "finds at most 10,000 documents",
    function* ({ defectOf, fill, stored, [kind]: call }) {
      yield* fill(10_001)
      const length = (limit?: number) =>
        call(() => Effect.map(items.find({ limit }), (all) => all.length))
      assert.strictEqual(yield* length(10_000), 10_000)
      assert.include(yield* defectOf(length()), "10000")
      assert.strictEqual(
        yield* call(() => Effect.map(items.page({ limit: 5000 }), (page) => page.documents.length)),
        1000
      )
      const last = call(() => Effect.map(items.find({ skip: 10_000 }), (all) => all.length))
      if (kind === "write") assert.include(yield* defectOf(last), "with those of skip")
      else {
        assert.strictEqual(yield* last, 1)
        yield* stored.add({ shelf: "a", count: 0 })
        const unsorted = call(() => items.find({ sort: [["count", 1]], skip: 10_001 }))
        assert.include(yield* defectOf(unsorted), "add an index on the sort")
      }
      const total = call(() => items.aggregate({ fields: { n: { $count: {} } } }))
      if (kind === "write") assert.include(yield* defectOf(total), "10000")
      else assert.deepStrictEqual(yield* total, [{ _id: null, n: 10_002 }])
    }
  )

  test("names what is wrong with a read", function* ({ defectOf, fill, [kind]: call }) {
    yield* fill(1)
    const cases: ReadonlyArray<[Body, string]> = [
      [() => items.find({ where: {} } as never), '"where"; did you mean "filter"?'],
      [() => items.aggregate({ group: "shelf" } as never), '"group"; it has filter, groupBy'],
      [() => items.find({ limit: -1 }), "not -1"],
      [() => items.find({ skip: 1.5 }), "the skip of a read is a whole number from 0, and not 1.5"],
      [
        () => items.page({ skip: "2" as never }),
        'the skip of a read is a whole number from 0, and not "2"'
      ],
      [() => items.page({ offset: 2 } as never), '"offset"; did you mean "skip"?'],
      [() => items.get(undefined as never), "an id is a string"],
      [() => items.count({ count: { $greater: 1 } } as never), "$greater"],
      [() => items.aggregate({ fields: { n: { $median: "count" } } } as never), "fields.n"]
    ]
    for (const [body, cause] of cases) assert.include(yield* defectOf(call(body)), cause)
  })

  test("runs a query with its guard, as the same user", function* ({ fill, [kind]: call }) {
    yield* fill(5)
    assert.strictEqual(yield* call(() => Total.run("a")), 6)
    assert.instanceOf(yield* Effect.flip(call(() => Total.run("a"), "eve")), Denied)
  })

  test("refuses to run a query that it cannot run", function* ({ defectOf, [kind]: call }) {
    assert.include(yield* defectOf(call(() => Absent.run())), "provide Absent.toLayer")
    assert.include(yield* defectOf(call(() => Audited.run())), "would skip the middleware")
    assert.strictEqual(yield* call(() => Deep.run(31)), 0)
    assert.include(yield* defectOf(call(() => Deep.run(32))), "only 32 levels")
  })
})

describe("the reads of a query that a handler runs", () => {
  onPostgres(test)(
    "[FN2] see the mutation's writes, and are validated",
    function* ({ fill, write }) {
      yield* fill(0)
      const addIfLow = Effect.gen(function* () {
        if ((yield* Total.run("a")) < 3) yield* items.add({ shelf: "a", count: 1 })
        return yield* Total.run("a")
      })
      const totals = yield* Effect.replicateEffect(
        write(() => addIfLow),
        6,
        { concurrency: 6 }
      )
      assert.deepStrictEqual(totals.toSorted(), [1, 2, 3, 3, 3, 3])
    }
  )

  onPostgres(test)("[FN8] keep a live query current", function* ({ client, fill, stored, use }) {
    yield* fill(5)
    yield* use(() => Total.run("a"))
    const totals = client.live!(Read, undefined).pipe(
      Stream.map(({ value }: { readonly value: unknown }) => value),
      Stream.tap((value) => Effect.when(stored.delete("i4"), Effect.succeed(value === 6))),
      Stream.take(2)
    )
    assert.deepStrictEqual(yield* Stream.runCollect(totals).pipe(as("ada")), [6, 2])
  })
})

simulated("[FN6] reads share a barrier only if it begins after all of them", () =>
  Effect.gen(function* () {
    let barriers = 0
    const latest = yield* shareBarrier(() => Effect.delay(Effect.succeed(++barriers as never), 10))
    const results = yield* Effect.all([latest, latest, Effect.delay(latest, 5)], { concurrency: 3 })
    assert.deepStrictEqual<unknown>(results, [1, 1, 2])
  })
)
