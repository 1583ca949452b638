/** Tests reads with `bounded` consistency. */
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as TestClock from "effect/testing/TestClock"
import { type Caller, CallFailed } from "@distri/log/protocol/RaftTransport"
import { LogBarrier } from "@distri/log/protocol/LogServices"
import { follower, writer } from "./nodes.ts"

const second = { consistency: "bounded", maxLag: "1 second", timeout: "2 seconds" } as const

it.effect(
  "[DB23] a bounded read contacts the leader once per maxLag, and then sees new writes",
  () =>
    Effect.gen(function* () {
      const { call, database } = yield* writer()
      yield* database.documents.execute({ _tag: "CreateCollection", collection: "a" })
      let asked = 0
      const counted: Caller = (service, payload) => {
        if (service._tag === LogBarrier._tag) asked += 1
        return call(service, payload)
      }
      const replica = yield* follower(counted)
      yield* passing
      assert.strictEqual(yield* replica.documents.count("a", undefined, second), 0)
      const askedFirst = asked
      yield* database.documents.execute({ _tag: "AddDocument", collection: "a", document: {} })
      yield* replica.documents.count("a", undefined, second)
      assert.strictEqual(asked, askedFirst)
      yield* TestClock.adjust("2 seconds")
      assert.strictEqual(yield* replica.documents.count("a", undefined, second), 1)
      assert.strictEqual(asked, askedFirst + 1)
    }).pipe(Effect.scoped)
)

it.effect("[DB23] a partitioned node serves bounded reads only within maxLag", () =>
  Effect.gen(function* () {
    const replica = yield* cutOff
    assert.strictEqual(yield* replica.documents.count("a", undefined, second), 0)
    yield* TestClock.adjust("2 seconds")
    const late = yield* Effect.flip(replica.documents.count("a", undefined, second))
    assert.strictEqual(late._tag, "Unavailable")
  }).pipe(Effect.scoped)
)

it.effect("[DB23] rerunning a bounded read checks its lag again", () =>
  Effect.gen(function* () {
    const replica = yield* cutOff
    const get = replica.documents.get("a", "1", second)
    assert.isTrue(Option.isNone(yield* get))
    yield* TestClock.adjust("2 seconds")
    assert.strictEqual((yield* Effect.flip(get))._tag, "Unavailable")
  }).pipe(Effect.scoped)
)

it.effect("[DB23] the time in which the machine was suspended is part of the lag", () =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    let asleepMs = 0
    const wall = { currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe() + asleepMs }
    const machine: Clock.Clock = Object.assign(Object.create(clock), wall)
    yield* Effect.gen(function* () {
      const replica = yield* cutOff
      assert.strictEqual(yield* replica.documents.count("a", undefined, second), 0)
      asleepMs = 3600_000
      const read = yield* Effect.forkChild(
        Effect.flip(replica.documents.count("a", undefined, second))
      )
      yield* TestClock.adjust("2 seconds")
      assert.strictEqual((yield* Fiber.join(read))._tag, "Unavailable")
    }).pipe(Effect.provideService(Clock.Clock, machine))
  }).pipe(Effect.scoped)
)

/** Advances the clock slowly in the background, so that a replica can find its cloud. */
const passing = TestClock.adjust("1 millis").pipe(
  Effect.andThen(Effect.yieldNow),
  Effect.forever,
  Effect.forkScoped
)

/** A replica that was up to date a moment ago, and is now partitioned. */
const cutOff = Effect.gen(function* () {
  const { call, database } = yield* writer()
  yield* database.documents.execute({ _tag: "CreateCollection", collection: "a" })
  let broken = false
  const replica = yield* follower((service, payload) =>
    Effect.suspend(() =>
      broken ? Effect.fail(new CallFailed({ started: false })) : call(service, payload)
    )
  )
  yield* passing
  yield* replica.documents.count("a", undefined, second)
  broken = true
  return replica
})
