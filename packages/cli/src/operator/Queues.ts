/** `distri queues`: shows and steers the jobs of queues. */
import * as Command from "effect/cli/Command"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { Client, ListJobs, SteerJobs, SteerQueue, Work } from "@distri/core"
import { FindGroup } from "@distri/features/admin/services/WorkflowServices"
import { nearNames } from "@distri/rpc/base/nearNames"
import { withClient } from "../terminal/Connection.ts"
import { argument, optionalArgument, textFlag } from "../terminal/Flags.ts"
import {
  describe,
  JsonFlag,
  note,
  notFound,
  plural,
  report,
  reportAll
} from "../terminal/Output.ts"
import { failCommand, print } from "../terminal/Program.ts"
import * as Operator from "./Operator.ts"
import * as render from "./render.ts"
import { schedules } from "./schedules.ts"

const { explainErrors, pastTense } = Operator

const queueArgument = argument("QUEUE", "The name of the queue")
const stateNames = Work.JobState.literals.join(", ")

/** The jobs of a queue that are in one state, oldest first, and their number. */
const select = Effect.fnUntraced(function* (queue: string, stateName: string) {
  const { call } = yield* Client
  const state = yield* Operator.parseState(stateName, Work.JobState.literals)
  return {
    total: Effect.flatMap(Operator.summary, ({ queues }) => {
      const found = queues.find(({ name }) => name === queue)
      const known = queues.map(({ name }) => name)
      return found ? Effect.succeed(found.jobs[state]) : notFound("queue", queue, known)
    }),
    items: (limit: number) =>
      Operator.paginate(limit, (page) =>
        Effect.map(
          call(ListJobs, { queue, state, ...page }),
          ({ jobs, next }) => [jobs, next] as const
        )
      )
  }
})

const list = Command.make(
  "list",
  {
    queue: queueArgument,
    state: textFlag("state", "STATE", `One of ${stateNames}. Default: failed`),
    limit: Operator.limitFlag("jobs")
  },
  Effect.fnUntraced(function* ({ limit, queue, state = "failed" }) {
    const nowMs = yield* Clock.currentTimeMillis
    yield* Operator.reportList({
      ...(yield* select(queue, state)),
      what: `${state} jobs`,
      limit,
      columns: (jobs) => render.jobColumns(jobs, nowMs)
    })
  }, explainErrors)
).pipe(
  describe(
    "Lists the failed jobs of a queue, or those in another state, oldest first. The table truncates payloads and causes; --json includes up to 2,000 characters of each",
    "distri queues list mails",
    "distri queues list mails --state pending --json | jq -r .payload"
  )
)

const steerAll = Effect.fnUntraced(function* (
  action: Operator.Action,
  queue: string,
  state: string,
  yes: boolean
) {
  const { call } = yield* Client
  const selected = yield* select(queue, state)
  const total = yield* selected.total
  const noun = `${state} job`
  yield* Operator.requireConfirmation(action, `${plural(total, noun)} of ${queue}`, yes)
  // The cloud changes failed jobs in batches.
  if (state === "failed" && action !== "cancel") {
    const count = yield* call(SteerJobs, { queue, action }, { timeout: "5 minutes" })
    return yield* Operator.reportCount(action, count, noun)
  }
  yield* Operator.actOnEach({ action, noun, total }, selected.items(total), ({ id }) =>
    call(SteerJobs, { queue, id, action })
  )
})

/** Makes the command that applies `action` to one job, or to all jobs in a state. */
const steer = (action: Operator.Action) =>
  Command.make(
    action,
    {
      queue: queueArgument,
      id: optionalArgument("ID", "The id of the job. Leave it out with --state"),
      state: textFlag("state", "STATE", `All jobs in this state, instead of one: ${stateNames}`),
      yes: Operator.yes
    },
    Effect.fnUntraced(function* ({ id, queue, state, yes }) {
      if (id === undefined && state !== undefined) return yield* steerAll(action, queue, state, yes)
      if (id === undefined || state !== undefined)
        return yield* failCommand(
          `give either the ID of one job, or --state to ${action} all jobs in that state`
        )
      yield* (yield* Client).call(SteerJobs, { queue, id, action })
      yield* report({ action, queue, id }, `${pastTense[action]} ${queue} ${id}`)
    }, explainErrors)
  )

const cancel = steer("cancel").pipe(
  describe(
    "Cancels pending or waiting jobs, and marks them as failed. A running attempt is interrupted only if the job has a key, its queue limits running jobs, or its consumer is interruptible",
    "distri queues cancel mails order-17",
    "distri queues cancel mails --state waiting --yes"
  )
)

