/** The fence, by which a mutation of a page never takes effect after a later one. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import * as Position from "@distri/rpc/request/Position"
import { long, onPostgres } from "../../../harness/tags.ts"
import { bodyOf, type Cloud, items, once, test } from "./mutations.ts"

const at = (seq: number, page = "page") =>
  Effect.provideService(CurrentHeaders, Position.toHeaders({ page, seq, after: 0 }))

const set = (count: number) =>
  Effect.as(items.update("tea", { set: { count } }, { upsert: true }), count)

onPostgres(test)(
  "[UI6] an overtaken mutation is refused, unless it has an outcome or a new position",
  function* (cloud) {
    const [first, second, third] = [1, 2, 3].map((count) =>
      cloud.run(bodyOf(set(count)), { idempotencyKey: `key ${count}` })
    )
    const calls = [at(1)(first!), at(3)(third!), at(2)(second!), at(1)(first!)]
    assert.deepEqual(yield* Effect.all(calls), [1, 3, "DeadlineExceeded", 1])
    assert.equal(yield* cloud.countOf("tea"), 3)
    assert.equal(yield* at(4)(second!), 2)
    assert.equal(yield* at(1, "other")(cloud.run(bodyOf(set(5)))), 5)
  }
)

onPostgres(test)(
  "[UI6] a mutation that is overtaken while it runs does not commit",
  function* (cloud) {
    const [started, gate] = [Latch.makeUnsafe(false), Latch.makeUnsafe(false)]
    const slow = bodyOf(Effect.all([set(1), started.open, gate.await]))
    const late = yield* Effect.forkChild(at(1)(cloud.run(slow)))
    yield* started.await
    yield* at(2)(cloud.run(bodyOf(set(2))))
    yield* gate.open
    assert.deepEqual(
      [yield* Fiber.join(late), yield* cloud.countOf("tea")],
      ["DeadlineExceeded", 2]
    )
  }
)

onPostgres(test)(
  "[UI6] a mutation passes its own fence after a conflict",
  function* ({ countOf, run, stored }) {
    yield* stored.add({ _id: "tea", count: 1 })
    const interfere = yield* once(stored.update("tea", { set: { count: 10 } }))
    const doubled = run(function* () {
      const { count } = yield* items.getOrFail("tea")
      return yield* Effect.andThen(interfere, set(2 * count))
    })
    assert.deepEqual([yield* at(1)(doubled), yield* countOf("tea")], [20, 20])
  }
)

/** Checks the results, and returns the number of log entries. */
function* countUp(cloud: Cloud) {
  const { version: before } = yield* cloud.stored.add({ _id: "tea", count: 0 })
  const next = cloud.run(
    bodyOf(Effect.flatMap(items.getOrFail("tea"), ({ count }) => set(count + 1)))
  )
  const pages = Array.from({ length: 160 }, (_, page) =>
    Effect.forEach([1, 2, 3], (seq) => (page % 9 === 0 ? next : at(seq, `page-${page}`)(next)))
  )
  const counts = (yield* Effect.all(pages, { concurrency: "unbounded" })).flat()
  assert.deepEqual([new Set(counts).size, yield* cloud.countOf("tea")], [480, 480])
  const { version } = yield* cloud.stored.add({ _id: "end", count: 0 })
  return version - before
}

test("[UI6] [FN18] mutations with and without a fence share entries", function* (cloud) {
  assert.isBelow(yield* countUp(cloud), 240)
})

onPostgres(long(test))(
  "[UI6] [FN18] mutations with and without a fence lose no update",
  function* (cloud) {
    yield* countUp(cloud)
  }
)
