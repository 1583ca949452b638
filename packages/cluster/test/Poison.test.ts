import { Client, ListJobs, SteerJobs, SteerMessage, SteerRun } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Array, Effect, Layer, Queue, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import * as Poison from "../src/leases/pure/Poison.ts"
import { eventually } from "./cloud.ts"
import {
  describeRun,
  Flow,
  makeCloud,
  step,
  summary,
  untilState,
  write,
  written
} from "./runners.ts"

const Desk = Entity.make("Desk", [Rpc.make("Work", { payload: { id: Schema.String } })])
  .annotateRpcs(ClusterSchema.Persisted, true)
  .annotateRpcs(ClusterSchema.WithTransaction, true)
const jobs = PersistedQueue.make({ name: "jobs", schema: Schema.String })

/** A runner under a supervisor. The work `bad` ends it after `fuseMs`, until it is mended. The work `slow…` takes 20 s. */
const supervised = Effect.fnUntraced(function* (fuseMs: number) {
  const cloud = yield* makeCloud({
    options: { sharding: { shardsPerGroup: 3, entityTerminationTimeout: 10 } }
  })
  const crashes = yield* Queue.make<void>()
  const state = { crashes: 0, isMended: false, isHandedOver: false }
  const crash = Effect.all([
    Effect.sleep(fuseMs),
    cloud.crash,
    Queue.offer(crashes, undefined),
    Effect.never
  ])
  const work = (id: string) =>
    Effect.suspend(() => {
      if (id.startsWith("bad") && !state.isMended) return crash
      return Effect.andThen(
        Effect.sleep(id.startsWith("slow") ? 20_000 : id === "brief" ? 2800 : 50),
        write(id)
      )
    }).pipe(Effect.asVoid, Effect.interruptible)
  const worker = Effect.flatMap(jobs, ({ take }) => Effect.forkScoped(Effect.forever(take(work))))
  const program = Layer.mergeAll(
    Flow.toLayer(({ id }) =>
      Effect.andThen(
        Flow.withCompensation(Activity.make({ name: "begin", execute: Effect.void }), () =>
          step("undo")
        ),
        Activity.make({ name: "work", execute: work(id) }).annotate(
          ClusterSchema.WithTransaction,
          true
        )
      )
    ),
    Desk.toLayer({ Work: ({ payload }) => work(payload.id) }),
    Layer.effectDiscard(Effect.replicateEffect(worker, 4))
  )
  yield* cloud.deploy(program)
  yield* Queue.take(crashes).pipe(
    // A runner without the program takes the shards over, and releases them.
    Effect.andThen(() =>
      ++state.crashes === 2 && state.isHandedOver ? cloud.deploy(Layer.empty) : Effect.void
    ),
    Effect.andThen(cloud.deploy(program)),
    Effect.forever,
    Effect.forkScoped
  )
  const call: Client["Service"]["call"] = ((...args: [never, never]) =>
    cloud.run(Client.use((client) => client.call(...args)))) as never
  const untilWritten = (count: number) =>
    eventually(cloud.run(written), (all) => all.length >= count)
  return { ...cloud, state, call, untilWritten }
})

const innocents = ["fast1", "fast2", "slow1", "slow2"]
const all = ["slow1", "fast1", "bad", "slow2", "fast2"]
const startRuns = (ids: ReadonlyArray<string>) =>
  Effect.forEach(ids, (id) => Flow.execute({ id }, { discard: true }), { concurrency: 99 })

long(simulated.each([100, 2500]))(
  "[WF13] a run that ends its process after %d ms is set aside, its neighbours end, and retry finishes it",
  Effect.fnUntraced(function* (fuseMs) {
    const { call, logs, run, state, untilWritten } = yield* supervised(fuseMs)
    yield* run(startRuns(all))
    assert.deepEqual(yield* untilWritten(4), innocents)
    assert.match(
      (yield* run(untilState("bad", "set-aside"))).cause!,
      /process ended in \d deliveries/
    )
    assert.isAtMost(state.crashes, fuseMs > 1000 ? 6 : 4)
    assert.lengthOf(
      logs.filter((line) => line.includes("is quarantined")),
      1
    )
    state.isMended = true
    yield* call(SteerRun, { workflow: "Flow", id: "bad", action: "retry" })
    assert.deepEqual(yield* untilWritten(5), ["bad", ...innocents])
  })
)

