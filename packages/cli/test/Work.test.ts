/** `distri workflows` and `queues`, against a node whose answers the test gives. */
import { ActionRefused, type Work, WorkNotFound } from "@distri/core"
import { type Handlers, serve } from "@distri/features/admin/services/WorkflowServices"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { long } from "../../harness/tags.ts"
import * as render from "../src/operator/render.ts"
import { startNode } from "./inProcess.ts"

const hour = 3_600_000
const nowMs = Date.parse("2026-01-31T12:00:00Z")
const at = (offsetMs: number) => new Date(nowMs + offsetMs)
const noRuns = {
  running: 0,
  suspended: 0,
  waiting: 0,
  "set-aside": 0,
  completed: 0,
  failed: 0,
  cancelled: 0
}
const hostile = "red\u001B[31m\nnext"

const summary: Work.WorkSummary = {
  workflows: [
    { name: "Pay", runs: { ...noRuns, "set-aside": 2, completed: 1200 }, oldestAt: at(-26 * hour) }
  ],
  queues: [
    { name: "my mails", jobs: { pending: 0, waiting: 0, completed: 0, failed: 1 } },
    { name: "sms", jobs: { pending: 1, waiting: 0, completed: 0, failed: 2 } }
  ],
  crons: [{ name: "Report", schedule: "0 6 * * *", nextAt: at(18 * hour), skipped: "2 runs" }],
  backlog: { messages: 3, oldestAt: at(-90_000) },
  held: [
    {
      id: "77",
      entityType: "Cart",
      entityId: "ada",
      tag: "Add",
      state: "waiting",
      payload: "{}",
      sentAt: at(-hour),
      cause: hostile
    }
  ],
  heldCount: 5,
  space: { bytes: 6e6, bytesMax: 8e6 }
}

const runOf = (id: string, state: Work.RunState, startedAt = new Date()): Work.Run => ({
  workflow: "Pay",
  id,
  state,
  payload: "{}",
  startedAt
})

/** Three runs need two pages. */
const pageOf = <A>(items: ReadonlyArray<A>, { cursor = "0", limit = 50 }) => {
  const end = Number(cursor) + Math.min(limit, 2)
  return [
    items.slice(Number(cursor), end),
    end < items.length ? { next: String(end) } : {}
  ] as const
}

/** Starts a node that has `runs`. It records each action; the id `gone` is not found, and `busy` refuses. */
const start = Effect.fnUntraced(function* (
  runs: ReadonlyArray<Work.Run>,
  overrides: Partial<Handlers> = {}
) {
  const actions: Array<string> = []
  const steer = ({
    action,
    id
  }: {
    readonly action: string
    readonly id?: string
  }): Effect.Effect<void, ActionRefused | WorkNotFound> =>
    id === "gone"
      ? Effect.fail(new WorkNotFound({ message: "it is gone" }))
      : id === "busy"
        ? Effect.fail(new ActionRefused({ message: "cancel it first" }))
        : Effect.sync(() => void actions.push(`${action} ${id}`))
  const handlers: Handlers = {
    "distri/SummarizeWork": () => Effect.succeed(summary),
    "distri/ListRuns": ({ startedAfter, startedBefore, states, ...page }) => {
      const matches = runs.filter(
        ({ startedAt, state }) =>
          (states?.includes(state) ?? true) &&
          (!startedBefore || startedAt < startedBefore) &&
          (!startedAfter || startedAt > startedAfter)
      )
      const [found, next] = pageOf(matches, page)
      return Effect.succeed({ runs: found, total: matches.length, ...next })
    },
    "distri/DescribeRun": ({ id }) =>
      Effect.succeed({ ...runOf(id, "failed"), cause: hostile, steps: [], stepCount: 0 }),
    "distri/SteerRun": steer,
    "distri/SteerMessage": steer,
    "distri/ListJobs": ({ queue, state = "failed", ...page }) => {
      const ids = { failed: ["f1", "f2"], pending: ["p1"], waiting: [], completed: [] }[state]
      const [found, next] = pageOf(ids, page)
      const jobs = found.map((id) => ({
        queue,
        id,
        state,
        payload: "1",
        attempts: 3,
        at: at(0),
        cause: hostile
      }))
      return Effect.succeed({ jobs, ...next })
    },
    "distri/SteerJobs": ({ action, id = "all" }) =>
      Effect.as(steer({ action, id }), id === "all" ? 2 : 1),
    "distri/SteerQueue": ({ action, group = "all" }) =>
      Effect.as(steer({ action, id: group }), action === "pause")
  }
  const node = yield* startNode()
  yield* Effect.provide(serve({ ...handlers, ...overrides }), node.context)
  return { ...node, takeActions: () => actions.splice(0).toSorted() }
})

