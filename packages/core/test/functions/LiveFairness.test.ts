/** Slow, hanging and numerous runs delay only their own subscribers, and every group stays at one version. */
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as RpcClient from "effect/rpc/RpcClient"
import { long } from "../../../harness/tags.ts"
import * as LiveGroups from "../../src/client/live/LiveGroups.ts"
import type { Query } from "../../src/index.ts"
import {
  Behind,
  type Cloud,
  connect,
  Count,
  EvenCount,
  follow,
  Items,
  Odd,
  scrape,
  settle,
  shown,
  test,
  Totals
} from "./liveCloud.ts"

test("[FN14] other clients go on while a run is slow or hangs", function* ({ client, set }) {
  const [slow, stuck] = yield* Effect.all([connect(), connect()])
  const fast = { id: "x", ms: 0 }
  const seen = yield* Effect.all([
    follow(client, Count, fast),
    follow(slow, Count, fast),
    follow(slow, Count, { id: "x", ms: 800 }),
    follow(stuck, Odd, "never")
  ])
  for (const count of [1, 2, 3]) yield* Effect.andThen(settle, set("x", count))
  yield* settle
  assert.deepEqual(seen, [[0, 1, 2, 3], [], [], []])
  yield* slow.synced
  assert.deepEqual(seen, [[0, 1, 2, 3], [0, 3], [0, 3], ["ServiceFailed"]])
})

/** Groups on one client, as a gateway has them for its pages. */
const makePages = Effect.fnUntraced(function* ({ client }: Cloud, options?: LiveGroups.Options) {
  const open = yield* LiveGroups.make(client, options)
  return () => {
    const seen: Array<string> = []
    const group = open<string>((changed) =>
      seen.push(
        changed
          .map(({ answer, owner }) => owner + (answer.kind === "success" ? answer.json : "!"))
          .join()
      )
    )
    const add = (id: string, ms = 0) =>
      group.subscribe({ query: "Count", payload: JSON.stringify({ id, ms }) }, id)
    return { add, seen }
  }
})

test("[FN14] the groups of one stream advance on their own", function* (cloud) {
  const openPage = yield* makePages(cloud)
  const [fast, slow] = [openPage(), openPage()]
  fast.add("x")
  slow.add("x")
  slow.add("x", 800)
  for (const count of [1, 2]) yield* Effect.andThen(settle, cloud.set("x", count))
  yield* settle
  assert.deepEqual([fast.seen, slow.seen], [["x0", "x1", "x2"], []])
  yield* Effect.sleep("2 seconds")
  assert.deepEqual([slow.seen, yield* scrape("distri_live_streams")], [["x0,x0", "x2,x2"], [1]])
})

test("[FN14] groups that join a slow query at different times come to share its runs", function* (cloud) {
  const openPage = yield* makePages(cloud)
  const pages = []
  for (let count = 1; count <= 20; count += 1) {
    pages.push(openPage())
    pages.at(-1)!.add("x", 900)
    yield* Effect.andThen(Effect.sleep(10), cloud.set("x", count))
  }
  yield* Effect.sleep("3 seconds")
  assert.deepEqual(new Set(pages.map(({ seen }) => seen.at(-1))), new Set(["x20"]))
  assert.equal(cloud.runsOf("count x"), 2)
})

test(
  "[FN7] groups take more streams as they fill, and one that grows moves",
  function* (cloud) {
    const openPage = yield* makePages(cloud, { filledAt: 2, fullAt: 3 })
    const pages = [openPage(), openPage(), openPage()]
    for (const { add } of pages) add("x")
    yield* settle
    assert.deepEqual(yield* scrape("distri_live_streams"), [2])
    pages[0]!.add("y")
    pages[0]!.add("z")
    yield* Effect.andThen(settle, cloud.set("x", 1))
    yield* settle
    assert.deepEqual(
      pages.map(({ seen }) => seen),
      [
        ["x0", "y0,z0", "x1"],
        ["x0", "x1"],
        ["x0", "x1"]
      ]
    )
  },
  { limits: { streamSubscriptionsMax: 3 } }
)

long(test)(
  "[FN14] a flood of stale runs does not hold up another query",
  function* ({ client, probe, set }) {
    const other = yield* connect()
    for (let at = 0; at < 1500; at += 1) yield* follow(other, Odd, `all${at}`)
    yield* other.synced
    let floodRuns = 0
    yield* client.subscribe(Totals, "count", () => (floodRuns = probe.runs.length))
    yield* client.synced
    probe.runs.length = 0
    yield* Effect.andThen(set("x", 1), other.synced)
    assert.equal(probe.runs.length, 1500)
    assert.isBelow(floodRuns, 1000)
  }
)

test("[FN12][FN14] slow middleware delays no other subscription, and has a time limit", function* ({
  client
}) {
  const seen = yield* Effect.forEach(["60000", "2000", "0"], (wait) =>
    follow(client, Behind, "in").pipe(RpcClient.withHeaders({ wait }))
  )
  yield* settle
  assert.deepEqual(seen, [[], [], ["in"]])
  yield* client.synced
  assert.deepEqual(seen, [["ServiceFailed"], ["in"], ["in"]])
})

test("[FN7][FN9][FN14] with shared runs and guards of any speed, each client shows one version", function* ({
  client,
  set
}) {
  const ids = ["door", "x", "y"]
  const problems: Array<string> = []
  const watch = Effect.fnUntraced(function* () {
    const own = yield* connect()
    const all: Array<Query.Subscription<number, unknown>> = []
    let last = 0
    // Every write gives all items the same count, and the guard fails while that is odd.
    const check = () => {
      const screen = all.map(({ current }) => shown(current()))
      const count = screen[0] as number | undefined
      if (count === undefined) return
      const expected = (at: number) => (at % 2 === 1 && count % 2 === 1 ? "Denied" : count)
      if (count < last || screen.some((each, at) => each !== undefined && each !== expected(at)))
        problems.push(`${screen} after ${last}`)
      last = count
    }
    for (const query of [Count, EvenCount, Count, EvenCount]) {
      const payload = { id: yield* Random.choice(ids), ms: yield* Random.choice([0, 0, 30, 170]) }
      all.push(yield* own.subscribe(query as typeof Count, payload, check))
      yield* Effect.sleep(yield* Random.nextIntBetween(0, 300))
    }
    return Effect.map(own.synced, () => all.map(({ current }) => shown(current())))
  })
  const write = Effect.fnUntraced(function* (count: number) {
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 90))
    yield* client.transaction(function* (tx) {
      for (const id of ids) yield* tx.collection(Items).update(id, { set: { count } })
    })
  })
  yield* Effect.forEach(ids, (id) => set(id, 0))
  const [screens] = yield* Effect.all(
    [
      Effect.replicateEffect(watch(), 10, { concurrency: "unbounded" }),
      Effect.forEach(Array.from({ length: 80 }), (_, at) => write(at + 1))
    ],
    { concurrency: 2 }
  )
  assert.deepEqual(new Set((yield* Effect.all(screens)).flat()), new Set([80]))
  assert.deepEqual(problems, [])
})
