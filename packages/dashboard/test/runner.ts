/** A node that answers as a runner does, with markup in every text. It records the actions that it gets. */
import { Effect } from "effect"
import type { RunDetail, WorkSummary } from "@distri/features/admin/services/Work"
import { ActionRefused } from "@distri/features/node/OperatorError"
import { type Handlers, serve } from "@distri/features/admin/services/WorkflowServices"
import { markup, startNodeWith } from "./support.ts"

const at = new Date(0)
const noRuns = {
  running: 0,
  suspended: 0,
  waiting: 0,
  "set-aside": 0,
  completed: 0,
  failed: 0,
  cancelled: 0
}
const noJobs = { pending: 0, waiting: 0, completed: 0, failed: 0 }

/** The summary of a cloud with one workflow and one queue. */
export const summaryOf = ({
  runs = {},
  jobs = {},
  bytes = 0,
  heldCount = 0,
  retrying = 0
}): WorkSummary => ({
  workflows: [{ name: `Order ${markup}`, runs: { ...noRuns, ...runs } }],
  queues: [
    {
      name: `mails ${markup}`,
      jobs: { ...noJobs, ...jobs },
      ...(retrying > 0 && { retrying }),
      hasSchedules: true,
      pausedGroups: { names: [markup], count: 1 }
    }
  ],
  crons: [{ name: markup, schedule: "0 6 * * *", nextAt: at, skipped: markup }],
  backlog: { messages: 0 },
  held: Array.from({ length: heldCount }, (_, index) => ({
    id: `m${index}`,
    entityType: "Cart",
    entityId: markup,
    tag: "Add",
    state: "set-aside",
    payload: markup,
    sentAt: at,
    cause: `crashed ${markup}`
  })),
  heldCount,
  space: { bytes, bytesMax: 100 }
})

const run: RunDetail = {
  workflow: `Order ${markup}`,
  id: "r1",
  state: "failed",
  payload: markup,
  startedAt: at,
  endedAt: new Date(1500),
  cause: markup,
  stepCount: 1,
  steps: [
    {
      kind: "activity",
      name: markup,
      attempt: 3,
      state: "failed",
      startedAt: at,
      endedAt: new Date(250),
      cause: `declined ${markup}`
    }
  ]
}

export const startRunner = Effect.fnUntraced(function* (overrides?: Partial<Handlers>) {
  const { client, context } = yield* startNodeWith()
  const actions: Array<unknown> = []
  const record = (payload: unknown) => Effect.sync(() => void actions.push(payload))
  const job = {
    state: "failed",
    payload: markup,
    attempts: 10,
    at,
    cause: `bounced ${markup}`
  } as const
  const handlers: Handlers = {
    "distri/SummarizeWork": () =>
      Effect.succeed(
        summaryOf({
          runs: { failed: 1 },
          jobs: { failed: 2, pending: 3 },
          retrying: 1,
          heldCount: 1
        })
      ),
    "distri/ListRuns": ({ states = ["failed"] }) =>
      Effect.succeed(
        states.includes("failed") ? { runs: [run], total: 1 } : { runs: [], total: 0 }
      ),
    "distri/DescribeRun": () => Effect.succeed(run),
    "distri/ListJobs": ({ cursor, queue }) =>
      Effect.succeed({
        jobs: [{ ...job, queue, id: cursor ?? "j1" }],
        ...(!cursor && { next: "j2" })
      }),
    "distri/SteerRun": (payload) =>
      payload.action === "retry"
        ? Effect.fail(new ActionRefused({ message: `refused ${markup}` }))
        : record(payload),
    "distri/SteerMessage": record,
    "distri/SteerJobs": (payload) => Effect.as(record(payload), 1),
    "distri/ListSchedules": ({ queue }) =>
      Effect.succeed({
        schedules: [
          { queue, id: "s1", payload: markup, everyMs: 5000, isPaused: true, skipped: 0 }
        ],
        total: 1
      }),
    "distri/SteerSchedule": (payload) => Effect.as(record(payload), true),
    "distri/SteerQueue": (payload) => Effect.as(record(payload), true),
    ...overrides
  }
  yield* Effect.provide(serve(handlers), context)
  return { actions, client }
})
