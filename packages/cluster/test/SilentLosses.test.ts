/** Messages and runs of Effect's `ClusterCron` for which nobody waits. */
import { Client, SteerMessage } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cron, Effect, Layer, Schema } from "effect"
import { ClusterCron, ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { eventually } from "./cloud.ts"
import { failureOf, makeCloud, summary } from "./runners.ts"

simulated.each([true, false])(
  "[WF125] the error of a message is logged if nobody awaits it (persisted: %s)",
  Effect.fnUntraced(function* (isPersisted) {
    const { deploy, logs, run } = yield* makeCloud()
    const Till = Entity.make("Till", [Rpc.make("Ring", { error: Schema.String })]).annotateRpcs(
      ClusterSchema.Persisted,
      isPersisted
    )
    yield* deploy(Till.toLayer({ Ring: () => Effect.fail("jammed") }))
    const till = (yield* run(Till.client))("a")
    assert.equal(yield* Effect.flip(till.Ring()), "jammed")
    assert.deepEqual(logs, [])
    yield* Effect.andThen(till.Ring(undefined, { discard: true }), Effect.sleep("1 second"))
    assert.deepEqual(logs, [
      `the message Till.Ring to "a" has failed, and no sender awaits its reply`
    ])
  })
)

const cronOf = (schedule: string, execute: Effect.Effect<void, string, any>, more = {}) =>
  ClusterCron.make({ name: "Report", cron: Cron.parseUnsafe(schedule, "UTC"), execute, ...more })

long(simulated)("[WF126] after an outage, a ClusterCron runs the latest missed time", () =>
  Effect.gen(function* () {
    const { deploy } = yield* makeCloud()
    const seconds: Array<number> = []
    const note = ClusterCron.CurrentScheduledTime.useSync(
      (at) => void seconds.push((at.epochMilliseconds / 1000) % 60)
    )
    yield* Effect.andThen(deploy(cronOf("*/5 * * * * *", note)), deploy(Layer.empty))
    yield* Effect.andThen(Effect.sleep("16 seconds"), deploy(cronOf("*/5 * * * * *", note)))
    yield* eventually(Effect.void, () => seconds.length > 0)
    assert.deepEqual(seconds, [15])
  })
)

simulated("[WF126] a node refuses a ClusterCron that would skip a late run by default", () =>
  Effect.gen(function* () {
    const { deploy } = yield* makeCloud()
    for (const cron of [
      cronOf("0 6 1 * *", Effect.void),
      cronOf("0 6 * * *", Effect.void, { calculateNextRunFromPrevious: true })
    ])
      assert.include(yield* failureOf(deploy(cron)), `add skipIfOlderThan: "10000 days"`)
    yield* deploy(cronOf("0 6 1 * *", Effect.void, { skipIfOlderThan: "10000 days" }))
  })
)

simulated("[WF117] [WF126] a failed run of a ClusterCron stays until it is retried", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    let runs = 0
    const failOnce = Effect.suspend(() => (++runs === 1 ? Effect.fail("no paper") : Effect.void))
    yield* Effect.andThen(deploy(cronOf("2,3 * * * * *", failOnce)), Effect.sleep("4 seconds"))
    const { held } = yield* run(summary)
    assert.deepEqual([runs, held.length], [2, 1])
    assert.include(held[0]!.cause, "no paper")
    yield* run(Client.use(({ call }) => call(SteerMessage, { id: held[0]!.id, action: "retry" })))
    yield* Effect.sleep("2 seconds")
    assert.deepEqual([runs, (yield* run(summary)).held.length], [3, 0])
  })
)

long(simulated)(
  "[WF126] with calculateNextRunFromPrevious, a retry repeats only the failed run",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const times: Array<number> = []
      const failOnce = ClusterCron.CurrentScheduledTime.use((at) =>
        times.push(at.epochMilliseconds) === 1 ? Effect.fail("no paper") : Effect.void
      )
      const options = { calculateNextRunFromPrevious: true, skipIfOlderThan: "10000 days" }
      yield* deploy(cronOf("*/3 * * * * *", failOnce, options))
      // Long enough for the deletion of the run after the failed one.
      yield* Effect.sleep("80 seconds")
      const { crons, held } = yield* run(summary)
      assert.deepEqual([times.length, crons[0]!.failed], [26, 1])
      assert.include(held[0]!.cause, "no paper")
      yield* run(Client.use(({ call }) => call(SteerMessage, { id: held[0]!.id, action: "retry" })))
      yield* Effect.sleep("5 seconds")
      assert.deepEqual(
        times.slice(26).map((ms) => (ms - times[0]!) / 1000),
        [0, 78, 81]
      )
      assert.isEmpty((yield* run(summary)).held)
    })
)

simulated("[WF127] the last runner stops without a warning", () =>
  Effect.gen(function* () {
    const sharding = { shardsPerGroup: 300, refreshAssignmentsInterval: 1 }
    const { deploy, logs } = yield* makeCloud({ options: { sharding } })
    yield* Effect.andThen(deploy(Layer.empty), deploy(Layer.empty))
    assert.deepEqual(logs, [])
  })
)
