/** Mutations on three nodes, of which some lag, are cut off or run another release. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Random from "effect/Random"
import { redirect } from "@distri/rpc/request/RequestContext"
import { address } from "../../../harness/cloud.ts"
import { leaderOf } from "../../../harness/network.ts"
import { long } from "../../../harness/tags.ts"
import { type Cloud, Denied, items, Run, test } from "./mutations.ts"

const three = { size: 3 }
const increment = items.update("tea", { inc: { count: 1 } }, { upsert: true })
function* incrementOnly() {
  yield* increment
}
const cutOff = ({ network }: Cloud, port: number) =>
  network.block((from, to) => from === port || to === port)
const heal = ({ network }: Cloud) => network.block(() => false)

for (const [end, outcome] of [
  [new Denied(), "Denied"],
  [Effect.die("a bug"), "ServiceFailed"]
] as const)
  test(
    `[FN1] [FN2] after ${outcome}, an earlier attempt that commits late writes nothing`,
    function* ({ countOf, run }) {
      const [begun, released] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      let isFirst = true
      function* body() {
        if (!isFirst) return yield* end
        isFirst = false
        yield* Effect.all([increment, begun.open, released.await])
      }
      const on = (port: number) => run(body, { idempotencyKey: "k", node: address(port) })
      const late = yield* Effect.forkChild(on(7401))
      assert.equal(yield* Effect.andThen(begun.await, on(7402)), outcome)
      yield* released.open
      assert.deepEqual([yield* Fiber.join(late), yield* countOf("tea")], [outcome, undefined])
    },
    three
  )

test(
  "[FN2] a node that lags does not fail a mutation for what it has not seen",
  function* (cloud) {
    const { port } = cloud.nodes.find((node) => node !== cloud.leader)!
    const seen: Array<boolean> = []
    function* body() {
      seen.push(Option.isSome(yield* items.get("tea")))
      if (!seen.at(-1)) return yield* new Denied()
    }
    yield* cloud.run(body, { node: address(port) })
    yield* cutOff(cloud, port)
    yield* cloud.stored.add({ _id: "tea", count: 0 })
    seen.length = 0
    yield* Effect.forkChild(Effect.delay(heal(cloud), 50))
    assert.deepEqual([yield* cloud.run(body, { node: address(port) }), seen], [null, [false, true]])
  },
  three
)

long(test)(
  "[FN1] [FN5] with the leader cut off, no handler or caller sees a fault, and each call counts once",
  function* (cloud) {
    const failures: Array<unknown> = []
    function* body() {
      yield* Effect.onError(increment, (cause) => Effect.sync(() => failures.push(cause)))
      return yield* Random.next
    }
    const keys = Array.from({ length: 200 }, (_, at) => `${at}`)
    const callAll = Effect.forEach(keys, (idempotencyKey) => cloud.run(body, { idempotencyKey }), {
      concurrency: 10
    })
    const calling = yield* Effect.forkChild(callAll)
    yield* Effect.repeat(cloud.countOf("tea"), { until: (count = 0) => count >= 20 })
    yield* cutOff(cloud, (yield* leaderOf(cloud.nodes)).port)
    const results: ReadonlyArray<unknown> = yield* Fiber.join(calling)
    yield* heal(cloud)
    assert.deepEqual([results.filter((each) => typeof each !== "number"), failures], [[], []])
    assert.deepEqual([yield* callAll, yield* cloud.countOf("tea")], [results, 200])
  },
  three
)

long(test)(
  "[FN5] without a majority the outcome is unknown, and the key of the error finds it",
  function* (cloud) {
    yield* cloud.run(incrementOnly)
    yield* cloud.network.block(() => true)
    const error = yield* Effect.flip(
      cloud.client.call(Run, cloud.payloadOf(incrementOnly), { timeout: 8000 })
    )
    assert.oneOf(error._tag, ["UnknownOutcome", "DeadlineExceeded"])
    const { idempotencyKey } = error as { readonly idempotencyKey: string }
    assert.isString(idempotencyKey)
    yield* heal(cloud)
    const retried = yield* cloud.run(incrementOnly, { idempotencyKey })
    assert.deepEqual([retried, yield* cloud.countOf("tea")], [null, 2])
  },
  three
)

test(
  "[FN5] a handler that redirects has no outcome, and runs again",
  function* ({ countOf, run }) {
    let isFirst = true
    const result = yield* run(function* () {
      yield* increment
      if (!isFirst) return "done"
      isFirst = false
      return yield* redirect("not here")
    })
    assert.deepEqual([result, yield* countOf("tea")], ["done", 1])
  },
  three
)
