/** Pauses and holds of queues and groups, and what operators see of them. */
import { Client, SteerJobs } from "@distri/core"
import { FindGroup } from "@distri/features/admin/services/WorkflowServices"
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { read, RetryAfterError } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import {
  byLetter as group,
  delayClaims,
  jobsOf,
  makeCalls,
  pending,
  queueSummary,
  steerQueue
} from "./flow.ts"
import { failureOf, makeCloud } from "./runners.ts"
import { Mails, start } from "./withMutations.ts"

for (const options of [{}, { group }]) {
  const kind = "group" in options ? "with groups" : "without options"

  onPostgres(simulated)(
    `[WF99] a pause ${kind} lets jobs finish, drops none, and survives a restart`,
    () =>
      Effect.gen(function* () {
        const { deploy, run } = yield* makeCloud()
        const [calls, go] = [makeCalls(options), Latch.makeUnsafe()]
        yield* deploy(calls.consume(() => go.await))
        yield* run(Effect.andThen(calls.offer(["a0", "a1"]), calls.until(1)))
        assert.deepEqual(yield* run(Effect.all([steerQueue("pause"), steerQueue("pause")])), [
          true,
          false
        ])
        yield* run(Effect.andThen(calls.offer(["a2"]), go.open))
        yield* run(eventually(queueSummary, ({ jobs }) => jobs.completed === 1))
        yield* Effect.andThen(deploy(calls.consume()), Effect.sleep(300))
        assert.deepEqual(calls.started(), ["a0"])
        assert.include(yield* run(queueSummary), { isPaused: true, waitsFor: "paused" })
        assert.deepEqual(yield* run(Effect.all([steerQueue("resume"), steerQueue("resume")])), [
          true,
          false
        ])
        yield* calls.until(3)
        assert.deepEqual(calls.started(), ["a0", "a1", "a2"])
      })
  )

  simulated(
    `[WF99] a claim ${kind} that commits after a pause gives its job back, in its place`,
    () =>
      Effect.gen(function* () {
        const { deploy, run } = yield* makeCloud()
        const calls = makeCalls(options)
        yield* deploy(calls.consume())
        const { isSent, mayArrive } = yield* run(delayClaims)
        yield* run(Effect.all([calls.offer(["a0", "a1"]), isSent.await, steerQueue("pause")]))
        yield* Effect.andThen(mayArrive.open, Effect.sleep(500))
        assert.isEmpty(calls.runs)
        yield* run(Effect.andThen(steerQueue("resume"), calls.until(2)))
        assert.deepEqual(
          calls.runs.map(({ attempts, job }) => [job, attempts]),
          [
            ["a0", 1],
            ["a1", 1]
          ]
        )
      })
  )
}

onPostgres(simulated)("[WF99] a mutation pauses a group or a queue exactly if it commits", () =>
  Effect.gen(function* () {
    const calls = makeCalls({ group })
    const { Calls } = calls
    const { mutate, onNode } = yield* start(() => Effect.void, calls.consume())
    const state = Effect.all([Calls.isPaused(), Calls.isGroupPaused("a")])
    yield* Effect.flip(mutate(Effect.andThen(Calls.pause(), Effect.fail("no"))))
    assert.deepEqual(
      yield* mutate(Effect.all([Calls.pauseGroup("a"), Calls.pauseGroup("a"), state])),
      [true, false, [false, true]]
    )
    yield* mutate(Effect.forEach(["a0", "b0"], (job) => Calls.offer(job)))
    yield* calls.until(1)
    yield* mutate(Effect.all([Calls.pause(), Calls.resume(), Calls.offer("b1")]))
    yield* calls.until(2)
    assert.isTrue(yield* mutate(Calls.resumeGroup("a")))
    yield* calls.until(3)
    assert.deepEqual(calls.started(), ["b0", "b1", "a0"])
    assert.include(yield* onNode(failureOf(Calls.pause() as never)), "only a mutation can pause")
    assert.throws(() => (Calls.pause as Function)("a"), /call pauseGroup/)
    assert.throws(() => Calls.pauseGroup(undefined as never), /is a string/)
    assert.throws(() => makeCalls().Calls.pauseGroup("a"), /needs the option group/)
  })
)

onPostgres(simulated)(
  "[WF99] the first pause of a cloud can come from a mutation, and a job can read it",
  () =>
    Effect.gen(function* () {
      const calls = makeCalls()
      const seen: Array<boolean> = []
      const look = () => Effect.map(read(calls.Calls.isPaused()), (isPaused) => seen.push(isPaused))
      const { mutate } = yield* start(look, calls.consume())
      assert.isFalse(yield* mutate(calls.Calls.isPaused()))
      yield* mutate(Effect.all([calls.Calls.pause(), calls.Calls.offer("a"), Mails.offer("look")]))
      yield* eventually(Effect.void, () => seen.length > 0)
      assert.deepEqual([seen, calls.started()], [[true], []])
      yield* Effect.andThen(mutate(calls.Calls.resume()), calls.until(1))
    })
)

