// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { brief } from "./leaky.ts"
import { start } from "./unrulyNode.ts"

/** `next` runs an action to one of its ends, and returns what the following call sees. */
const startWith = Effect.fnUntraced(function* (pool: "leaky" | "leakyWithHandles") {
  const { act, grace, logged } = yield* start(pool)
  const next = (payload: string) =>
    Effect.andThen(
      payload.endsWith("/interruption")
        ? Effect.raceFirst(act(payload), logged("message=started"))
        : Effect.ignore(act(payload)),
      act("nothing")
    )
  return { act, grace, logged, next, first: yield* act("nothing") }
})

for (const pool of ["leaky", "leakyWithHandles"] as const)
  it.live(`[TH4] the next call waits for leftover work, however a call has ended (${pool})`, () =>
    Effect.gen(function* () {
      const { first, grace, next } = yield* startWith(pool)
      grace.isEndless = true
      const endings = [
        "success",
        "failure",
        "defect",
        ...(pool === "leaky" ? ["interruption"] : [])
      ]
      for (const action of Object.keys(brief))
        for (const ending of endings)
          assert.deepEqual(yield* next(`${action}/${ending}`), first, `${action}/${ending}`)
    })
  )

it.live("[TH4] work that does not end replaces its worker, with a warning", () =>
  Effect.gen(function* () {
    const { logged, next } = yield* startWith("leakyWithHandles")
    for (const payload of [
      "parkedFiber",
      "reply",
      "replyAfterRace",
      "replyWithTimerAfterRace",
      "replyAfterAbort",
      "ownTimeout",
      "callbackAfterOwnTimeout",
      "interval/failure"
    ]) {
      assert.equal((yield* next(payload)).unfinished, 0, payload)
      assert.include(yield* logged("is replaced"), "start background work in the layer")
    }
  })
)

it.live("[TH4] an interrupted call may still get a reply on any connection", () =>
  Effect.gen(function* () {
    const { first, next } = yield* startWith("leakyWithHandles")
    assert.notEqual((yield* next("nothing/interruption")).worker, first.worker)
  })
)

it.live("[TH4] the next call waits for a command that a successful call has not awaited", () =>
  Effect.gen(function* () {
    const { first, grace, next } = yield* startWith("leaky")
    grace.isEndless = true
    assert.deepEqual(yield* next("command"), first)
  })
)

it.live("[TH5] an error of an earlier call's interval does not fail the running call", () =>
  Effect.gen(function* () {
    const { act, grace, logged } = yield* startWith("leaky")
    grace.isEndless = true
    for (const action of ["throwLater", "rejectLater"]) {
      const before = yield* act(action)
      assert.deepEqual(yield* act("awaitLateError"), before, action)
      assert.notEqual((yield* act("nothing")).worker, before.worker)
      assert.include(yield* logged("an idle thread"), "from an earlier call")
    }
  })
)

it.live("[TH4] [TH5] a late rejection fails neither its own call nor the next", () =>
  Effect.gen(function* () {
    const { act, first, grace, logged } = yield* startWith("leaky")
    grace.isEndless = true
    assert.deepEqual(yield* act("rejection"), first)
    assert.notEqual((yield* act("nothing")).worker, first.worker)
    assert.include(yield* logged("an idle thread"), "too late")
  })
)

it.live("[TH18] a timeout that has lost a Promise.race keeps its worker", () =>
  Effect.gen(function* () {
    const { first, next } = yield* startWith("leakyWithHandles")
    for (const payload of ["raceTimeout", "clearedRaceTimeout", "clearedRaceTimeout/failure"])
      assert.deepEqual(yield* next(payload), first, payload)
  })
)

it.live("[TH18] long-lived handles keep their worker, also if a call opens them", () =>
  Effect.gen(function* () {
    const { act, first, grace, next } = yield* startWith("leakyWithHandles")
    grace.isEndless = true
    for (const action of "lazySocket lazyInterval lazyFiber lazyPool fetch fetch idleTimer".split(
      " "
    ))
      assert.deepEqual([yield* act(action), yield* act("nothing")], [first, first], action)
    for (const payload of ["idleTimer/failure", "nothing/defect"])
      assert.deepEqual(yield* next(payload), first, payload)
  })
)