long(simulated)("[WF13] a run that is set aside can be cancelled, which undoes its steps", () =>
  Effect.gen(function* () {
    const { call, run, state } = yield* supervised(100)
    yield* run(startRuns(["bad"]))
    yield* eventually(Effect.void, () => state.crashes === 4)
    yield* Effect.delay(run(untilState("bad", "set-aside")), 5000)
    yield* call(SteerRun, { workflow: "Flow", id: "bad", action: "cancel" })
    yield* run(untilState("bad", "cancelled"))
    assert.deepEqual([yield* run(written), state.crashes], [["undo"], 4])
  })
)

long(simulated)(
  "[WF13] of the messages in one mailbox, only the one that ends its process is set aside",
  () =>
    Effect.gen(function* () {
      const { call, run, state, untilWritten } = yield* supervised(500)
      const desk = (yield* run(Desk.client))("one")
      for (const id of ["fast1", "bad", "fast2", "fast3"])
        yield* desk.Work({ id }, { discard: true })
      assert.deepEqual(yield* untilWritten(3), ["fast1", "fast2", "fast3"])
      const { held } = yield* run(summary)
      assert.deepEqual([held.map(({ payload }) => payload), state.crashes], [['{"id":"bad"}'], 4])
      state.isMended = true
      yield* call(SteerMessage, { id: held[0]!.id, action: "retry" })
      yield* untilWritten(4)
    })
)

long(simulated)(
  "[WF13] a job that ends its process is given up with that cause, and its neighbours are not",
  () =>
    Effect.gen(function* () {
      const { call, run, state, untilWritten } = yield* supervised(300)
      yield* run(
        Effect.flatMap(jobs, ({ offer }) => Effect.forEach(all, (id) => offer(id, { id })))
      )
      assert.deepEqual(yield* untilWritten(4), innocents)
      const { jobs: failed } = yield* call(ListJobs, { queue: "jobs" })
      assert.deepEqual([failed.map(({ id }) => id), state.crashes], [["bad"], 4])
      assert.match(failed[0]!.cause!, /process ended in 4 deliveries/)
      state.isMended = true
      assert.equal(yield* call(SteerJobs, { queue: "jobs", action: "retry" }), 1)
      yield* untilWritten(5)
    })
)

long(simulated)("[WF13] a suspect is not blamed for new work that ends the process", () =>
  Effect.gen(function* () {
    const { run, state, untilWritten } = yield* supervised(100)
    yield* run(startRuns(["brief", "bad"]))
    // Each new one crashes twice before it is a suspect itself.
    for (const crashes of [2, 3, 4]) {
      yield* eventually(Effect.void, () => state.crashes >= crashes)
      yield* Effect.delay(Effect.ignoreCause(run(startRuns([`bad${crashes}`]))), 2500)
    }
    assert.deepEqual(yield* Effect.timeout(untilWritten(1), "1 minute"), ["brief"])
  })
)

long(simulated)("[WF13] the count holds when a suspect's shard is handed over in between", () =>
  Effect.gen(function* () {
    const { run, state } = yield* supervised(100)
    state.isHandedOver = true
    yield* run(startRuns(["bad"]))
    yield* eventually(Effect.void, () => state.crashes >= 4)
    yield* Effect.sleep("10 seconds")
    assert.deepEqual([(yield* run(describeRun("bad"))).state, state.crashes], ["set-aside", 4])
  })
)

it("[WF13] a thousand suspects that do not end have all started within a few leases", () => {
  const history = { crashes: 2, strikes: 0 }
  const windows = Array.makeBy(1000, (others) => Poison.windowMsOf(history, others, 10_000))
  assert.isBelow(
    windows.reduce((sum, ms) => sum + ms),
    80_000
  )
})
