/**
 * What an operator sees of workflows, entities, queues and cron. `WorkflowServices.ts` returns these.
 *
 * Work that cannot go on is "held". It is _waiting_ if the release that got it cannot read it, and _set aside_
 * if it has ended its process again and again. Payloads and results are JSON text, cut at 2,000 characters.
 */
import * as Schema from "effect/Schema"

const optional = Schema.optionalKey

/** @category schemas */
export const HeldState = Schema.Literals(["waiting", "set-aside"])

/** `suspended`: until a timer, a deferred, a child or a queue wakes it. @category schemas */
export const RunState = Schema.Literals([
  "running",
  "suspended",
  ...HeldState.literals,
  "completed",
  "failed",
  "cancelled"
])
/** @category models */
export type RunState = typeof RunState.Type

/** One execution of a workflow. `id` is Effect's execution id. @category schemas */
export const Run = Schema.Struct({
  workflow: Schema.String,
  id: Schema.String,
  state: RunState,
  payload: Schema.String,
  startedAt: Schema.Date,
  endedAt: optional(Schema.Date),
  /** Why it has failed, or is held. */
  cause: optional(Schema.String),
  /** True if it has failed with a defect, and not with one of its declared errors. */
  isDefect: optional(Schema.Boolean),
  /** True if only its result is left, because space was short. Its payload is then empty. */
  isShrunk: optional(Schema.Boolean)
})
/** @category models */
export type Run = typeof Run.Type

/** A step of a run. Each attempt of an activity is one. A `signal` is a `DurableDeferred`. @category schemas */
export const Step = Schema.Struct({
  kind: Schema.Literals(["activity", "compensation", "sleep", "signal", "child"]),
  /** For a child: its workflow and id, as `Workflow/id`. */
  name: Schema.String,
  attempt: Schema.Int,
  state: RunState,
  startedAt: Schema.Date,
  /** For a sleep that has not ended: when it will. */
  endedAt: optional(Schema.Date),
  result: optional(Schema.String),
  cause: optional(Schema.String)
})
/** @category models */
export type Step = typeof Step.Type

/** A run with its latest 1,000 steps, oldest first. @category schemas */
export const RunDetail = Schema.Struct({
  ...Run.fields,
  result: optional(Schema.String),
  steps: Schema.Array(Step),
  stepCount: Schema.Int
})
/** @category models */
export type RunDetail = typeof RunDetail.Type

/** A held message to an entity or a cron job, or the signals to a run that does not exist. @category schemas */
export const HeldMessage = Schema.Struct({
  id: Schema.String,
  entityType: Schema.String,
  entityId: Schema.String,
  tag: Schema.String,
  state: HeldState,
  /** It is a cron run that has failed permanently. Its `state` is `set-aside`. */
  isFailed: optional(Schema.Boolean),
  payload: Schema.String,
  sentAt: Schema.Date,
  cause: Schema.String
})
/** @category models */
export type HeldMessage = typeof HeldMessage.Type

/** `pending` includes jobs that are delayed or running. A job that is set aside is `failed`. @category schemas */
export const JobState = Schema.Literals(["pending", "waiting", "completed", "failed"])
/** @category models */
export type JobState = typeof JobState.Type

/**
 * Why a pending job has not started, although it is due.
 *
 * - `paused`: its queue or its group is paused.
 * - `rate`: a rate is used up, or a `RetryAfterError` holds the job back.
 * - `concurrency`: its queue or its group runs as many jobs as it may.
 * - `key`: an earlier job with its key has not completed.
 * - `worker`: it waits for its turn, or for a free worker.
 *
 * @category schemas
 */
export const WaitReason = Schema.Literals(["paused", "rate", "concurrency", "key", "worker"])
/** @category models */
export type WaitReason = typeof WaitReason.Type

/** An element of a queue. A completed one has no payload. @category schemas */
export const Job = Schema.Struct({
  queue: Schema.String,
  id: Schema.String,
  state: JobState,
  payload: Schema.String,
  attempts: Schema.Int,
  /** When it is due, or when it has ended. */
  at: Schema.Date,
  /** Why its last attempt has failed, or it waits. */
  cause: optional(Schema.String),
  group: optional(Schema.String),
  /** Absent if it is the default. */
  priority: optional(Schema.Int),
  /** True while a worker has it. `at` is then the end of its lease. */
  isRunning: optional(Schema.Boolean),
  waitsFor: optional(WaitReason),
  /** It waits for room in a full database, or for a worker that does. Released clients know no other `WaitReason`. */
  waitsForRoom: optional(Schema.Boolean),
  /** For the reason `rate`: when the next job may start. */
  waitsUntil: optional(Schema.Date)
})
/** @category models */
export type Job = typeof Job.Type

