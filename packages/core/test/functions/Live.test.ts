/** Live queries on one node: what is run again, what is shared, and the client's API. */
import { assert, describe } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as Tracer from "effect/Tracer"
import { LiveService, type Subscribe } from "@distri/functions/protocol/LiveService"
import { type FullClient, MemoryTransport, type Query } from "../../src/index.ts"
import { keyOf, nothing } from "../../../harness/callers.ts"
import { long, onPostgres } from "../../../harness/tags.ts"
import {
  as,
  connect,
  Count,
  follow,
  ForShop,
  Guarded,
  Items,
  Odd,
  Pop,
  Role,
  scrape,
  settle,
  shown,
  test,
  Top,
  Totals,
  values
} from "./liveCloud.ts"

describe("what is run again", () => {
  onPostgres(test)(
    "[FN8] only a change in what was read repeats the run",
    function* ({ client, runsOf, stored }) {
      yield* stored.addAll([5, 4].map((count) => ({ _id: `a${count}`, shelf: "a", count })))
      const [one, two] = yield* Effect.all([follow(client, Top, "a"), follow(client, Top, "a")])
      yield* client.synced
      yield* stored.add({ shelf: "b", count: 9 })
      yield* stored.add({ _id: "a1", shelf: "a", count: 1 })
      yield* client.synced
      assert.equal(runsOf("top"), 1)
      yield* Effect.andThen(stored.update("a5", { inc: { count: 1 } }), client.synced)
      yield* Effect.andThen(stored.delete("a4"), client.synced)
      yield* Effect.andThen(stored.drop, client.synced)
      assert.deepEqual([one, runsOf("top")], [[["a5", "a4"], ["a5", "a1"], []], 4])
      assert.deepEqual(two, one)
    }
  )

  test("[FN8] a slow run is repeated for the changes that it has missed, and no others", function* ({
    client,
    runsOf,
    set
  }) {
    const [x, y] = yield* Effect.forEach(["x", "y"], (id) => follow(client, Count, { id, ms: 500 }))
    yield* Effect.andThen(settle, set("x", 1))
    yield* Effect.sleep("2 seconds")
    assert.deepEqual([x, y, runsOf("count x"), runsOf("count y")], [[0, 1], [0], 2, 1])
  })

  test(
    "[FN8] with too many changes to keep, every run is repeated",
    function* ({ client, runsOf, stored }) {
      const seen = yield* Effect.all([
        follow(client, Count, { id: "x", ms: 500 }),
        follow(client, Top, "a")
      ])
      yield* settle
      yield* stored.addAll(["x", "y", "z"].map((_id) => ({ _id, shelf: "b", count: 1 })))
      yield* Effect.sleep("2 seconds")
      assert.deepEqual([...seen, runsOf("top")], [[0, 1], [[]], 2])
    },
    { limits: { changesMax: 2 } }
  )

  test("[FN7][FN8] a document leaves every kind of read at the version that hides it", function* ({
    client,
    set,
    stored
  }) {
    const until = DateTime.toDateUtc(DateTime.makeUnsafe((yield* Clock.currentTimeMillis) + 300))
    yield* stored.add({ _id: "x", shelf: "a", count: 7, until })
    const screens: Array<string> = []
    const onChange = () => screens.push(JSON.stringify(all.map(({ current }) => shown(current()))))
    const all: Array<Query.Subscription<unknown, unknown>> = yield* Effect.all([
      client.subscribe(Top, "a", onChange),
      ...["get", "count", "sum"].map((how) => client.subscribe(Totals, how, onChange))
    ])
    yield* client.synced
    // Any entry advances the log's time, long before the sweep removes the document.
    yield* Effect.sleep(300)
    yield* client.documents.execute({ _tag: "CreateCollection", collection: "other" })
    yield* client.synced
    assert.deepEqual([...new Set(screens)], ['[["x"],7,1,7]', "[[],0,0,0]"])
    yield* Effect.andThen(set("x", 2), client.synced)
    assert.equal(screens.at(-1), "[[],2,1,2]")
  })

  onPostgres(test)(
    "[FN7] [FN15] a document that expires leaves every kind of read at once",
    function* ({ client, stored }) {
      yield* stored.add({ _id: "x", shelf: "a", count: 7 })
      const screen = () => JSON.stringify(all.map(({ current }) => shown(current())))
      const screens = new Set<string>()
      const all: Array<Query.Subscription<unknown, unknown>> = []
      const onChange = () => screens.add(screen())
      all.push(yield* client.subscribe(Top, "a", onChange))
      for (const how of ["get", "count", "sum"])
        all.push(yield* client.subscribe(Totals, how, onChange))
      yield* client.synced
      assert.equal(screen(), '[["x"],7,1,7]')
      screens.clear()
      yield* stored.update("x", { currentDate: { until: 300 } })
      yield* Effect.repeat(Effect.sleep(10), { until: () => screens.size > 0 })
      assert.deepEqual([...screens], ["[[],0,0,0]"])
    }
  )

  test("[FN8] an equal result is not sent again", function* ({ client, runsOf, set }) {
    yield* set("x", 1)
    const frames = yield* framesOf(client, [{ query: "Top", payload: '"counts"' }])
    yield* Effect.andThen(settle, set("x", 2))
    yield* settle
    assert.deepEqual([frames.length, runsOf("top")], [1, 2])
  })
})

