/** How long events are kept, and what an operator sees. */
import { assert, describe, it } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Metric from "effect/Metric"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import { ListConsumers, SteerConsumer } from "@distri/features/topics/ConsumerServices"
import * as Rules from "@distri/features/topics/pure/Consumer"
import { Events } from "@distri/features/topics/storage"
import { Topic } from "../../src/index.ts"
import { append, appender, Numbers, type Cloud, range, test, until } from "./topics.ts"

const day = 24 * 60

/** Lets `minutes` pass, and then a few checks. Returns the number of stored events. */
const storedAfter = Effect.fnUntraced(function* (cloud: Cloud, minutes: number) {
  cloud.skipMinutes(minutes)
  yield* cloud.publish()
  yield* Effect.sleep("31 seconds")
  return yield* cloud.database.documents.count(Events.collection, {})
})

const gauge = (name: string) =>
  Effect.map(Metric.snapshot, (all) => {
    const series = all.find(
      ({ attributes, id }) => id === name && attributes?.["distri.consumer"] === "b"
    )
    return series?.type === "Gauge" ? Number(series.state.value) : undefined
  })

const forget = ({ client }: Cloud, name: string) =>
  client.call(SteerConsumer, { action: "forget", consumer: `Numbers/${name}` })

describe("retention", () => {
  test("[EV6] a new consumer begins with the events of the last hour", function* (cloud) {
    yield* cloud.publish(1)
    assert.equal(yield* storedAfter(cloud, 50), 1)
    yield* cloud.publish(2)
    assert.equal(yield* storedAfter(cloud, 20), 1)
    yield* cloud.consume(appender("a"))
    assert.deepEqual(yield* cloud.awaitList("a", 1), [2])
    assert.equal(yield* storedAfter(cloud, 60), 0)
  })

  test("[EV6] [EV7] events wait for a consumer that is down for weeks", function* (cloud) {
    yield* cloud.consume(appender("a"))
    const stop = yield* cloud.consume(appender("b"))
    yield* Effect.all([cloud.publish(0), cloud.awaitList("b", 1), stop, cloud.publish(1, 2)])
    assert.equal(yield* storedAfter(cloud, 29 * day), 2)
    assert.equal(yield* storedAfter(cloud, 120), 2)
    assert.match(
      cloud.logged.join("\n"),
      /Warn no node runs .* 2 events.*consumers forget Numbers\/b/
    )
    assert.equal(yield* gauge("distri.consumer.backlog"), 2)
    assert.isAbove((yield* gauge("distri.consumer.lag"))!, 29 * day * 60)
    yield* cloud.consume(appender("b"))
    assert.deepEqual(yield* cloud.awaitList("b", 3), range(3))
  })

  test("[EV9] a renamed consumer does not start, unless it says that it is new", function* (cloud) {
    const stop = yield* cloud.consume(appender("a"))
    yield* Effect.all([cloud.publish(1), cloud.awaitList("a", 1)])
    const stopSibling = yield* cloud.consume(appender("sibling"))
    yield* Effect.all([cloud.awaitList("sibling", 1), stop, stopSibling])
    const refusalOf = (name: string) =>
      Effect.map(Effect.flip(Effect.sandbox(cloud.consume(appender(name)))), Cause.pretty)
    assert.match(yield* refusalOf("b"), /lacks Numbers\/a.*restore the name "a".*from: "oldest"/)
    yield* Effect.all([forget(cloud, "a"), forget(cloud, "sibling")])
    assert.include(yield* refusalOf("c"), "would apply events twice")
    assert.deepEqual([yield* cloud.list("b"), yield* cloud.list("c")], [[], []])
    yield* cloud.consume(Numbers.consume("d", (each) => append("d", each), { from: "oldest" }))
    assert.deepEqual(yield* cloud.awaitList("d", 1), [1])
  })

  test("[EV9] a consumer hands over to a new name at a time, and each event applies once", function* (cloud) {
    const stopFirst = yield* cloud.consume(appender("a"))
    yield* Effect.all([cloud.publish(1), cloud.awaitList("a", 1), stopFirst, cloud.publish(2)])
    const handover = DateTime.makeUnsafe((yield* Clock.currentTimeMillis) + 5000)
    const stopOld = yield* cloud.consume(
      Numbers.consume("a", (each, { time }) =>
        DateTime.isLessThan(time, handover) ? append("a", each) : Effect.void
      )
    )
    const renamed = Numbers.consume("b", (each, { time }) =>
      DateTime.isLessThan(time, handover) ? Effect.void : append("a", each)
    )
    const stopNew = yield* cloud.consume(renamed)
    yield* Effect.all([cloud.publish(3), Effect.sleep(5000), cloud.publish(4), Effect.sleep(1000)])
    yield* Effect.all([stopOld, stopNew, cloud.publish(5), forget(cloud, "a")])
    yield* cloud.consume(Numbers.consume("b", (each) => append("a", each)))
    assert.deepEqual(yield* cloud.awaitList("a", 5), [1, 2, 3, 4, 5])
  })

  test("[EV7] only an operator forgets a consumer, which repeats nothing if it returns", function* (cloud) {
    const stop = yield* cloud.consume(appender("b"))
    yield* Effect.all([cloud.publish(0), cloud.awaitList("b", 1), stop, cloud.publish(1)])
    assert.equal(yield* storedAfter(cloud, 400 * day), 1)
    assert.equal(yield* storedAfter(cloud, 120), 1)
    yield* forget(cloud, "b")
    assert.equal(yield* storedAfter(cloud, 1), 0)
    yield* Effect.all([cloud.publish(2), cloud.consume(appender("b"))])
    assert.deepEqual(yield* cloud.awaitList("b", 2), [0, 2])
    assert.equal((yield* cloud.client.call(ListConsumers, undefined))[0]!.state, "idle")
  })

  it("[EV6] many events are kept for a minute, and none is deleted that a version lacks", () => {
    const time = { nowMs: 10_000_000, logMs: 10_000_000 }
    const before = (events: number, bytes: number, at = time) =>
      Rules.deletableBeforeMs([], { events, bytes }, at)
    assert.deepEqual([before(9, 9), before(100_001, 9), before(9, 1e8)], [6.4e6, 9.94e6, 9.94e6])
    assert.equal(before(9, 9, { ...time, logMs: 5 }), 5)
  })
})

test("[WF93] the list of consumers masks the next event and its failure", function* (cloud) {
  const Cards = Topic.make("Cards", Schema.Redacted(Schema.String))
  yield* cloud.consume(Cards.consume("a", (card) => Effect.die(`bad ${Redacted.value(card)}`)))
  yield* cloud.run(function* () {
    yield* Cards.publish(Redacted.make("hunter2"))
  })
  const status = Effect.map(cloud.client.call(ListConsumers, undefined), ([first]) => first)
  yield* until(Effect.map(status, (first) => first?.failure !== undefined))
  const { failure, next } = (yield* status)!
  assert.deepEqual([next!.json, failure!.message], ['"***"', "bad ***"])
})

test(
  "`database: nodes` hides the consumers from clients",
  function* ({ client }) {
    assert.equal((yield* Effect.flip(client.call(ListConsumers, undefined)))._tag, "NotAuthorized")
  },
  { database: "nodes" }
)
