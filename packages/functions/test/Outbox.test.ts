import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Outbox } from "../src/live/Outbox.ts"
import { PatchBases } from "../src/live/PatchBases.ts"
import type { Outcome } from "../src/protocol/LiveService.ts"
import { apply, isPatch } from "../src/protocol/TextPatch.ts"
import { Group, type QuerySpec, Subscriptions } from "../src/live/pure/Subscriptions.ts"

const group = { id: 1, version: 1 }
/** It has 1,000 characters. */
const result = (n: number): Outcome => ({
  kind: "success",
  json: `"${String(n).padStart(998, "x")}"`,
  ended: false
})
const open = (bases = new PatchBases(() => Infinity)) =>
  new Outbox({ "distri-patches": "1" }, bases)
const read = (outbox: Outbox) =>
  Effect.map(
    Stream.runCollect(
      Stream.take(Stream.unwrap(Effect.suspend(() => outbox.framesWhile(Effect.never))), 1)
    ),
    ([frame]) => frame!.updates
  )

it.effect("[FN69] a shared base counts once, until its last holder has read or left", () =>
  Effect.gen(function* () {
    const bases = new PatchBases(() => 1000)
    const outboxes = [open(bases), open(bases), open(bases)] as const
    const first = result(0)
    for (const outbox of outboxes) outbox.put(1, first, group)
    yield* Effect.forEach(outboxes, read)
    assert.strictEqual(bases.bytes, 0)
    for (const next of [result(1), result(2)])
      for (const outbox of outboxes) outbox.put(1, next, group)
    outboxes[0].delete(1)
    outboxes[1].put(1, { kind: "failure", json: "0", ended: false }, group)
    yield* read(outboxes[1])
    assert.strictEqual(bases.bytes, 1000)
    const [update] = yield* read(outboxes[2])
    assert.strictEqual(apply(first.json, update!.outcome.json), result(2).json)
    assert.strictEqual(bases.bytes, 0)
  })
)

it.effect("[FN69] the oldest base is evicted, and its reader gets one whole result", () =>
  Effect.gen(function* () {
    const bases = new PatchBases(() => 2500)
    const outboxes = [open(bases), open(bases), open(bases)]
    const round = (from: number) => {
      outboxes.forEach((outbox, at) => outbox.put(1, result(from + at), group))
      assert.isAtMost(bases.bytes, 2500)
      return Effect.forEach(outboxes, (outbox) =>
        Effect.map(read(outbox), ([update]) => isPatch(update!.outcome.json))
      )
    }
    yield* round(0)
    assert.deepEqual(yield* round(10), [false, true, true])
    outboxes.pop()
    assert.deepEqual(yield* round(20), [true, true])
    assert.strictEqual(bases.bytes, 0)
  })
)

it.effect("[FN69] subscriptions that got equal results from different runs share one copy", () =>
  Effect.gen(function* () {
    const outbox = open()
    const subscriptions = new Subscriptions(() => {})
    const page = new Group(1, outbox)
    const subscribe = (id: number) => subscriptions.add(page, id, "", { key: "" } as QuerySpec)
    const first = subscribe(0)
    const runAgain = (outcome: Outcome) => {
      subscriptions.acceptRequests()
      subscriptions.invalidate(first.handler!)
      subscriptions.startUpdates(1, () => {})
      subscriptions.complete(first.handler!.run!, outcome)
    }
    const readIds = Effect.map(read(outbox), (updates) => updates.map(({ ids }) => ids))
    runAgain(result(0))
    yield* readIds
    for (const id of [1, 2]) {
      subscribe(id)
      runAgain(result(0))
    }
    assert.deepEqual(yield* readIds, [[1, 2]])
    runAgain(result(1))
    assert.deepEqual(yield* readIds, [[0, 1, 2]])
  })
)
