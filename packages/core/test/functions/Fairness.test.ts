/** One user who computes without end does not delay the others on a node, and the node says who it is. */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { Client, Database, db, Mutation, Query, Service } from "../../src/index.ts"
import type { Timeshare } from "@distri/rpc/admission/timeshare"
import { Base, NodeServices } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import { compute, simulated } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { as, connect, Items, Me } from "./liveCloud.ts"

const { Finite, Int, String: Text, Struct } = Schema
const items = db(Items)

/** Each makes `reads` reads, and computes for `ms` before each. */
const work = { user: Me, payload: Struct({ reads: Int, ms: Finite }) }
class Report extends Query.make("Report", work) {}
class Gets extends Query.make("Gets", work) {}
class Export extends Service.make("Export", work) {}
class Import extends Mutation.make("Import", work) {}
/** Reads and writes one document, so that its calls conflict. */
class Hot extends Mutation.make("Hot", work) {}
/** Computes after a wait, without a read. */
class Spin extends Service.make("Spin", work) {}

class Bump extends Mutation.make("Bump", { user: Me, payload: Text }) {}
const looking = { payload: Struct({ id: Text, tab: Int, ms: Finite, reads: Int }), success: Int }
class Look extends Query.make("Look", { ...looking, user: Me }) {}
/** Has a guard, so that all users share its runs. */
class Board extends Query.make("Board", { ...looking, user: Me }) {}

const repeat = <R>(
  { ms, reads }: typeof work.payload.Type,
  read: Effect.Effect<unknown, unknown, R>
) =>
  Effect.orDie(Effect.replicateEffect(Effect.andThen(compute(ms), read), reads, { discard: true }))

const some = { filter: { shelf: "none" } }
const countOf = (id: string) =>
  Effect.map(items.get(id), (item) => Option.getOrUndefined(item)?.count ?? 0)
const put = (id: string, count: number) =>
  items.update(id, { set: { count, shelf: "counts" } }, { upsert: true })
const look = (payload: typeof looking.payload.Type) =>
  Effect.andThen(
    repeat(
      payload,
      Effect.suspend(() => items.find(some))
    ),
    () => countOf(payload.id)
  )

const handlersOf = (onNode: (timeshare: Timeshare) => void) =>
  Layer.mergeAll(
    Report.toLayer((payload) => repeat(payload, items.find(some))),
    Gets.toLayer((payload) => repeat(payload, items.get("none"))),
    Export.toLayer(
      Effect.fnUntraced(function* (payload) {
        yield* repeat(payload, (yield* Client).collection(Items).count(some.filter))
      })
    ),
    Import.toLayer((payload) => repeat(payload, items.find(some))),
    Hot.toLayer(function* ({ ms, reads }) {
      const count = yield* countOf("hot")
      yield* compute(ms * reads)
      yield* Effect.orDie(put("hot", count + 1))
    }),
    Spin.toLayer(
      Effect.fnUntraced(function* ({ ms, reads }) {
        onNode((yield* Database).host!.timeshare)
        yield* Effect.sleep(1)
        yield* compute(ms * reads)
      })
    ),
    Bump.toLayer(function* (id) {
      yield* Effect.orDie(put(id, (yield* countOf(id)) + 1))
    }),
    Look.toLayer(look),
    Board.toLayer(() => Effect.succeed(true), look)
  )

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1e6)

