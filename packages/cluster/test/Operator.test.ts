import { Client, ListJobs, ListRuns, SteerJobs, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Layer, Metric, Schedule, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Activity } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { eventually } from "./cloud.ts"
import {
  describeRun,
  Flow,
  makeCloud,
  nap,
  step,
  storedCounts,
  summary,
  untilState,
  workflow,
  write,
  written
} from "./runners.ts"

const Child = workflow("Child")

/** Starts one run of each kind, a second apart. */
const withRuns = Effect.gen(function* () {
  const cloud = yield* makeCloud()
  const bank = { isUp: false }
  const charge = Activity.make({
    name: "charge",
    success: Schema.Int,
    error: Schema.String,
    execute: Effect.suspend(() =>
      bank.isUp ? Effect.succeed(900) : Effect.fail("the bank is down")
    )
  })
  const flow = Flow.toLayer(
    Effect.fnUntraced(function* ({ id }) {
      const book = step("book", `book ${id}`)
      yield* id === "undone" || id === "asleep"
        ? Flow.withCompensation(book, () => step("unbook", `unbook ${id}`))
        : book
      yield* Child.execute({ id })
      if (id === "asleep") yield* nap(3_600_000)
      if (id !== "done") yield* Activity.retry(charge, { times: 1 })
    })
  )
  yield* cloud.deploy(
    Layer.merge(
      flow,
      Child.toLayer(() => Effect.void)
    )
  )
  for (const id of ["done", "failed", "undone", "asleep"])
    yield* Effect.andThen(cloud.run(Flow.execute({ id }, { discard: true })), Effect.sleep(1000))
  const { call } = yield* cloud.run(Effect.service(Client))
  const steer = (action: "cancel" | "retry" | "delete", id: string, name = "Flow") =>
    call(SteerRun, { workflow: name, id, action })
  const refusal = (...args: Parameters<typeof steer>) =>
    Effect.map(Effect.flip(steer(...args)), ({ message }) => message)
  return { ...cloud, bank, call, steer, refusal }
})

simulated(
  "[WF18] runs are listed by workflow, state and age, in pages, and shown with their steps",
  () =>
    Effect.gen(function* () {
      const { call, run } = yield* withRuns
      const list = (query: object) =>
        Effect.map(call(ListRuns, { workflow: "Flow", ...query }), ({ runs }) =>
          runs.map(({ payload, state }) => `${JSON.parse(payload).id} ${state}`)
        )
      assert.deepEqual(yield* list({}), [
        "asleep suspended",
        "undone failed",
        "failed failed",
        "done completed"
      ])
      const { next, runs, total } = yield* call(ListRuns, {
        workflow: "Flow",
        states: ["failed"],
        limit: 1
      })
      assert.deepEqual([total, runs[0]!.cause], [2, "the bank is down"])
      assert.deepEqual(yield* list({ states: ["failed"], cursor: next }), ["failed failed"])
      assert.deepEqual(yield* list({ startedAfter: runs[0]!.startedAt }), ["asleep suspended"])
      assert.lengthOf(yield* list({ startedBefore: runs[0]!.startedAt }), 2)
      assert.match(
        (yield* Effect.flip(list({ workflow: "Flo" }))).message,
        /no workflow "Flo"; there are Child, Flow/
      )

      const { steps } = yield* run(describeRun(runs[0]!.id))
      assert.deepEqual(
        steps.map(({ attempt, cause = "", kind, name, state }) =>
          `${kind} ${name.split("/")[0]} ${attempt} ${state} ${cause}`.trim()
        ),
        [
          "activity book 1 completed",
          "child Child 1 completed",
          "activity charge 1 failed the bank is down",
          "activity charge 2 failed the bank is down",
          "compensation unbook 1 completed"
        ]
      )
      const sleep = (yield* run(describeRun("asleep"))).steps.at(-1)!
      assert.closeTo(sleep.endedAt!.getTime() - sleep.startedAt.getTime(), 3_600_000, 100)
    })
)

simulated(
  "[WF18] retry repeats only the last step of a failed run, and is refused after compensations",
  () =>
    Effect.gen(function* () {
      const { bank, refusal, run, steer } = yield* withRuns
      const before = yield* run(written)
      bank.isUp = true
      yield* steer("retry", "failed")
      assert.deepInclude((yield* run(untilState("failed", "completed"))).steps.at(-1), {
        attempt: 2,
        result: "900"
      })
      assert.deepEqual(yield* run(written), before)
      assert.match(
        yield* refusal("retry", "undone"),
        /has undone its steps.*delete it and start it again/
      )
      assert.match(yield* refusal("retry", "done"), /is completed/)
    })
)

