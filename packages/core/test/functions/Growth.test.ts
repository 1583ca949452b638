/** What a handler meets only with much data. */
import { assert, describe } from "@effect/vitest"
import { Clock, Duration, Effect, Schedule, Schema, Stream } from "effect"
import { long, onPostgres } from "../../../harness/tags.ts"
import { Collection, db } from "../../src/index.ts"
import { type Body, bodyOf, type Cloud, items, Look, look, test } from "./mutations.ts"
import * as Topics from "./topics.ts"

const make = (length: number, text = "") => Array.from({ length }, () => ({ count: 0, text }))
const texts = (length: number) => Array.from({ length }, (_, at) => String(at))
const times = <A, E, R>(count: number, step: Effect.Effect<A, E, R>) =>
  Effect.replicateEffect(step, count, { discard: true })

describe("a timer in a query", () => {
  test("[FN26] never fires beside a read, however long that pauses", function* (cloud) {
    const clock = yield* Clock.Clock
    const step = Effect.andThen(clock.sleep(Duration.millis(300)), items.count())
    const slow = Effect.as(times(5, step), "read")
    const timed = [
      Effect.timeout(slow, 1),
      Effect.timeoutOrElse(slow, { duration: 50, orElse: () => Effect.succeed("late") }),
      Effect.raceFirst(Effect.delay(Effect.succeed("late"), 10), slow)
    ]
    for (const each of timed) {
      assert.equal(yield* look(cloud, bodyOf(each)), "read")
      assert.equal(yield* cloud.run(bodyOf(Look.run(cloud.payloadOf(bodyOf(each))))), "read")
    }
  })

  onPostgres(test)("[FN26] never fires while a read loads documents", function* (cloud) {
    yield* cloud.stored.addAll(make(300))
    assert.equal(yield* look(cloud, bodyOf(Effect.timeout(items.count({ count: 0 }), 1))), 300)
  })

  test("[FN26] is a defect if the query waits for it", function* (cloud) {
    const waiting = [
      Effect.timeout(Effect.never, "1 hour"),
      Effect.delay(items.count(), "1 hour"),
      Effect.retry(items.getOrFail("absent"), Schedule.spaced(10))
    ]
    for (const each of waiting) {
      assert.equal(yield* look(cloud, bodyOf(each)), "ServiceFailed")
      assert.include(cloud.takeLog(), "a query cannot read the time or sleep")
    }
  })
})

class Teams extends Collection.make("teams", {
  document: Schema.Struct({ _id: Schema.String, members: Schema.Array(Schema.String) }),
  indexes: [{ name: "members", keys: ["members"] }]
}) {}

describe("half of a limit", () => {
  const warnsOnce = Effect.fnUntraced(function* (
    cloud: Cloud,
    call: Effect.Effect<unknown>,
    warning: RegExp
  ) {
    assert.notInclude(yield* Effect.replicateEffect(call, 2), "ServiceFailed", String(warning))
    const lines = cloud.takeLog().split("\n")
    assert.lengthOf(
      lines.filter((line) => warning.test(line) && /, and fails beyond \d+; \w/.test(line)),
      1,
      `${warning} in ${lines}`
    )
  })

  onPostgres(test)("[FN27] is logged once, with the handler and the cure", function* (cloud) {
    const run = (step: Effect.Effect<unknown, unknown, unknown>) => cloud.run(bodyOf(step))
    const text = "x".repeat(240_000)
    yield* run(Effect.andThen(items.addAll(make(1, text)), times(500, items.count({ code: "a" }))))
    assert.notInclude(cloud.takeLog(), "fails beyond")
    const list = Effect.asVoid(items.find({ filter: { _id: { $in: texts(5001) } } }))
    const large = bodyOf(Effect.succeed(text + text))
    const cases: ReadonlyArray<readonly [Effect.Effect<unknown>, RegExp]> = [
      [run(times(501, items.count({ code: "a" }))), /^Run has 501 reads and writes by filter/],
      [run(Effect.succeed("x".repeat(40_000))), /^Run has 40002 characters/],
      [run(items.addAll(make(2, text))), /^Run has \d+ bytes of writes/],
      [
        run(items.add({ count: 0, text: "x".repeat(270_000) })),
        /^Run, on "items", .* in a document/
      ],
      [run(db(Teams).add({ members: texts(600) })), /^Run, on "teams", has 601 entries/],
      [run(list), /^Run, on "items", has 5001 values/],
      [look(cloud, bodyOf(list)), /^Look, on "items", has 5001 values/],
      [
        Effect.orDie(Stream.runHead(cloud.client.live!(Look, cloud.payloadOf(large)))),
        /^Look has 480002 bytes in a live result/
      ]
    ]
    for (const [call, warning] of cases) yield* warnsOnce(cloud, call, warning)
  })

  long(test)("[FN27] of matches is logged, and the limit names a cure", function* (cloud) {
    const raise = { inc: { count: 1 } }
    const cases = [
      [look, items.find(), "documents in a find"],
      [undefined, items.find(), "documents in a find"],
      [undefined, items.updateAll({}, raise), "matches in an updateAll or deleteAll"],
      [undefined, items.distinct("count"), "documents behind an aggregate"]
    ] as const
    const callOf = ([asQuery, step]: (typeof cases)[number]) =>
      (asQuery ?? ((_: Cloud, body: Body) => cloud.run(body)))(
        cloud,
        bodyOf(Effect.asVoid<unknown, unknown, unknown>(step))
      )
    const fill = yield* Effect.cached(cloud.run(bodyOf(items.addAll(make(5001)))))
    yield* warnsOnce(cloud, fill, /Run has 5001 writes/)
    for (const each of cases)
      yield* warnsOnce(cloud, callOf(each), new RegExp(`has 5001 ${each[2]}`))
    yield* cloud.stored.addAll(make(5000))
    for (const each of cases) {
      assert.equal(yield* callOf(each), "ServiceFailed")
      assert.include(cloud.takeLog(), `may have at most 10000 ${each[2]}`)
    }
    yield* cloud.run(bodyOf(items.deleteAll({}, { limit: 10_000 })))
    assert.deepEqual(
      [cloud.takeLog().includes("fails beyond"), yield* cloud.stored.count()],
      [false, 1]
    )
  })
})

long(test)("[FN24] an updateAll may change more than 4 MiB, also with a limit", function* (cloud) {
  yield* cloud.stored.addAll(make(12, "x".repeat(450_000)))
  for (const options of [{}, { limit: 12 }]) {
    const raise = items.updateAll({}, { inc: { count: 1 } }, options)
    assert.deepEqual(yield* cloud.run(bodyOf(raise)), { matched: 12, modified: 12 })
  }
  assert.equal(yield* cloud.stored.count({ count: 2 }), 12)
})

const says = (cloud: Topics.Cloud, words: RegExp) =>
  Topics.until(Effect.sync(() => cloud.logged.some((line) => words.test(line))))

describe("a consumer that meets a limit", () => {
  onPostgres(Topics.test)("[EV8] names it", function* (cloud) {
    const write = items.addAll(make(4, "x".repeat(250_000)))
    yield* Effect.andThen(
      cloud.consume(Topics.Numbers.consume("big", () => write)),
      cloud.publish(1)
    )
    yield* says(cloud, /Numbers\/big has failed .* at most 921600 bytes of writes.*; do a part/)
  })
})