const start = Effect.fnUntraced(function* (logs: Array<string>, timeshare: () => Timeshare) {
  yield* (yield* makeNetwork).startAll([1], {
    log: { tick: 100 },
    collections: [Items],
    database: () => true
  })
  const [client, other] = [yield* connect(), yield* connect()]
  yield* client.collection(Items).create
  yield* client.call(Spin, { ms: 0, reads: 0 }).pipe(as("first"))

  /** The longest time from a write of bob until it shows in his live result, of `count` writes. */
  const worstDelay = (query: typeof Look = Look, count = 10) =>
    Effect.gen(function* () {
      const payload = { id: "x", tab: 0, ms: 0.2, reads: 3 }
      yield* client.subscribe(query, payload, () => {})
      yield* client.synced
      let worstMs = 0
      for (let at = 0; at < count; at += 1) {
        const startMs = yield* Effect.delay(nowMs, 200)
        yield* Effect.andThen(client.call(Bump, "x"), client.synced)
        worstMs = Math.max(worstMs, (yield* nowMs) - startMs)
      }
      return worstMs
    }).pipe(Effect.scoped, as("bob"))

  /** Keeps `width` calls in flight. */
  const flood = (
    service: typeof Report,
    payload: typeof work.payload.Type,
    user = "eve",
    width = 32
  ) =>
    Effect.forever(other.call(service, payload)).pipe(
      (calls) => Effect.replicateEffect(calls, width, { concurrency: "unbounded" }),
      as(user),
      Effect.forkScoped
    )

  const followMany = (query: typeof Look, count: number) =>
    Effect.forEach(
      Array.from({ length: count }, (_, at) => count - 1 - at),
      (tab) => other.subscribe(query, { id: "x", tab, ms: tab ? 2 : 0.2, reads: 3 }, () => {})
    ).pipe(as("eve"))

  /** The part of the node's time that `user` gets during `effect`. */
  const partOf = Effect.fnUntraced(function* (
    user: string,
    effect: Effect.Effect<unknown, unknown>
  ) {
    const usedMs = () =>
      timeshare()
        .usage()
        .parties.find(({ party }) => party === `user ${user}`)?.ms ?? 0
    const [beforeMs, startMs] = [usedMs(), yield* nowMs]
    yield* effect
    return (usedMs() - beforeMs) / ((yield* nowMs) - startMs)
  })
  return { client, flood, followMany, logs, other, partOf, timeshare: timeshare(), worstDelay }
})

type Step = Effect.Effect<unknown, unknown, Scope.Scope>
const Services = RpcGroup.make(Report, Gets, Export, Import, Hot, Spin, Bump, Look, Board)

const test = (
  name: string,
  body: (cloud: Effect.Success<ReturnType<typeof start>>) => Generator<Step, void, never>
) =>
  simulated(name, () => {
    const logs: Array<string> = []
    let timeshare: Timeshare
    const layer = Layer.mergeAll(
      handlersOf((found) => (timeshare = found)),
      Layer.succeed(NodeServices, Services as never),
      Logger.layer([Logger.make(({ message }) => logs.push(String(message)))])
    )
    return Effect.flatMap(
      start(logs, () => timeshare),
      (cloud) => Effect.gen(() => body(cloud))
    ).pipe(Effect.scoped, Effect.provide(layer as Layer.Layer<never>), Effect.provide(Base))
  })

const report = { reads: 100, ms: 0.5 }

for (const [service, payload] of [
  [Report, report],
  [Gets, { reads: 1000, ms: 0.05 }],
  [Export, report],
  [Import, report],
  [Hot, { reads: 1, ms: 4 }]
] as const)
  long(test)(
    `[FA1] 32 calls of ${service._tag} do not delay another user's writes and live results`,
    function* (cloud) {
      const quietMs = yield* cloud.worstDelay(Look, 3)
      yield* cloud.flood(service as never, payload)
      assert.isAbove(yield* cloud.partOf("eve", cloud.worstDelay(Look, 3)), 0.2)
      assert.isBelow(yield* cloud.worstDelay(), 3 * quietMs)
    }
  )

long(test)(
  "[FA1] a user's live results do not starve behind that user's own calls",
  function* (cloud) {
    const quietMs = yield* cloud.worstDelay(Look, 3)
    yield* cloud.flood(Report, report, "bob")
    yield* Effect.sleep(1000)
    assert.isBelow(yield* cloud.worstDelay(), 3.5 * quietMs)
  }
)

test("[FA1] long work gets on while short work fills the turns of the event loop", function* (cloud) {
  yield* cloud.flood(Report, report)
  yield* Effect.forkScoped(Effect.forever(compute(30)))
  assert.isAbove(yield* cloud.partOf("eve", Effect.sleep(3000)), 0.2)
})

test("[FA2] a user has the node alone, a quarter of it beside another, and then all again", function* ({
  flood,
  partOf,
  worstDelay
}) {
  // The node must forget the user who has opened it.
  yield* Effect.sleep(2000)
  yield* flood(Report, report)
  // A simulated turn of the event loop takes as long as a slice of long work.
  assert.isAbove(yield* partOf("eve", Effect.sleep(1000)), 0.45)
  assert.closeTo(yield* partOf("eve", worstDelay()), 0.25, 0.03)
  yield* Effect.sleep(2000)
  assert.isAbove(yield* partOf("eve", Effect.sleep(1000)), 0.45)
})