it("renders the summary, with the next steps", () => {
  assert.deepStrictEqual(render.workflowSummary(summary, nowMs).split("\n"), [
    "WORKFLOW  RUNNING  SUSPENDED  WAITING  SET-ASIDE  COMPLETED  FAILED  CANCELLED  OLDEST",
    "Pay             0          0        0          2      1,200       0          0  1d 2h",
    "",
    "CRON    SCHEDULE   NEXT                           LAST",
    "Report  0 6 * * *  2026-02-01T06:00:00Z (in 18h)     -",
    "Report skipped 2 runs",
    "",
    "HELD MESSAGE  ENTITY    REQUEST  STATE    AGE  CAUSE",
    "          77  Cart/ada  Add      waiting  1h   red\\u001b[31m next",
    "and 4 more",
    "",
    "Backlog: 3 messages, the oldest due for 1m 30s.",
    "Space: 6.0 MB of 8.0 MB (75 %). Finished work is kept indefinitely; the option keepFinished of ClusterDistri.layer deletes it."
  ])
  assert.match(
    render.spaceLine({ bytes: 8e6, bytesMax: 8e6, keepFinishedMs: 168 * hour }),
    /new work is refused. Finished work is kept for 7d/
  )
  assert.include(
    render.workflowHints(summary),
    "2 runs quarantined: distri workflows list --state set-aside"
  )
  assert.deepStrictEqual(render.queueHints(summary.queues[0]!), [
    "1 job failed: distri queues list 'my mails'"
  ])
})

it("renders each attempt of a run, and when a sleep will end", () => {
  const step = { kind: "activity", name: "charge", attempt: 1, startedAt: at(-hour) } as const
  const steps: ReadonlyArray<Work.Step> = [
    { ...step, state: "failed", endedAt: at(12 - hour), cause: "declined\n  at pay.ts" },
    { ...step, attempt: 2, state: "completed", endedAt: at(2000 - hour), result: "7" },
    { ...step, kind: "sleep", name: "hold", state: "suspended", endedAt: at(hour) }
  ]
  const text = render.runDetail(
    { ...runOf("a", "suspended", at(-hour)), steps, stepCount: 9 },
    nowMs
  )
  assert.deepStrictEqual(text.split("\n").slice(-6), [
    "The latest 3 of 9 steps:",
    "",
    "STEP    KIND      ATTEMPT  STATE      STARTED                   TOOK  OUTCOME",
    "charge  activity        1  failed     2026-01-31T11:00:00.000Z  12ms  declined",
    "charge  activity        2  completed  2026-01-31T11:00:00.000Z  2s    7",
    "hold    sleep           1  suspended  2026-01-31T11:00:00.000Z  -     ends 2026-01-31T13:00:00Z (in 1h)"
  ])
})

const hintOf = (steps: Array<Work.Step>, stepCount = steps.length) =>
  render.runHints({ ...runOf("a", "failed"), isDefect: true, steps, stepCount }).join()

it("suggests a retry of a failed run only if its steps are not undone", () => {
  const step = { name: "a", attempt: 1, state: "completed", startedAt: at(0) } as const
  const hints = (kind: Work.Step["kind"]) =>
    render.runHints({ ...runOf("a", "failed"), steps: [{ ...step, kind }], stepCount: 1 }).join()
  assert.include(hints("activity"), "distri workflows retry Pay a")
  assert.include(hints("compensation"), "distri workflows delete Pay a")
  const undone = { ...step, kind: "compensation" } as const
  const failed = { ...undone, state: "failed" } as const
  assert.include(hintOf([failed, { ...undone, attempt: 2 }]), "are undone")
  assert.include(hintOf([failed, { ...undone, name: "b" }]), "has failed. To repeat")
  assert.include(hintOf([{ ...failed, cause: "StepNameReused: a" }]), "by hand")
  assert.include(hintOf([undone], 2000), "may have failed")
})