long(
  simulated.each([
    ["queue", { group }, []],
    ["group", { group }, ["b0"]],
    ["group", {}, []]
  ] as const)
)(
  "[WF100] a RetryAfterError holds back its %s on all nodes, with %j",
  ([holdBack, options, others]) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ nodes: 2 })
      const calls = makeCalls(options)
      const refusals = {
        a0: Effect.fail(new RetryAfterError({ message: "429", delay: "5 seconds", holdBack })),
        a1: Effect.delay(
          Effect.fail(new RetryAfterError({ message: "429", delay: 1, holdBack })),
          500
        )
      }
      const work = (job: string, attempts: number) =>
        (attempts === 1 && refusals[job as "a0"]) || Effect.void
      yield* deploy(calls.consume(work, { concurrency: 2 }))
      yield* run(
        Effect.all([calls.offer(["a1"]), calls.until(1), calls.offer(["a0"]), calls.until(2)])
      )
      yield* run(Effect.all([Effect.sleep(200), calls.offer(["a2", "b0"]), Effect.sleep(4000)]))
      assert.deepEqual(calls.started().slice(2), [...others])
      assert.equal((yield* run(queueSummary)).waitsFor, "rate")
      yield* calls.until(6)
    })
)

simulated("[WF100] an operator ends a hold, and a hold without a delay follows the schedule", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = makeCalls()
    const delays: Record<string, number> = { a0: NaN, a1: 3_600_000 }
    const refuse = (job: string) =>
      Effect.fail(new RetryAfterError({ message: "429", delay: delays[job]!, holdBack: "queue" }))
    yield* deploy(
      calls.consume((job, attempts) =>
        job in delays && attempts === 1 ? refuse(job) : Effect.void
      )
    )
    yield* run(Effect.all([calls.offer(jobsOf("a", 3)), calls.until(2), Effect.sleep(3000)]))
    assert.closeTo(calls.runs[1]!.startMs - calls.runs[0]!.startMs, 1100, 100)
    assert.isDefined((yield* run(queueSummary)).heldUntil)
    assert.isTrue(yield* run(steerQueue("resume")))
    yield* calls.until(4)
    assert.throws(
      () => new RetryAfterError({ message: "", delay: 1, holdBack: true as never }),
      /"queue" or/
    )
    assert.throws(
      () => new RetryAfterError({ message: "", delay: 1, holdback: "queue" } as never),
      /write holdBack/
    )
  })
)

onPostgres(simulated)("[WF102] an operator sees why each job waits", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = makeCalls({
      group,
      limits: { running: 9 },
      groupLimits: { running: 1, rate: { jobs: 2, per: "1 hour" } }
    })
    yield* deploy(
      calls.consume((job) => (group(job) === "r" ? Effect.void : Effect.never), { concurrency: 2 })
    )
    yield* run(Effect.andThen(calls.offer(jobsOf("r", 3)), calls.until(2)))
    yield* run(Effect.all([steerQueue("pause", "p"), calls.offer(["p0", "c0", "c1"])]))
    yield* run(Effect.all([calls.offer(["k0", "k1"], { key: "k" }), calls.until(4)]))
    yield* run(
      Effect.all([calls.offer(["w0"], { priority: 1 }), calls.offer(["d0"], { delay: "1 day" })])
    )
    const jobs = yield* run(pending)
    assert.deepEqual(
      jobs.map((job) => `${job.group} ${job.isRunning ? "runs" : job.waitsFor}`).toSorted(),
      [
        "c concurrency",
        "c runs",
        "d undefined",
        "k key",
        "k runs",
        "p paused",
        "r rate",
        "w worker"
      ]
    )
    assert.equal(jobs.find(({ id }) => id === "w0")!.priority, 1)
    assert.deepInclude(yield* run(queueSummary), {
      waitsFor: "rate",
      pausedGroups: { names: ["p"], count: 1 },
      limits: "9 running; each group: 1 running, 2 per 1h"
    })
    yield* deploy(Layer.empty)
  })
)

simulated(
  "[WF99] an operator cannot pause an unknown queue, nor a group of a queue without groups",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      yield* deploy(Layer.empty)
      assert.include(yield* run(failureOf(steerQueue("pause"))), `there is no queue "calls"`)
      yield* deploy(makeCalls().consume())
      assert.include(yield* run(failureOf(steerQueue("pause", "a"))), "has no groups")
      yield* Effect.andThen(run(steerQueue("pause")), deploy(Layer.empty))
      assert.include(yield* run(queueSummary), { name: "calls", isPaused: true })
    })
)

onPostgres(simulated)("[WF108] an unknown group or job is told from a mistyped one", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const calls = makeCalls({ group: (job) => job.split("/")[0]! })
    const go = Latch.makeUnsafe()
    yield* deploy(calls.consume(() => go.await))
    yield* run(Effect.andThen(calls.offer(["running/a"], { key: "k" }), calls.until(1)))
    yield* run(calls.offer(["behind-key/a"], { key: "k" }))
    yield* run(calls.offer(["team-7/a"], { delay: "1 hour", priority: 5 }))
    const find = (name: string) =>
      run(Client.use(({ call }) => call(FindGroup, { queue: "calls", group: name })))
    for (const name of ["running", "behind-key", "team-7"])
      assert.deepEqual(yield* find(name), { hasJobs: true })
    assert.deepEqual(yield* find("team7"), { hasJobs: false, similar: "team-7" })
    assert.deepEqual(yield* find("runninh"), { hasJobs: false, similar: "running" })
    assert.deepEqual(yield* find("team-8"), { hasJobs: false })

    const cancel = (id: string) =>
      failureOf(
        run(Client.use(({ call }) => call(SteerJobs, { queue: "calls", id, action: "cancel" })))
      )
    assert.include(yield* cancel("team7/a"), 'in the queue calls; did you mean "team-7/a"?')
    assert.notInclude(yield* cancel("team-8/a"), "did you mean")
    yield* go.open
  })
)