/** Subscribes without the client's checks, and collects the outcomes by frame. */
const framesOf = (client: FullClient, asked: ReadonlyArray<Omit<Subscribe, "group" | "id">>) => {
  const subscribe = asked.map((each, id) => ({ id, group: 0, ...each }))
  const requests = Stream.concat(
    Stream.make({ subscribe, unsubscribe: [], sync: [] }),
    Stream.never
  )
  const frames: Array<Array<string>> = []
  return client.stream(LiveService, requests).pipe(
    Stream.runForEach(({ updates }) =>
      Effect.sync(() => frames.push(updates.map(({ ids, outcome }) => `${ids}: ${outcome.json}`)))
    ),
    Effect.forkScoped,
    Effect.as(frames)
  )
}

describe("sharing", () => {
  onPostgres(test)(
    "[FN9] users share a run behind a guard, which is live",
    function* ({ client, runsOf, set, stored }) {
      yield* Effect.all([set("pass/ada", 0), set("pass/bob", 0)])
      const [ada, bob, eve] = yield* Effect.forEach(["ada", "bob", "eve"], (id) =>
        follow(client, Guarded, "a").pipe(as(id))
      )
      yield* client.synced
      yield* client.transaction(function* (tx) {
        yield* tx.collection(Items).delete("pass/bob")
        yield* tx.collection(Items).add({ _id: "secret", shelf: "a", count: 0 })
      })
      yield* client.synced
      assert.deepEqual([ada, bob, eve], [[[], ["secret"]], [[], "Denied"], ["Denied"]])
      assert.deepEqual([runsOf("guard"), runsOf("top")], [4, 2])
      yield* Effect.andThen(stored.add({ _id: "pass/eve", shelf: "b", count: 0 }), client.synced)
      assert.deepEqual([eve, runsOf("top")], [["Denied", ["secret"]], 2])
    }
  )

  test("[FN9] a user without access causes no run of the handler", function* ({ client, runsOf }) {
    const seen = yield* follow(client, Guarded, "a").pipe(as("eve"))
    yield* client.synced
    assert.deepEqual([seen, runsOf("top")], [["Denied"], 0])
  })

  test("[FN9] a run is shared by equal users, however their JSON is written", function* ({
    client,
    runsOf
  }) {
    const users = [
      '{"id":"ada","role":"admin"}',
      '{"role":"admin", "id":"ada", "unknown":1}',
      '{"id":"ada","role":"guest"}'
    ]
    const frames = yield* framesOf(
      client,
      users.map((user) => ({ query: "Role", payload: "null", user }))
    )
    yield* settle
    assert.deepEqual([frames, runsOf("role")], [[['0,1: "admin"', '2: "guest"']], 2])
  })

  test("[FN9] a run cannot alter the payload of the next", function* ({ client, set }) {
    const seen = yield* follow(client, Pop, { tags: ["a", "b"] })
    yield* client.synced
    yield* Effect.andThen(set("x", 1), client.synced)
    assert.deepEqual(seen, ["b"])
  })

  test("[FN11] a subscription passes the checks of a call", function* ({ client }) {
    const seenBy = Effect.fnUntraced(function* (caller: FullClient) {
      const seen = yield* Effect.all([
        follow(caller, Top, "a"),
        follow(caller, ForShop, undefined),
        follow(caller, Role, undefined).pipe(as("ada")),
        follow(caller, Role, undefined)
      ])
      return yield* Effect.as(caller.synced, seen).pipe(Effect.map((all) => all.flat()))
    })
    const no = "NotAuthorized"
    assert.deepEqual(yield* seenBy(client), [[], no, "guest", no])
    for (const [proof, expected] of [
      [keyOf("gateway"), [[], no, "guest", no]],
      [keyOf("shop"), [[], "open", no, no]],
      [nothing, [no, no, no, no]]
    ] as const) {
      const caller = yield* Effect.provide(connect(), MemoryTransport.layerAs(proof))
      assert.deepEqual<unknown>(yield* seenBy(caller), expected)
    }
  })

  test("[FN7] the node refuses what a client would not send", function* ({ client }) {
    const long = "x".repeat(20_000)
    const frames = yield* framesOf(client, [
      { query: "Top", payload: `"${long}"` },
      { query: "Top", payload: "{" },
      { query: "Role", payload: "null", user: JSON.stringify({ id: long, role: "" }) },
      { query: "Top", payload: '"a"', headers: { long } }
    ])
    yield* settle
    assert.lengthOf(frames.flat(), 4)
    for (const update of frames.flat()) assert.include(update, "InvalidPayload")
  })
})