long(it.live)("[CM7] lists runs and jobs through all pages, and prints their text as text", () =>
  Effect.gen(function* () {
    const recent = Array.from({ length: 22 }, (_, n) => runOf(`r${n}`, "completed"))
    const { json, succeed, text } = yield* start([...recent, runOf("old", "failed", new Date(1))])
    const ids = (line: string) => Effect.map(json(line), (all) => all.map(({ id }) => id))
    assert.lengthOf(yield* ids("workflows list"), 23)
    assert.deepStrictEqual(yield* ids("workflows list --limit 3"), ["r0", "r1", "r2"])
    assert.deepStrictEqual(yield* ids("workflows list --state failed,waiting"), ["old"])
    assert.deepStrictEqual(yield* ids("workflows list --older-than 1d"), ["old"])
    assert.lengthOf(yield* ids("workflows list --newer-than 1d"), 22)
    assert.deepStrictEqual(yield* ids("queues list sms"), ["f1", "f2"])
    const { stderr, stdout } = yield* succeed("workflows list", { isTTY: true })
    assert.lengthOf(stdout.split("\n"), 21)
    assert.include(stderr, "20 of 23 matching runs")
    for (const line of ["workflows", "workflows show Pay a", "queues list sms"])
      assert.include(yield* text(line), "red\\u001b[31m")
  })
)

it.live("[CM14] changes many runs or jobs only with --state and --yes, and reports refusals", () =>
  Effect.gen(function* () {
    const { error, fail, takeActions, text } = yield* start([
      ...["a", "gone", "b"].map((id) => runOf(id, "set-aside")),
      ...["busy", "c"].map((id) => runOf(id, "failed"))
    ])
    assert.include(
      yield* error("workflows delete Pay --state set-aside"),
      "would delete 3 runs of Pay"
    )
    assert.include(
      yield* error("queues delete sms --state failed"),
      "would delete 2 failed jobs of sms"
    )
    for (const line of [
      "workflows delete Pay",
      "workflows delete Pay --older-than 1d",
      "workflows delete Pay a --state failed",
      "queues delete sms",
      "queues delete sms f1 --state failed"
    ])
      assert.include(yield* error(`${line} --yes`), "give either")
    assert.deepStrictEqual(takeActions(), [])

    assert.strictEqual(yield* text("workflows retry --state set-aside --yes"), "retried 2 runs")
    assert.deepStrictEqual(takeActions(), ["retry a", "retry b"])
    assert.include(yield* fail("workflows delete Pay --state failed --yes"), {
      stdout: "deleted 1 run",
      stderr: "error: could not delete 1 run; the first: cancel it first"
    })
    assert.strictEqual(
      yield* text("queues retry sms --state failed --yes"),
      "retried 2 failed jobs"
    )
    assert.strictEqual(
      yield* text("queues retry sms --state waiting --yes"),
      "retried 0 waiting jobs"
    )
    yield* text("queues cancel sms --state pending --yes")
    assert.deepStrictEqual(takeActions(), ["cancel p1", "delete c", "retry all"])

    yield* text("workflows cancel Pay a")
    yield* text("workflows delete --message 77")
    yield* text("queues cancel sms p1")
    assert.deepStrictEqual(takeActions(), ["cancel a", "cancel p1", "delete 77"])
  })
)

it.live("[WF117] failed cron runs are listed, and are deleted together after a confirmation", () =>
  Effect.gen(function* () {
    const failed: Work.WorkSummary = {
      ...summary,
      crons: [{ name: "Report", failed: 2 }],
      held: [{ ...summary.held[0]!, state: "set-aside", isFailed: true }],
      space: { ...summary.space, fullInMs: 5 * hour }
    }
    assert.match(render.workflowSummary(failed, nowMs), /FAILED\n.* 2\n.* failed .*space in 5h/s)
    assert.match(render.workflowHints(failed).at(-1)!, /retry --cron Report --yes$/)
    const { succeed, takeActions } = yield* start([])
    yield* Effect.exit(succeed("workflows delete --cron Report"))
    assert.isEmpty(takeActions())
    yield* succeed("workflows delete --cron Report --yes")
    assert.deepStrictEqual(takeActions(), ["delete ClusterCron/Report"])
  })
)

it("[WF138] the hint for a waiting signal names its run, and no release", () => {
  const held = [{ ...summary.held[0]!, id: "signal-77" }]
  assert.deepStrictEqual(render.workflowHints({ ...summary, workflows: [], held }), [
    "A waiting signal is delivered when its run starts. To delete it: distri workflows delete --message ID"
  ])
})

const notesOf = (overrides: Partial<Handlers>, ...lines: ReadonlyArray<string>) =>
  Effect.flatMap(start([], overrides), ({ succeed }) =>
    Effect.forEach(lines, (line) => Effect.map(succeed(`queues ${line}`), ({ stderr }) => stderr))
  )