const retry = steer("retry").pipe(
  describe(
    "Retries failed or waiting jobs, and resets their attempt count. A pending job that waits for its next attempt runs now",
    "distri queues retry mails order-17",
    "distri queues retry mails --state failed --yes"
  )
)

const deleteCommand = steer("delete").pipe(
  describe(
    "Deletes jobs that are not pending. Their ids can then be reused",
    "distri queues delete mails order-17",
    "distri queues delete mails --state failed --yes"
  )
)

const outcomes = {
  pause: { done: "paused", needless: "is already paused" },
  resume: { done: "resumed", needless: "is not paused" }
}

const steerQueue = (action: keyof typeof outcomes) =>
  Command.make(
    action,
    {
      queue: queueArgument,
      group: textFlag("group", "GROUP", "Only this group, as the queue's option group names it")
    },
    Effect.fnUntraced(function* ({ group, queue }) {
      // An unset shell variable must not select another group. But a mutation may have paused this one.
      if (group === "" && action === "pause")
        return yield* failCommand("--group is empty; leave it out for the whole queue")
      const order = { queue, action, ...(group !== undefined && { group }) }
      const isChanged = yield* (yield* Client).call(SteerQueue, order)
      const subject = group === undefined ? queue : `the group ${group} of ${queue}`
      const { done, needless } = outcomes[action]
      yield* report(
        { ...order, isChanged },
        isChanged ? `${done} ${subject}` : `${subject} ${needless}`
      )
      const found = (yield* Operator.summary).queues.filter(({ name }) => name === queue)
      if (group !== undefined && action === "pause") yield* noteIfUnused(queue, group)
      else if (group !== undefined && !isChanged)
        yield* Effect.forEach(found, (each) => noteSimilarPaused(each, group))
      yield* Operator.noteHints(found.flatMap(render.pauseHints))
    }, explainErrors)
  )

const pause = steerQueue("pause").pipe(
  describe(
    "Stops all nodes from starting the jobs of a queue or a group. Running jobs finish, new jobs are accepted, and the pause survives restarts",
    "distri queues pause mails",
    "distri queues pause mails --group team-7"
  )
)

const resume = steerQueue("resume").pipe(
  describe(
    "Ends the pause of a queue or a group, and its hold after a RetryAfterError. Resuming a queue does not resume its paused groups",
    "distri queues resume mails",
    "distri queues resume mails --group team-7"
  )
)

export const queues = Command.make(
  "queues",
  {},
  Effect.fnUntraced(function* () {
    const { queues, space } = yield* Operator.summary
    if (queues.length === 0) return yield* note("there are no queues")
    yield* reportAll(queues, render.queueColumns(queues, yield* Clock.currentTimeMillis))
    if (!(yield* JsonFlag)) yield* print(`\n${render.spaceLine(space)}`)
    yield* Operator.noteHints(queues.flatMap(render.queueHints))
  }, explainErrors)
).pipe(
  describe(
    "Inspects and manages job queues. Without a subcommand, counts the jobs; OLDEST is how long the oldest unclaimed job has been due, and WAITS FOR is why. Requires the cloud key, if the cloud has one",
    "distri queues",
    "distri queues list mails",
    "distri queues retry mails --state failed --yes"
  ),
  Command.withSubcommands([list, cancel, retry, deleteCommand, pause, resume, schedules]),
  withClient
)

// Tells the operator if the group of `queues pause` or `queues resume` matches nothing (WF108).

/** The pause stays, because an operator may pause a group before its first job. A failed lookup only omits the note. */
const noteIfUnused = Effect.fnUntraced(
  function* (queue: string, group: string) {
    const { call } = yield* Client
    const { hasJobs, similar } = yield* call(FindGroup, { queue, group }, { timeout: "5 seconds" })
    if (hasJobs) return
    const hint = similar === undefined ? "the pause applies to later jobs" : didYouMean(similar)
    yield* note(`no pending job of ${queue} has the group ${JSON.stringify(group)}; ${hint}`)
  },
  (noting) => Effect.ignore(noting)
)

/** For a group that was not paused. */
const noteSimilarPaused = (queue: Work.WorkSummary["queues"][number], group: string) => {
  const paused = new Set(queue.pausedGroups?.names)
  const similar = nearNames(group).find((near) => paused.has(near))
  return similar === undefined ? Effect.void : note(didYouMean(similar))
}

const didYouMean = (name: string) => `did you mean ${JSON.stringify(name)}?`
