import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Logger from "effect/Logger"
import { simulated } from "../../harness/simulated.ts"
import { invariant } from "@distri/rpc/base/invariant"
import { type LeaderTask, leaderTask } from "../src/leaderTask.ts"
import * as Agenda from "../src/pure/Agenda.ts"
import { ReplicatedLog, Unavailable } from "../src/protocol/ReplicatedLog.ts"

simulated("[LT1] only the leader takes steps, and a new leader forgets the delays", () =>
  Effect.gen(function* () {
    const node = makeNode()
    let [steps, resets] = [0, 0]
    node.leads = false
    yield* node.start({
      step: () => Effect.sync(() => (steps++, { afterMs: 60_000 })),
      reset: () => resets++
    })
    const seen = []
    for (const leads of [false, true, false, true]) {
      node.leads = leads
      node.wake()
      yield* Effect.sleep(1000)
      seen.push(`${steps} ${resets}`)
    }
    assert.deepStrictEqual(seen, ["0 0", "1 0", "1 1", "2 1"])
  })
)

simulated("[LT2] a task sleeps until a change or a due time", () =>
  Effect.gen(function* () {
    const node = makeNode()
    const [items, steps]: [Array<string>, Array<string>] = [[], []]
    yield* node.start({
      hasWork: () => items.length > 0,
      items: () => Effect.succeed(items),
      step: (item) => Effect.sync(() => (steps.push(item), { afterMs: 60_000 }))
    })
    yield* Effect.sleep(60_000)
    assert.strictEqual(node.asked, 0)
    for (const item of ["a", "b"]) {
      items.push(item)
      node.wake()
      yield* Effect.sleep(1000)
    }
    const { asked } = node
    yield* Effect.sleep(57_000)
    assert.deepStrictEqual([steps, node.asked], [["a", "b"], asked])
    yield* Effect.sleep(1500)
    assert.deepStrictEqual(steps, ["a", "b", "a"])
  })
)

simulated("[LT2] a follower does not poll a log that announces elections", () =>
  Effect.gen(function* () {
    const elected = Latch.makeUnsafe()
    const node = makeNode(elected.await)
    let steps = 0
    node.leads = false
    yield* node.start({ step: () => Effect.sync(() => (steps++, { afterMs: 60_000 })) })
    yield* Effect.sleep(60_000)
    assert.strictEqual(node.asked, 1)
    node.leads = true
    yield* Effect.andThen(elected.open, Effect.sleep(500))
    assert.strictEqual(steps, 1)
  })
)

simulated("[LT2] a change during the listing is not missed", () =>
  Effect.gen(function* () {
    const node = makeNode()
    const items = new Set<string>()
    yield* node.start({
      items: () => Effect.delay(Effect.succeed([...items]), 100),
      step: (item) => Effect.sync(() => void items.delete(item))
    })
    yield* Effect.sleep(50)
    items.add("a")
    node.wake()
    yield* Effect.sleep(1000)
    assert.strictEqual(items.size, 0)
  })
)

simulated.each([
  ["an error", Effect.fail(new Error("broken")), 1],
  ["a defect", Effect.die(new Error("broken")), 1],
  ["a fault", Effect.fail(new Unavailable({ reason: "NoLeader" })), 0],
  ["an interruption", Effect.interrupt, 0]
] as const)("[LT3] an item that fails blocks no other, and is retried: %#", ([, fail, warnings]) =>
  Effect.gen(function* () {
    const node = makeNode()
    const items = new Set(["bad", "a", "b"])
    let [failures, listings] = [0, 0]
    yield* node.start({
      items: (delayed) =>
        listings++ === 0
          ? fail
          : Effect.succeed([...items].filter((item) => !delayed.has(item)).slice(0, 1)),
      step: (item) =>
        item === "bad" && failures++ < 5 ? fail : Effect.sync(() => void items.delete(item))
    })
    yield* Effect.sleep(1000)
    assert.deepStrictEqual([...items], ["bad"])
    yield* Effect.sleep(3000)
    assert.deepStrictEqual([...items], [])
    const warning = "the work cannot go on, and tries again: broken"
    assert.deepStrictEqual(node.lines, [warning].slice(0, warnings))
  })
)

it("[LT3] the delay doubles up to its limit", () => {
  const delaysMs = [0, 1, 2, 9, 5000].map(
    (failures) => Agenda.afterFailure({ untilMs: 0, failures }, Agenda.defaultBackoff, 0).untilMs
  )
  assert.deepStrictEqual(delaysMs, [100, 200, 400, 30_000, 30_000])
})

simulated("[LT3] a violated invariant is not retried", () =>
  Effect.gen(function* () {
    const fiber = yield* makeNode().start({
      step: () => Effect.sync(() => invariant(false, "LT3: a bug"))
    })
    yield* Effect.sleep(100)
    assert.strictEqual(fiber.pollUnsafe()?._tag, "Failure")
  })
)

simulated.each([1, 4])("[LT4] %i tasks of a node share one budget evenly", (count) =>
  Effect.gen(function* () {
    const node = makeNode()
    const workedMs = Array.from({ length: count }, () => 0)
    for (const at of workedMs.keys())
      yield* node.start({
        step: () => Effect.map(Effect.sleep(50), () => void (workedMs[at]! += 50))
      })
    yield* Effect.sleep(20_000)
    for (const ms of workedMs) assert.closeTo((ms * count) / 20_000, 0.3, 0.06)
  })
)

simulated("[LT4] a step that hangs holds up no other task", () =>
  Effect.gen(function* () {
    const node = makeNode()
    let left = 5
    yield* node.start({ step: () => Effect.never })
    yield* node.start({ hasWork: () => left > 0, step: () => Effect.sync(() => void left--) })
    yield* Effect.sleep(100)
    assert.strictEqual(left, 0)
  })
)

simulated("[LT5] logs the progress of long work, and its end", () =>
  Effect.gen(function* () {
    const node = makeNode()
    let left = 5
    yield* node.start({
      hasWork: () => left > 0,
      step: () => Effect.sync(() => (left--, { changed: 2, afterMs: 4000 })),
      progress: (changed, hasEnded) => `${changed} ${hasEnded}`
    })
    yield* Effect.sleep(60_000)
    assert.deepStrictEqual(node.lines, ["8 false", "10 true"])
  })
)

const makeNode = (elected?: Effect.Effect<void>) => {
  const lines: Array<string> = []
  const node = { leads: true, asked: 0, lines, wake: () => {} }
  const log = { elected, leads: Effect.sync(() => (node.asked++, node.leads)) }
  const start = (task: Omit<LeaderTask<never>, "name">) =>
    leaderTask({ name: "the work", onChange: (wake) => (node.wake = wake), ...task }).pipe(
      Effect.provideService(ReplicatedLog, log as ReplicatedLog["Service"]),
      Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])),
      Effect.forkScoped
    )
  return Object.assign(node, { start })
}
