/** What ends a serial run, and what happens to a mutation that keeps losing. */
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { fit } from "@distri/functions/mutations/pure/Contention"
import type { DeadlineExceeded } from "@distri/rpc/request/RpcError"
import { compute } from "../../../harness/simulated.ts"
import { long } from "../../../harness/tags.ts"
import { type Body, bodyOf, type Cloud, items, many, RunToo, test } from "./mutations.ts"
import * as Topics from "./topics.ts"

const addTea = bodyOf(items.add({ _id: "tea", count: 0 }))
const increment = items.update("tea", { inc: { count: 1 } })

/** Reads the document, runs `step`, and writes the document. */
const around = (step: Effect.Effect<unknown, unknown, unknown>) => {
  const counter = { runs: 0, body: undefined! as Body }
  counter.body = function* () {
    counter.runs += 1
    const { count } = yield* items.getOrFail("tea")
    yield* step
    yield* items.update("tea", { set: { count: count + 1 } })
  }
  return counter
}

const keyed = { timeout: "60 seconds", idempotencyKey: "k" } as const

const losers = [
  ["outlasts its turns", 6000, 3, /paused for \d+ ms/, (it: Cloud) => it.run(bodyOf(increment))],
  [
    "loses to direct writes",
    300,
    6,
    /direct writes/,
    (it: Cloud) => it.stored.update("tea", { inc: { count: 1 } })
  ]
] as const

for (const [name, pauseMs, runs, cause, write] of losers)
  long(test)(`[FN67] a mutation that ${name} is stopped and named`, function* (cloud) {
    yield* cloud.run(addTea)
    const slow = around(Effect.sleep(pauseMs))
    const call = cloud.client.call(RunToo, cloud.payloadOf(slow.body), keyed)
    const writing = Effect.forever(Effect.delay(write(cloud) as Effect.Effect<unknown>, 200))
    const error = (yield* Effect.raceFirst(Effect.flip(call), writing)) as DeadlineExceeded
    assert.include(error.message, `RunToo was stopped after ${runs} conflicts`)
    assert.deepEqual([error.service, error.idempotencyKey, slow.runs], ["RunToo", "k", runs])
    const lines = cloud.takeLog().match(/RunToo has had .*/g)!
    assert.lengthOf(lines, 1)
    assert.match(lines[0], cause)
    assert.isNull(yield* call)
  })

long(Topics.test)("[FN62] a consumer waits for the turn of a slow mutation", function* (cloud) {
  yield* cloud.run(addTea)
  yield* cloud.consume(Topics.Numbers.consume("counter", () => increment))
  yield* Effect.forkChild(Effect.forever(Effect.delay(cloud.publish(0), 50)))
  yield* Effect.sleep(500)
  const slow = around(Effect.sleep(300))
  yield* cloud.run(slow.body)
  assert.isAtMost(slow.runs, 4)
})

for (const [name, step] of Object.entries({
  "90 writes": Effect.replicateEffect(
    Effect.suspend(() => items.add({ count: 0 })),
    90
  ),
  "20,000 steps": Effect.replicateEffect(Effect.sync(Object), 10_000)
}))
  test(`[FN68] a handler with ${name} stays serial`, function* (cloud) {
    yield* cloud.run(addTea)
    const counter = around(step)
    yield* many(5, cloud.run(counter.body))
    assert.equal(counter.runs, 5)
  })

test("[FN68] a handler of 3 ms returns to the serial path after a pause", function* (cloud) {
  yield* cloud.run(addTea)
  const counter = around(
    Effect.andThen(
      compute(3),
      Effect.suspend(() => items.find({ filter: { code: "x" } }))
    )
  )
  yield* Effect.replicateEffect(cloud.run(counter.body), 150)
  yield* cloud.run(bodyOf(Effect.sleep(1)))
  yield* cloud.run(counter.body)
  counter.runs = 0
  yield* many(10, cloud.run(counter.body))
  assert.equal(counter.runs, 10)
})

it("[FN66] too many keys become their collection, instead of being dropped", () => {
  const lines = Array.from({ length: 40 }, (_, at) => `lines/${at}`)
  assert.sameMembers([...fit([...lines, "orders/1"])], ["lines/", "orders/1"])
})

long(test)(
  "[FN66] [FN1] a mutation commits once if the leader with its turn crashes",
  function* (cloud) {
    yield* cloud.run(addTea)
    const writing = Effect.forever(Effect.delay(cloud.run(bodyOf(increment)), 50))
    yield* Effect.forkChild(Effect.andThen(Effect.sleep(1200), cloud.leader.crash))
    const slow = around(Effect.andThen(Effect.sleep(1000), items.add({ count: 0, shelf: "x" })))
    const call = cloud.client.call(RunToo, cloud.payloadOf(slow.body), keyed)
    // The crash also cuts the client's other connections, so the caller has to ask again with its key.
    const asking = Effect.catchTag(call, "UnknownOutcome", () => Effect.delay(call, 1000))
    yield* Effect.raceFirst(asking, writing)
    assert.equal(yield* cloud.stored.count({ shelf: "x" }), 1)
    assert.isAtMost(slow.runs, 10)
    assert.isAbove(slow.runs, 2)
  },
  { size: 3 }
)
