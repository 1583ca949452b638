/** Many reads share the memory of a node. `pnpm check crowd` tries that on a real heap. */
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import { Overloaded } from "@distri/rpc/request/RpcError"
import * as Work from "@distri/store/Work"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { bodyOf, items } from "../../core/test/functions/mutations.ts"
import { range } from "../../core/test/functions/topics.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"
import { Budget, Share, smallBytes } from "../src/budget.ts"
import { running } from "../src/run.ts"
import { bySystem } from "./differential/Commands.ts"
import { pageOf } from "./differential/reads.ts"
import { openSchema } from "./differential/round.ts"
import { Twins } from "./differential/Twins.ts"
import { inShop, type Shop, until } from "./shop.ts"

const test = withSharedServer()

it("[PG70] one reader may exceed the budget, small ones pass, and a long scan gives back its turn", () => {
  const budget = new Budget(10 * smallBytes)
  const [first, scan] = [new Share(budget), new Share(budget)]
  const fits = (units: number) => new Share(budget).fits(units * smallBytes)
  assert.isTrue(first.fits(9 * smallBytes) && scan.fits(2 * smallBytes))
  assert.isFalse(fits(2))
  assert.equal(range(20).filter(() => fits(1)).length, 5)
  first.release()
  first.fits(4 * smallBytes)
  assert.equal(budget.usedBytes, 5 * smallBytes)
  assert.isFalse(fits(100))
  for (const _ of range(200)) scan.fits(2 * smallBytes)
  assert.isTrue(fits(100))
})

/** Work that keeps the turn until it is interrupted. */
const hog = (): Work.Work<never> => (running().holds(1e12), new Work.Paused(hog))

const startEngine = Effect.fnUntraced(function* (url: string, turnWaitMs: number) {
  const twins = new Twins()
  const limits = { pageMax: 5, cacheBytes: 0, sharedBytes: 300_000, turnWaitMs }
  yield* twins.addNode(yield* openSchema(url), { limits })
  const node = twins.nodes[0]!
  const collection = "things"
  const documents = range(50).map((n) => ({ _id: `${n}`, n, pad: "p".repeat(10_000) }))
  yield* twins.write(node, [
    bySystem({ _tag: "CreateCollection", collection }),
    ...documents.map((document) => bySystem({ _tag: "AddDocument", collection, document }))
  ])
  const { runner } = node.engine
  const sort = (skip: number) => {
    const { begin } = pageOf({ collection, sort: [["n", -1]] }, { skip, limit: 1 })
    return runner.run(() => begin(node.states.at(-1)!))
  }
  return { runner, sort }
})

long(test)(
  "[PG70] reads that find no room wait for their turn, and have the same results",
  function* ({ url }) {
    const { runner, sort } = yield* startEngine(url, 60_000)
    const skips = [40, 41, 42, 43]
    const alone = yield* Effect.forEach(skips, sort)
    const holder = yield* Effect.forkChild(runner.run(hog))
    const impatient = yield* Effect.forkChild(sort(40))
    yield* until(runner.memory.isShort)
    yield* Fiber.interrupt(impatient)
    const together = yield* Effect.forkChild(Effect.forEach(skips, sort, { concurrency: 4 }))
    yield* until(runner.memory.isShort)
    yield* Fiber.interrupt(holder)
    assert.deepEqual(yield* Fiber.join(together), alone)
  }
)

long(test)(
  "[PG70] a read whose turn does not come is Overloaded, and a scan that holds little passes",
  function* ({ url }) {
    const { runner, sort } = yield* startEngine(url, 1)
    yield* Effect.forkChild(runner.run(hog))
    assert.deepInclude(yield* Effect.flip(sort(40)), { _tag: "Overloaded", reason: "memory" })
    assert.deepInclude(yield* sort(0), { _tag: "Page" })
  }
)

const careless = (read: Effect.Effect<unknown, unknown, unknown>) =>
  bodyOf(Effect.catchCause(Effect.as(read, "read"), () => Effect.succeed("caught")))

/** Each of the reads is refused until `relieve`, as a query, a mutation and a live query. */
const refusesUntil = Effect.fnUntraced(function* (
  { follow, mutate, query }: Shop,
  reads: ReadonlyArray<Effect.Effect<unknown, unknown, unknown>>,
  relieve: () => void
) {
  const bodies = reads.map(careless)
  const seen = yield* Effect.forEach(bodies, follow)
  const callAll = (timeout: number) =>
    Effect.all(
      bodies.flatMap((body, at) => [
        query(body, { timeout }),
        mutate(body, { timeout, idempotencyKey: `key ${at}` })
      ]),
      { concurrency: "unbounded" }
    )
  const refused = yield* callAll(450)
  relieve()
  assert.notInclude(refused, "read")
  assert.deepEqual(new Set(yield* callAll(10_000)), new Set(["read"]))
  yield* until(() => seen.every(({ length }) => length > 0))
  assert.deepEqual(new Set(seen.flat()), new Set(["read"]))
  assert.notInclude(refused, "caught")
})

long(test)(
  "[PG71] a handler whose read is Overloaded has no result and no outcome",
  inShop(function* (shop) {
    yield* shop.stored.add({ _id: "tea", count: 1 })
    shop.faults.beforeRead = Effect.fail(new Overloaded({ reason: "memory", retryAfterMs: 500 }))
    const reads = [items.get("tea"), items.distinct("count")]
    yield* refusesUntil(shop, reads, () => (shop.faults.beforeRead = Effect.void))
    // The client is told to wait for longer than it can.
    shop.faults.beforeRead = Effect.fail(new Overloaded({ reason: "memory", retryAfterMs: 5000 }))
    const calls = [shop.query, shop.mutate].map((call) =>
      call(careless(reads[0]!), { timeout: 4000 })
    )
    assert.deepEqual(yield* Effect.all(calls, { concurrency: 2 }), ["Overloaded", "Overloaded"])
  })
)

long(test)(
  "[PG71] what a handler has read counts until it ends",
  inShop(function* (shop) {
    yield* shop.stored.add({ _id: "tea", count: 1, text: "x".repeat(2 * smallBytes - 1000) })
    const { hold } = shop.database.host!.memory!
    const turn = hold()
    turn.fits(1e12)
    while (hold().fits(smallBytes + 1));
    yield* refusesUntil(shop, [items.get("tea"), items.find()], () => turn.release())

    const other = hold()
    assert.isTrue(other.fits(1e12))
    const requests: Array<unknown> = []
    const find = Effect.andThen(
      CurrentRequest.useSync((request) => requests.push(request)),
      items.find()
    )
    const result = yield* shop.mutate(
      careless(
        Effect.ensuring(
          find,
          Effect.sync(() => other.release())
        )
      )
    )
    assert.deepEqual([result, requests.length, new Set(requests).size], ["read", 2, 1])
  })
)

long(test)(
  "[PG71] the wait for memory does not count towards the second of a live query",
  inShop(function* ({ database, faults, follow, stored }) {
    yield* stored.add({ _id: "tea", count: 1 })
    Object.assign(database.host!.memory!, { isShort: () => true })
    faults.beforeRead = Effect.sleep(1300)
    const seen = yield* follow(careless(items.get("tea")))
    yield* until(() => seen.length > 0)
    assert.deepEqual(seen, ["read"])
  })
)
