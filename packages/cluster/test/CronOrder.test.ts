import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { CronJob } from "../src/index.ts"
import type { Request } from "../src/storage/collections.ts"
import { findEarlier, isPassedOver } from "../src/entities/pure/CronOrder.ts"
import { eventually } from "./cloud.ts"
import { makeCloud } from "./runners.ts"

/** Due every two seconds. A run notes its second when it begins and ends, and lasts for `msOf` that second. */
const ticking = (events: Array<string>, msOf: (second: number) => number) =>
  CronJob.make("tick", "*/2 * * * * *", { zone: "UTC" }, function* (at) {
    const second = (at.epochMilliseconds / 1000) % 60
    events.push(`${second} begins`)
    yield* Effect.sleep(msOf(second))
    events.push(`${second} ends`)
  })

long(simulated)("[WF81] after a start, no run overtakes one that is overdue", () =>
  Effect.gen(function* () {
    const { deploy, logs } = yield* makeCloud()
    const events: Array<string> = []
    const job = ticking(events, (second) => (second === 4 ? 3000 : 10))
    yield* Effect.andThen(deploy(job), deploy(Layer.empty))
    yield* Effect.andThen(Effect.sleep("4 seconds"), deploy(job))
    yield* eventually(Effect.void, () => events.includes("8 ends"))
    assert.deepEqual(events, ["4 begins", "4 ends", "8 begins", "8 ends"])
    const skips = logs.filter((line) => line.includes("skipped"))
    assert.deepEqual(
      skips.map((line) => /:0(\d)\.000Z, because/.exec(line)?.[1]),
      ["2", "6"]
    )
  })
)

simulated("[WF81] a run that a crash has interrupted is repeated before any later one", () =>
  Effect.gen(function* () {
    const sharding = { shardsPerGroup: 3, entityTerminationTimeout: 100 }
    const { crash, deploy } = yield* makeCloud({ options: { sharding } })
    yield* deploy(ticking([], () => 60_000))
    yield* Effect.andThen(Effect.sleep(2500), crash)
    const events: Array<string> = []
    yield* deploy(ticking(events, (second) => (second === 2 ? 3000 : 10)))
    yield* eventually(Effect.void, () => events.length >= 4)
    assert.deepEqual(events.slice(0, 2), ["2 begins", "2 ends"])
  })
)

/** A run for the time `at`, which was stored at the log index `position`. */
const runOf = (at: number, position: number, more: Partial<Request> = {}, rev = position) => ({
  request: { deliverAt: at, entity: `${at}`, shard: "default:1", ...more } as Request,
  position,
  rev
})

it.each([
  ["is pending", {}, true],
  ["is set aside", { held: { state: "set-aside", cause: "" } }, false],
  ["is of another shard group", { shard: "earlier:1" }, false]
] as const)("[WF81] whether a run waits for an earlier one that %s", (_, more, waits) =>
  assert.equal(findEarlier(runOf(20, 2).request, [runOf(10, 1, more)]) !== undefined, waits)
)

const outlasting = runOf(10, 1, { finishedAt: 25 }, 7)

it.each([
  ["the run before has outlasted it", {}, [runOf(30, 6)], outlasting, true],
  [
    "the same, but a crash has interrupted it",
    { deliveries: 1 },
    [runOf(30, 6)],
    outlasting,
    false
  ],
  ["it has scheduled the later run itself", {}, [runOf(30, 8)], outlasting, false],
  ["it is only overdue", {}, [runOf(30, 6)], runOf(10, 1, { finishedAt: 15 }, 7), false],
  ["it was stored after a later run that is due", {}, [runOf(24, 4)], undefined, true],
  ["it was stored after a later run that is not due", {}, [runOf(30, 4)], undefined, false],
  ["a later run has ended", {}, [], runOf(22, 4, { finishedAt: 23 }), true],
  ["the same, but an operator has retried it", { retries: 1 }, [], runOf(22, 4), false]
] as const)("[WF81] whether a run is skipped if %s", (_, more, pending, last, isSkipped) =>
  assert.equal(isPassedOver(runOf(20, 5, more), pending, last, 26), isSkipped)
)