describe("the client", () => {
  long(test)(
    "[FN7] results that need several frames still arrive together",
    function* ({ client, set }) {
      const firsts: Array<string> = []
      const onChange = () =>
        firsts.push(all.map(({ current }) => String(shown(current()))[0]).join(""))
      const all: Array<Query.Subscription<string, unknown>> = yield* Effect.forEach(
        [1, 2, 3],
        (at) => client.subscribe(Odd, `wide${at}`, onChange)
      )
      yield* client.synced
      yield* Effect.andThen(set("x", 0), client.synced)
      assert.deepEqual(firsts, ["000", "000", "000", "111", "111", "111"])
    }
  )

  test("an onChange that throws harms no other subscription", function* ({ client, probe, set }) {
    const count = { id: "x", ms: 0 }
    yield* client.subscribe(Count, count, () => assert.fail("a bug in the page"))
    const seen = yield* follow(client, Count, count)
    yield* client.synced
    yield* Effect.andThen(set("x", 1), client.synced)
    assert.deepEqual(seen, [0, 1])
    assert.lengthOf(
      probe.logs.filter((line) => line.includes("subscription to Count threw")),
      2
    )
  })

  test("a slow reader of live gets the last value, and then the error", function* ({
    client,
    set,
    stored
  }) {
    yield* set("pass/ada", 0)
    const seen: Array<unknown> = []
    const reader = yield* values(client.live(Guarded, "a")).pipe(
      Stream.runForEach((value) =>
        Effect.andThen(
          Effect.sync(() => seen.push(value)),
          Effect.sleep(5000)
        )
      ),
      Effect.flip,
      as("ada"),
      Effect.forkChild
    )
    for (const write of [
      stored.add({ _id: "one", shelf: "a", count: 1 }),
      stored.add({ _id: "two", shelf: "a", count: 2 }),
      stored.delete("pass/ada"),
      stored.delete("two"),
      set("pass/ada", 0)
    ])
      yield* Effect.andThen(settle, write as Effect.Effect<unknown, unknown>)
    assert.equal((yield* Fiber.join(reader))._tag, "Denied")
    assert.deepEqual(seen, [[], ["two", "one"]])
  })

  test("[FN15] synced waits for a slow result, and for none if nothing has changed", function* ({
    client,
    set
  }) {
    yield* client.synced
    const seen = yield* follow(client, Count, { id: "x", ms: 600 })
    yield* client.synced
    assert.deepEqual(seen, [0])
    yield* Effect.all([set("x", 1), Effect.delay(set("x", 2), 300)], { concurrency: 2 })
    yield* client.synced
    assert.equal(seen.at(-1), 2)
    yield* Effect.andThen(set("y", 1), Effect.timeout(client.synced, 100))
  })

  test("[FN15] synced completes when the last subscription ends", function* ({ client }) {
    const waiter = yield* follow(client, Odd, "never").pipe(
      Effect.andThen(Effect.forkDetach(client.synced)),
      Effect.tap(settle),
      Effect.scoped
    )
    yield* Effect.timeout(Fiber.join(waiter), 10)
  })

  test("a quiet stream stays open, and ends with its last subscription", function* ({
    client,
    runsOf
  }) {
    const gauges = Effect.forEach(["streams", "subscriptions", "views"], (name) =>
      scrape(`distri_live_${name}`)
    )
    yield* Effect.scoped(
      Effect.gen(function* () {
        yield* Effect.all([follow(client, Top, "a"), follow(client, Top, "a")])
        yield* Effect.sleep("45 seconds")
        assert.deepEqual([yield* gauges, runsOf("top")], [[[1], [2], [1]], 1])
      })
    )
    yield* settle
    assert.deepEqual([yield* gauges, yield* scrape("distri_live_size")], [[[0], [0], [0]], [0]])
    assert.deepEqual(yield* scrape("distri_live_run_duration_seconds_count", "Top"), [1])
  })

  const spans: Array<Tracer.NativeSpan> = []
  const tracer = Tracer.make({
    span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]!
  })
  test(
    "a subscription is a span until its first result",
    function* ({ client }) {
      yield* Effect.withSpan(follow(client, Top, "a"), "root")
      yield* client.synced
      const [root, sent, served] = spans.filter(({ name }) =>
        ["root", "Top", "distri/Live"].includes(name)
      )
      assert.deepEqual(
        [sent, served].map((span) => [
          span!.kind,
          span!.status._tag,
          Option.getOrThrow(span!.parent).spanId
        ]),
        [
          ["client", "Ended", root!.spanId],
          ["server", "Ended", sent!.spanId]
        ]
      )
    },
    { layer: Layer.succeed(Tracer.Tracer, tracer) }
  )
})