test("[FA2] calls that never read start only as their user's share allows", function* (cloud) {
  yield* cloud.flood(Spin as never, { reads: 1, ms: 10 }, "eve", 4)
  assert.isBelow(yield* cloud.partOf("eve", cloud.worstDelay()), 0.4)
})

long(test)(
  "[FA2] two heavy users get equal parts, however many calls each makes",
  function* (cloud) {
    yield* cloud.flood(Report, report, "eve", 32)
    yield* cloud.flood(Report, report, "ada", 2)
    yield* Effect.sleep(3000)
    const parts = yield* Effect.forEach(["eve", "ada"], (user) =>
      cloud.partOf(user, Effect.sleep(1000))
    )
    assert.closeTo(parts[0]!, parts[1]!, 0.08)
  }
)

for (const query of [Look, Board as never as typeof Look])
  test(`[FA3] many live runs of ${query._tag} do not delay another user's, shared or not`, function* (cloud) {
    const quietMs = yield* cloud.worstDelay(query, 3)
    yield* cloud.followMany(query, 150)
    // The first runs, and then those after each write.
    assert.isBelow(yield* cloud.worstDelay(query, 5), 3 * quietMs)
    yield* cloud.other.synced
    assert.isBelow(yield* cloud.worstDelay(query, 5), 3 * quietMs)
  })

test("[FA5] the log names a heavy user and the service once, and no other user", function* (cloud) {
  yield* cloud.flood(Report, report, "eve\n")
  yield* cloud.worstDelay(Look, 30)
  const lines = cloud.logs.filter((line) => line.includes("exceeds a fair share"))
  assert.lengthOf(lines, 1)
  assert.match(lines[0]!, /^user eve\\n exceeds .* most of it in Report\. .* Make Report cheaper/)
  assert.notInclude(lines[0]!, "guest")
})

test("[FA6] the account has a handler's own time, also after a wait, and the longest stretch", function* ({
  client,
  timeshare
}) {
  const stretches: Array<unknown> = []
  timeshare.onLongStretch(({ ms, ...who }) => stretches.push({ ...who, ms: Math.round(ms) }))
  const calls = [
    client.call(Spin, { reads: 1, ms: 300 }).pipe(as("eve")),
    client.call(Report, report).pipe(as("ada")),
    client.call(Export, { reads: 20, ms: 1 }).pipe(as("bob"))
  ]
  yield* Effect.all(calls, { concurrency: "unbounded" })
  const { longest, parties, services } = timeshare.usage()
  const expected = ["user eve Spin 300", "user ada Report 50", "user bob Export 20"]
  for (const top of [parties, services])
    assert.deepEqual(
      top.map(({ ms, party, service }) => `${party} ${service} ${Math.round(ms)}`),
      expected
    )
  assert.include(longest, { party: "user eve", service: "Spin" })
  assert.deepEqual(stretches, [{ party: "user eve", service: "Spin", ms: 300 }])
})

test("[FA7] a live run that has only waited is neither stopped nor given advice", function* (cloud) {
  const follow = Effect.fnUntraced(function* (reads: number) {
    const payload = { id: "y", tab: 0, ms: 1, reads }
    const { current } = yield* cloud.other.subscribe(Look, payload, () => {}).pipe(as("eve"))
    yield* cloud.other.synced
    return [current()?._tag, cloud.logs.filter((line) => line.includes("for a live run")).length]
  })
  yield* cloud.flood(Report, report)
  yield* Effect.forkScoped(cloud.worstDelay(Look, 100))
  const startMs = yield* Effect.delay(nowMs, 1000)
  assert.deepEqual(yield* follow(200), ["Success", 0])
  assert.isAbove((yield* nowMs) - startMs, 1200)
  assert.deepEqual(yield* follow(600), ["Success", 1])
})

test("[FN14] a live run is stopped after a second of its own work", function* ({ client }) {
  const payload = { id: "y", tab: 0, ms: 1, reads: 1500 }
  const { current } = yield* client.subscribe(Look, payload, () => {}).pipe(as("eve"))
  yield* client.synced
  assert.equal(current()?._tag, "Failure")
})
