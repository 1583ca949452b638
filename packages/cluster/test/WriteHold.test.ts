/** Background work of each kind, while a move to PostgreSQL holds the writes. */
// @module-tag long
import { Client, Database, Topic } from "@distri/core"
import { GetMove, SetMove } from "@distri/features/admin/services/MoveServices"
import { assert } from "@effect/vitest"
import { Duration, Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity, Singleton } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { CronJob, Queue, transact } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { Flow, makeCloud, step, write, written } from "./runners.ts"

class Jobs extends Queue.make("jobs", Schema.String) {}
class Limited extends Queue.make("limited", Schema.String, { limits: { running: 2 } }) {}
class Events extends Topic.make("Events", Schema.String) {}
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)

const hold = Client.use(({ call }) =>
  call(SetMove, { key: "hold", move: { id: "id", destination: "a", title: "a", isSealed: true } })
)
const cancel = Client.use(({ call }) =>
  Effect.flatMap(call(GetMove, undefined), ({ held }) =>
    call(SetMove, { key: "cancel", ifRev: held!.rev })
  )
)

/** Each kind of work takes `ms`, and then writes its name. */
const program = (ms: number) => {
  const work = (text: string) => Effect.delay(write(text), ms)
  return Layer.mergeAll(
    Jobs.consume(
      (text) =>
        Effect.andThen(
          Effect.delay(
            transact(() => Effect.void),
            ms
          ),
          write(text)
        ),
      { concurrency: 2 }
    ),
    Limited.consume(work),
    Events.consume("all", () => Effect.void),
    Flow.toLayer(() =>
      Effect.andThen(Activity.make({ name: "slow", execute: work("activity") }), step("run"))
    ),
    Till.toLayer({ Ring: () => work("message") }),
    CronJob.make("tick", "*/5 * * * * *", { zone: "UTC" }, () => work("cron")),
    Singleton.make("one", Effect.andThen(work("singleton"), Effect.never))
  )
}

const submit = Effect.all([
  Jobs.offer("job"),
  Limited.offer("limited"),
  Flow.execute({ id: "a" }, { discard: true }),
  Effect.flatMap(Till.client, (till) => till("a").Ring({ id: "a" }, { discard: true }))
])

const kinds = ["activity", "cron", "job", "limited", "message", "run", "singleton"]
const allHaveRun = eventually(written, (texts) => kinds.every((kind) => texts.includes(kind)))
const secondsOf = <E>(effect: Effect.Effect<unknown, E>) =>
  Effect.map(Effect.timed(effect), ([duration]) => Duration.toSeconds(duration))
const assertSaidOnce = (logs: ReadonlyArray<string>) => {
  // After a long hold, a cron job is late.
  const own = logs.filter((line) => !/^an operator|tick (skipped|has not ended)/.test(line))
  assert.lengthOf(own, 1, own.join("\n"))
  assert.include(own[0], "held for a move")
}
const options = { lease: "10 seconds" } as const

simulated.each([true, false])(
  "[PG110] a runner starts during a hold, and works after its end (has run before: %s)",
  (hasRun) =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud({ options })
      if (hasRun) yield* deploy(program(0))
      yield* Effect.sleep("1 second")
      yield* run(hold)
      assert.isBelow(yield* secondsOf(deploy(program(0))), 1)
      const version = run(Database.use((database) => database.version))
      const before = yield* version
      yield* Effect.sleep("40 seconds")
      assert.strictEqual(yield* version, before)

      yield* run(Effect.all([cancel, submit, allHaveRun]))
      assertSaidOnce(logs)
    })
)

simulated.each([
  { workMs: 500, heldMs: 100 },
  { workMs: 500, heldMs: 5000 },
  { workMs: 60_000, heldMs: 100 },
  { workMs: 60_000, heldMs: 5000 }
])("[PG110] a runner stops at once during a hold: %j", ({ heldMs, workMs }) =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options })
    yield* deploy(program(workMs))
    yield* Effect.sleep("6 seconds")
    yield* run(Effect.andThen(submit, Effect.delay(hold, 300)))
    yield* Effect.sleep(heldMs)
    assert.isBelow(yield* secondsOf(deploy(program(0))), 1)
    yield* run(Effect.andThen(cancel, allHaveRun))
  })
)

simulated.each([0.1, 0.8, 2, 60])(
  "[PG110] running work logs nothing about a hold of %d s, and goes on",
  (seconds) =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud({ options })
      yield* deploy(program(1000))
      yield* Effect.sleep("3 seconds")
      yield* run(Effect.andThen(submit, Effect.delay(hold, 300)))
      yield* Effect.sleep(seconds * 1000)
      yield* run(Effect.andThen(cancel, allHaveRun))
      assertSaidOnce(logs)
    })
)

simulated("[PG110] work on three nodes goes on after a short hold", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ nodes: 3, options })
    yield* deploy(program(1000))
    yield* Effect.sleep("3 seconds")
    yield* run(Effect.andThen(submit, Effect.delay(hold, 300)))
    yield* run(Effect.andThen(Effect.delay(cancel, 1200), allHaveRun))
  })
)