it.live("[WF108] a group without jobs is paused, with a note", () =>
  Effect.gen(function* () {
    const answers = {
      a: { hasJobs: true },
      b: { hasJobs: false },
      c: { hasJobs: false, similar: "a" }
    }
    const notes = yield* notesOf(
      { "distri/FindGroup": ({ group }) => Effect.succeed(answers[group as "a"]) },
      ...["a", "b", "c --json"].map((group) => `pause sms --group ${group}`)
    )
    assert.deepStrictEqual(notes.slice(0, 2), [
      "",
      'no pending job of sms has the group "b"; the pause applies to later jobs'
    ])
    assert.match(notes[2]!, /no pending job of sms .*did you mean/)
  })
)

it.live("[WF108] a group is paused without a note if the lookup fails", () =>
  Effect.gen(function* () {
    const failing = { "distri/FindGroup": () => Effect.die("no lookup") }
    assert.deepStrictEqual(yield* notesOf(failing, "pause sms --group a"), [""])
  })
)

it.live("[WF108] resuming a mistyped group suggests the paused one", () =>
  Effect.gen(function* () {
    const queues = [{ ...summary.queues[1]!, pausedGroups: { names: ["team-7"], count: 1 } }]
    const [note] = yield* notesOf(
      { "distri/SummarizeWork": () => Effect.succeed({ ...summary, queues }) },
      "resume sms --group team7"
    )
    assert.include(note, 'did you mean "team-7"?')
  })
)

it.live("[WF99] pauses and resumes a queue or a group, and says if nothing has changed", () =>
  Effect.gen(function* () {
    const { error, takeActions, text } = yield* start([])
    assert.strictEqual(yield* text("queues pause sms"), "paused sms")
    assert.strictEqual(
      yield* text("queues resume sms --group a"),
      "the group a of sms is not paused"
    )
    assert.include(yield* error("queues pause smss --group gone"), 'did you mean "sms"?')
    assert.deepStrictEqual(takeActions(), ["pause all", "resume a"])
  })
)

it("[WF102] shows why jobs wait, and how to resume them", () => {
  const pausedGroups = { names: ["a b"], count: 7 }
  const queue = { ...summary.queues[1]!, isPaused: true, pausedGroups, waitsFor: "paused" } as const
  assert.notProperty(render.queueColumns(summary.queues, nowMs), "WAITS FOR")
  assert.strictEqual(render.queueColumns([queue], nowMs)["WAITS FOR"]!(queue), "paused")
  const held = { state: "pending", waitsFor: "rate", waitsUntil: new Date(nowMs + 60_000) } as never
  assert.match(String(render.jobColumns([held], nowMs)["WAITS FOR"]!(held)), /^rate, ends in 1m/)
  assert.deepStrictEqual(render.pauseHints(queue), [
    "sms is paused: distri queues resume sms",
    "a group of sms is paused: distri queues resume sms --group 'a b'",
    "sms has 2 more paused groups: distri queues --json"
  ])
})

it.live("[CM2] names the cure for typos, and for clouds that cannot answer", () =>
  Effect.gen(function* () {
    const { error } = yield* start([])
    assert.include(yield* error("workflows list --state canceled"), 'did you mean "cancelled"?')
    assert.include(yield* error("queues list sms --state dead"), "known: pending, waiting")
    assert.include(yield* error("workflows retry pay gone"), 'did you mean "Pay"?')
    assert.include(yield* error("queues retry smss gone"), 'did you mean "sms"?')
    assert.include(yield* error("workflows retry Pay gone"), "it is gone")
    assert.include(
      yield* error("workflows list --older-than 2d --newer-than 1d"),
      "no run can match"
    )

    assert.include(yield* (yield* startNode()).error("queues"), "need ClusterDistri.layer()")
  })
)

it.live("[WF114] queues schedules lists and steers schedules", () =>
  Effect.gen(function* () {
    const schedule = { queue: "sms", id: "daily", payload: "1", isPaused: true, skipped: 2 }
    const { succeed } = yield* start([], {
      "distri/ListSchedules": () =>
        Effect.succeed({ schedules: [{ ...schedule, cron: "0 6 * * *", zone: "UTC" }], total: 1 }),
      "distri/SteerSchedule": ({ action }) => Effect.succeed(action !== "pause")
    })
    const outputOf = (line: string) =>
      Effect.map(succeed(`queues schedules ${line}`), ({ stderr, stdout }) => stdout + stderr)
    assert.match(yield* outputOf("list sms"), /daily +0 6 \* \* \* \(UTC\) +paused +- +2/)
    assert.include(yield* outputOf("pause sms daily"), "is already paused")
    assert.include(yield* outputOf("delete sms daily"), "deleted the schedule daily of sms")
  })
)