/** A schedule of a queue. It has either `cron` and `zone`, or `everyMs`. @category schemas */
export const JobSchedule = Schema.Struct({
  queue: Schema.String,
  id: Schema.String,
  payload: Schema.String,
  cron: optional(Schema.String),
  zone: optional(Schema.String),
  everyMs: optional(Schema.Number),
  group: optional(Schema.String),
  isPaused: Schema.Boolean,
  /** Set if Distri has paused it, for example because its job crashes nodes. */
  pausedBecause: optional(Schema.String),
  /** Its payload does not match the schema of the answering node, so its jobs would wait. */
  isUnreadable: optional(Schema.Boolean),
  nextAt: optional(Schema.Date),
  /** The planned time of its latest job. */
  lastAt: optional(Schema.Date),
  /** How many occurrences were skipped since then, because that job had not ended. */
  skipped: Schema.Int
})
/** @category models */
export type JobSchedule = typeof JobSchedule.Type

/** @category schemas */
export const WorkflowSummary = Schema.Struct({
  name: Schema.String,
  runs: Schema.Record(RunState, Schema.Int),
  /** The start of the oldest run that has not ended. */
  oldestAt: optional(Schema.Date)
})

/** @category schemas */
export const QueueSummary = Schema.Struct({
  name: Schema.String,
  jobs: Schema.Record(JobState, Schema.Int),
  /** How many of the pending jobs have had a failed attempt. Absent if none has. */
  retrying: optional(Schema.Int),
  /** Since when the oldest job that no worker has taken is due. */
  oldestAt: optional(Schema.Date),
  /** Why that job waits. */
  waitsFor: optional(WaitReason),
  /** Whether jobs of this queue wait for room in a full database. */
  waitsForRoom: optional(Schema.Boolean),
  isPaused: optional(Schema.Boolean),
  /** The first 100 by name, and the number of all. Absent if no group is paused. */
  pausedGroups: optional(Schema.Struct({ names: Schema.Array(Schema.String), count: Schema.Int })),
  /** Until when a `RetryAfterError` holds the whole queue back. */
  heldUntil: optional(Schema.Date),
  hasGroups: optional(Schema.Boolean),
  hasSchedules: optional(Schema.Boolean),
  /** The limits of the consumer that has started last, as in "20 running, 5 per 1s; each group: 4 running". */
  limits: optional(Schema.String)
})

/** @category schemas */
export const CronSummary = Schema.Struct({
  name: Schema.String,
  /** Absent if the answering node does not have this cron job. */
  schedule: optional(Schema.String),
  nextAt: optional(Schema.Date),
  /** The scheduled time of the last run that has ended. */
  lastAt: optional(Schema.Date),
  /** How many runs have failed permanently. They are held messages. Absent if there is none. */
  failed: optional(Schema.Int),
  /** What the recent runs last reported as skipped, and why. */
  skipped: optional(Schema.String)
})

/** All work of a cloud, in numbers. @category schemas */
export const WorkSummary = Schema.Struct({
  workflows: Schema.Array(WorkflowSummary),
  queues: Schema.Array(QueueSummary),
  crons: Schema.Array(CronSummary),
  /** Stored messages of all kinds that are due and not held, and since when the oldest is. */
  backlog: Schema.Struct({ messages: Schema.Int, oldestAt: optional(Schema.Date) }),
  /** The 100 oldest of `heldCount`, with signals last. Held runs are counted under `workflows`. */
  held: Schema.Array(HeldMessage),
  heldCount: Schema.Int,
  /** New work is refused at `bytesMax`. Without `keepFinishedMs`, finished work stays. */
  space: Schema.Struct({
    bytes: Schema.Number,
    bytesMax: Schema.Number,
    keepFinishedMs: optional(Schema.Number),
    /** When failed work will have filled the space. Absent unless it grows. */
    fullInMs: optional(Schema.Number)
  })
})
/** @category models */
export type WorkSummary = typeof WorkSummary.Type