simulated("[WF108] the error for a mistyped key suggests the run", () =>
  Effect.gen(function* () {
    const { refusal } = yield* withRuns
    assert.match(yield* refusal("cancel", "aslep"), /"aslep"; did you mean "asleep"\?/)
    assert.notMatch(yield* refusal("cancel", "other"), /did you mean/)
  })
)

simulated(
  "[WF18] cancel undoes a run, and delete takes its children but no run that is needed",
  () =>
    Effect.gen(function* () {
      const { refusal, run, steer } = yield* withRuns
      assert.match(yield* refusal("delete", "asleep"), /is suspended; cancel it first/)
      assert.match(
        yield* refusal("delete", "asleep", "Child"),
        /has not ended, and would start .* again/
      )
      assert.match(yield* refusal("cancel", "done"), /has completed already/)
      assert.match(yield* refusal("cancel", "other"), /no run of Flow with the id or key "other"/)
      yield* Effect.andThen(steer("cancel", "asleep"), run(untilState("asleep", "cancelled")))
      assert.include(yield* run(written), "unbook asleep")
      for (const id of ["done", "failed", "undone", "asleep"]) yield* steer("delete", id)
      assert.deepEqual(yield* run(storedCounts), [0, 0, 0])
    })
)

simulated("[WF18] a failed job keeps its cause, and is retried, cancelled and deleted", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const mails = PersistedQueue.make({
      name: "mails",
      schema: Schema.String,
      maxAttempts: 2,
      retrySchedule: Schedule.spaced(10)
    })
    let isUp = false
    const send = (text: string) =>
      Effect.suspend(() => (isUp ? write(text) : Effect.fail(new Error("no route"))))
    yield* deploy(
      Layer.effectDiscard(
        Effect.flatMap(mails, ({ take }) =>
          Effect.forkScoped(Effect.forever(Effect.ignore(take(send))))
        )
      )
    )
    const { offer } = yield* run(mails)
    yield* Effect.all([
      offer("a", { id: "a" }),
      offer("b", { id: "b" }),
      offer("later", { id: "c", delay: "1 hour" })
    ])
    const { call } = yield* run(Effect.service(Client))
    const queue = "mails"
    const { jobs } = yield* eventually(call(ListJobs, { queue }), (page) => page.jobs.length === 2)
    assert.deepInclude(jobs[0], { id: "a", attempts: 2, payload: '"a"' })
    for (const text of [jobs[0]!.cause, logs[0]]) assert.include(text, "no route")
    assert.match(
      (yield* Effect.flip(call(SteerJobs, { queue, id: "c", action: "delete" }))).message,
      /"c" is pending/
    )
    isUp = true
    yield* call(SteerJobs, { queue, id: "a", action: "retry" })
    yield* call(SteerJobs, { queue, id: "c", action: "cancel" })
    assert.equal(yield* call(SteerJobs, { queue, action: "delete" }), 2)
    const { queues } = yield* eventually(run(summary), (all) => all.queues[0]!.jobs.pending === 0)
    assert.deepEqual(queues, [
      { name: queue, jobs: { pending: 0, waiting: 0, completed: 1, failed: 0 } }
    ])
    assert.deepEqual(yield* run(written), ["a"])
  })
)

simulated("[DA51] the summary counts the pending jobs whose attempt has failed", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const mails = PersistedQueue.make({
      name: "mails",
      schema: Schema.String,
      retrySchedule: Schedule.spaced("1 hour")
    })
    yield* deploy(Layer.empty)
    const { offer, take } = yield* run(mails)
    yield* offer("later", { delay: "1 hour" })
    for (const count of [1, 2]) {
      yield* offer("now")
      yield* Effect.ignore(take(() => Effect.fail("no route")))
      const { queues } = yield* eventually(run(summary), (all) => all.queues[0]!.retrying === count)
      assert.equal(queues[0]!.jobs.pending, count + 1)
    }
  })
)

long(simulated)("[WF18] the metrics show runs, their age and the space", () =>
  Effect.gen(function* () {
    const { run } = yield* withRuns
    yield* Effect.sleep("17 seconds")
    const all = yield* run(Metric.snapshot)
    const valueOf = (id: string, state?: string) =>
      (
        all.find((each) => each.id === id && each.attributes?.["state"] === state)!.state as {
          value: number
        }
      ).value
    assert.deepEqual(
      ["failed", "suspended"].map((state) => valueOf("distri.workflows.runs", state)),
      [2, 1]
    )
    assert.closeTo(valueOf("distri.workflows.oldest"), 18, 0.5)
    assert.isAbove(valueOf("distri.workflows.storage.utilization"), 0)
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map()))
)

simulated("[WF18] a cloud without runners says so", () =>
  Effect.gen(function* () {
    const { run } = yield* makeCloud()
    assert.equal((yield* Effect.flip(run(summary)))._tag, "NoRunner")
  })
)
