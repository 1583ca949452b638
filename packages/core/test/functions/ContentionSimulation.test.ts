/**
 * Mixes pausing and serial mutations on several busy documents, and checks their results, runs and waits.
 * `RUNS=300` runs that many seeds.
 */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import { address } from "../../../harness/cloud.ts"
import { tagged, tagsOfSeed } from "../../../harness/tags.ts"
import { type Body, bodyOf, type Cloud, items, Run, RunToo, tagOf, test } from "./mutations.ts"

const runsMax = 10
/** The time for the commits around a turn. */
const slackMs = 250

type Pick = <A>(...choices: ReadonlyArray<A>) => A

const accounts = ["a", "b", "c", "d"]
const total = 4000
const sum = (counts: ReadonlyArray<number>) => counts.reduce((a, b) => a + b, 0)
const countOf = (id: string) => Effect.map(items.getOrFail(id), ({ count }) => count)
const add = (id: string, count: number) => items.update(id, { inc: { count } })

/** Each moves one unit, and so keeps the total. */
const transfers = {
  blind: (from: string, to: string) => Effect.andThen(add(from, -1), add(to, 1)),
  reading: (from: string, to: string) =>
    Effect.flatMap(countOf(from), (count) =>
      Effect.andThen(items.update(from, { set: { count: count - 1 } }), add(to, 1))
    ),
  byFilter: (from: string, to: string) =>
    Effect.andThen(items.updateAll({ code: from }, { inc: { count: -1 } }), add(to, 1))
}

/** Each returns the account that it will pay from, with its balance, and the sum of all if it has read all. */
const reads = {
  documents: () =>
    Effect.map(Effect.forEach(accounts, countOf), (all) => ["a", all[0]!, sum(all)] as const),
  range: () =>
    Effect.map(items.find({ filter: { shelf: "accounts" } }), (found) => {
      const all = found.map(({ count }) => count)
      return [found[0]!._id, all[0]!, sum(all)] as const
    }),
  anotherKeyEachRun: (run: number) => {
    const id = accounts[run % accounts.length]!
    return Effect.map(countOf(id), (count) => [id, count, total] as const)
  }
}

const simulate = Effect.fnUntraced(function* (cloud: Cloud, pick: Pick, hasSerialPath: boolean) {
  const seeded = accounts.map((_id) => ({ _id, code: _id, shelf: "accounts", count: total / 4 }))
  yield* cloud.run(bodyOf(items.addAll(seeded)))
  const pausesMs = Array.from({ length: pick(1, 2, 3) }, () => pick(1, 30, 200, 200, 1200))
  const drawNode = () => address(pick(cloud.leader, ...cloud.nodes).port)
  const allTurnsMs = sum(pausesMs.map((ms) => ms + slackMs))
  const seen = { waitMs: 0, isOver: false }
  const call = (service: typeof Run, body: Body, node: ReturnType<typeof address>) =>
    tagOf(cloud.client.call(service, cloud.payloadOf(body), { node, timeout: "60 seconds" }))

  const writer = Effect.fnUntraced(function* () {
    const [node, transfer] = [drawNode(), pick(...Object.values(transfers))]
    const [from, everyMs] = [pick(...accounts), pick(10, 50, 150)]
    const to = pick(...accounts.filter((id) => id !== from))
    const isSerial = hasSerialPath && node === address(cloud.leader.port)
    let runs = 0
    function* body() {
      runs += 1
      yield* transfer(from, to)
    }
    yield* Effect.sleep(pick(0, 0, 300))
    while (!seen.isOver) {
      const startMs = yield* Clock.currentTimeMillis
      runs = 0
      assert.isNull(yield* call(Run, body, node))
      // An optimistic writer may conflict after its wait, and then queues again.
      const waitMs = ((yield* Clock.currentTimeMillis) - startMs) / (isSerial ? 1 : runs)
      seen.waitMs = Math.max(seen.waitMs, waitMs)
      yield* Effect.sleep(everyMs)
    }
  })

  const pausing = Effect.fnUntraced(function* (pauseMs: number) {
    const read = pick(...Object.values(reads))
    let runs = 0
    function* body() {
      runs += 1
      const [id, count, all] = yield* read(runs)
      yield* Effect.sleep(pauseMs)
      yield* items.update(id, { set: { count: count - 1 } })
      yield* add(id === "d" ? "a" : "d", 1)
      yield* items.add({ shelf: "receipts", count: 0 })
      return all
    }
    yield* Effect.sleep(pick(0, 40, 100))
    const result = yield* call(RunToo as never, body, drawNode())
    assert.isAtMost(runs, runsMax, `the runs of a mutation that pauses for ${pauseMs} ms`)
    assert.equal(result, total)
  })

  const writers = yield* Effect.forkChild(
    Effect.replicateEffect(Effect.suspend(writer), pick(3, 5, 8), { concurrency: "unbounded" })
  )
  yield* Effect.forEach(pausesMs, (ms) => Effect.andThen(pausing(ms), pausing(ms)), {
    concurrency: "unbounded"
  })
  seen.isOver = true
  yield* Fiber.join(writers)

  const counts = yield* Effect.forEach(accounts, cloud.countOf)
  assert.equal(sum(counts as ReadonlyArray<number>), total)
  assert.equal(yield* cloud.stored.count({ shelf: "receipts" }), 2 * pausesMs.length)
  assert.isAtMost(seen.waitMs, allTurnsMs, "the longest wait of a writer")
})

for (let seed = 0; seed < Number(process.env["RUNS"] ?? 12); seed += 1)
  tagged(tagsOfSeed(Math.max(0, seed - 2)), test)(
    `[FN66] pausing and serial mutations on busy documents keep their bounds, seed ${seed}`,
    function* (cloud) {
      const random = yield* Random.withSeed(Random.Random, seed)
      const pick: Pick = (...choices) =>
        choices[Math.floor(random.nextDoubleUnsafe() * choices.length)]!
      yield* simulate(cloud, pick, /* hasSerialPath */ seed % 3 < 2)
    },
    // With `maxScanned`, no mutation runs serially, as on an engine.
    [{ size: 1 }, { size: 3 }, { size: 1, databaseLimits: { maxScanned: 100_000 } }][seed % 3]
  )
