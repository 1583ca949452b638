// @module-tag long
/** A check sets the clocks ahead, beside schedules, expiring documents and short sessions. */
import { App } from "@distri/app"
import { Queue } from "@distri/cluster"
import { Mutation, User } from "@distri/core"
import { checkSeed } from "@distri/simulation/app/check"
import { assert, it } from "@effect/vitest"
import { Clock, type Duration, Effect, Schema } from "effect"

class Me extends User.make("Me", Schema.Struct({ id: Schema.String, expiresAt: Schema.Int })) {}
class Ticks extends Queue.make("ticks", Schema.Int, { maxAttempts: 1 }) {}
class Late extends Queue.make("late", Schema.Int, { maxAttempts: 1 }) {}
class Begin extends Mutation.make("Begin", { user: Me, error: Schema.String }) {}

const signUp = ({ name }: { readonly name: string }) =>
  Effect.map(Clock.currentTimeMillis, (nowMs) => ({ id: name, expiresAt: nowMs + 3_600_000 }))

interface Setting {
  readonly timing: Parameters<typeof Ticks.schedule>[2]
  readonly schedules?: number
  readonly tickTakes?: Duration.Input
}

const appOf = ({ schedules = 1, tickTakes = 0, timing }: Setting) => {
  const counts = { ticks: 0, late: 0, accepted: 0, expired: 0 }
  const begin = Begin.toLayer(function* () {
    const isExpired = (yield* Me).expiresAt < (yield* Clock.currentTimeMillis)
    counts[isExpired ? "expired" : "accepted"] += 1
    if (isExpired) return yield* Effect.fail("expired")
    for (let at = 0; at < schedules; at++) yield* Effect.orDie(Ticks.schedule(`s${at}`, at, timing))
    for (let at = 0; at < 6; at++)
      yield* Late.offer(at, { id: `l${at}`, ifExists: "keep", delay: 200_000 * 4 ** at })
  })
  const workers = [
    Ticks.consume(
      () =>
        Effect.delay(
          Effect.sync(() => void counts.ticks++),
          tickTakes
        ),
      { concurrency: 8 }
    ),
    Late.consume(() => Effect.sync(() => void counts.late++))
  ]
  return { counts, app: App.make({ name: "ticks", api: [Begin], handlers: [begin], workers }) }
}

const steps = [{ signUp: "ada" }, { call: "Begin", user: { $user: "ada" } }, { wait: "jobs" }]

it.live.each([
  [
    "a schedule that catches up",
    1,
    { timing: { every: "1 minute", catchUp: "all", overlap: "allow" } }
  ],
  ["a slow occurrence", 1, { timing: { every: "1 hour" }, tickTakes: "15 seconds" }],
  [
    "frequent schedules on three nodes",
    3,
    { timing: { every: "5 seconds" }, schedules: 10, tickTakes: 200 }
  ]
] as const)(
  "[SIM79] delayed jobs run beside %s, and no job loses its lease",
  ([, nodes, setting]) =>
    Effect.gen(function* () {
      for (const seed of [3, 4]) {
        const { app, counts } = appOf(setting)
        const { finding } = yield* checkSeed(
          app,
          { signUp, replay: { seed, nodes, steps } } as never,
          seed
        )
        assert.isUndefined(finding?.detail)
        assert.strictEqual(counts.late, 6)
        assert.isTrue(counts.ticks > 0 && counts.ticks < 200, `${counts.ticks} ticks`)
      }
    })
)

it.live("[SIM80] the early waits of a seed do not end its sessions", () =>
  Effect.gen(function* () {
    const { app, counts } = appOf({ timing: { every: "1 hour" } })
    assert.isUndefined((yield* checkSeed(app, { signUp }, 2)).finding?.detail)
    assert.isAbove(counts.accepted, counts.expired)
  })
)
