/** `distri workflows`: shows and steers the runs of workflows, and shows cron jobs and held messages. */
import { Client, DescribeRun, ListRuns, SteerMessage, SteerRun, Work } from "@distri/core"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { withClient } from "../terminal/Connection.ts"
import {
  argument,
  durationFlag,
  listFlag,
  optionalArgument,
  optionalFlag,
  textFlag
} from "../terminal/Flags.ts"
import { describe, plural, report } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Operator from "./Operator.ts"
import * as render from "./render.ts"

const { explainErrors, pastTense } = Operator

const idDescription = "The execution id of the run, or its idempotency key"

const filterFlags = {
  states: listFlag("state", "STATE", `Runs in these states: ${Work.RunState.literals.join(", ")}`),
  olderThan: optionalFlag(durationFlag("older-than"), "Runs that started more than TIME ago"),
  newerThan: optionalFlag(durationFlag("newer-than"), "Runs that started less than TIME ago")
}
type Filter = Command.Command.Config.Infer<typeof filterFlags> & {
  readonly workflow: string | undefined
}

/** The runs that match a filter, newest first, and their number. */
const select = Effect.fnUntraced(function* ({ newerThan, olderThan, states, workflow }: Filter) {
  const { call } = yield* Client
  if (olderThan && newerThan && Duration.isGreaterThanOrEqualTo(olderThan, newerThan))
    return yield* failCommand("no run can match: --older-than must be less than --newer-than")
  const nowMs = yield* Clock.currentTimeMillis
  const ago = (age: Duration.Duration) => new Date(Math.max(0, nowMs - Duration.toMillis(age)))
  const query = {
    ...(workflow !== undefined && { workflow }),
    ...(states.length > 0 && {
      states: yield* Effect.forEach(states, (state) =>
        Operator.parseState(state, Work.RunState.literals)
      )
    }),
    ...(olderThan && { startedBefore: ago(olderThan) }),
    ...(newerThan && { startedAfter: ago(newerThan) })
  }
  return {
    total: Effect.map(call(ListRuns, { ...query, limit: 1 }), ({ total }) => total),
    items: (limit: number) =>
      Operator.paginate(limit, (page) =>
        Effect.map(call(ListRuns, { ...query, ...page }), ({ next, runs }) => [runs, next] as const)
      )
  }
})

const list = Command.make(
  "list",
  {
    workflow: optionalArgument("WORKFLOW", "The name of a workflow. Default: all"),
    ...filterFlags,
    limit: Operator.limitFlag("runs")
  },
  Effect.fnUntraced(function* ({ limit, ...filter }) {
    const nowMs = yield* Clock.currentTimeMillis
    yield* Operator.reportList({
      ...(yield* select(filter)),
      what: "matching runs",
      limit,
      columns: (runs) => render.runColumns(runs, nowMs)
    })
  }, explainErrors)
).pipe(
  describe(
    "Lists runs, newest first",
    "distri workflows list --state failed,set-aside --newer-than 1d",
    "distri workflows list Fulfil --state suspended --older-than 12h --json | jq -r .id"
  )
)

const show = Command.make(
  "show",
  {
    workflow: argument("WORKFLOW", "The name of the workflow"),
    id: argument("ID", idDescription)
  },
  Effect.fnUntraced(function* (reference) {
    const run = yield* (yield* Client).call(DescribeRun, reference)
    yield* report(run, render.runDetail(run, yield* Clock.currentTimeMillis))
    yield* Operator.noteHints(render.runHints(run))
  }, explainErrors)
).pipe(
  describe(
    "Shows a run, and its steps with their times, attempts and errors. The table truncates results and errors; --json includes up to 2,000 characters of each",
    "distri workflows show Fulfil order-17"
  )
)

const steerAll = Effect.fnUntraced(function* (
  action: Operator.Action,
  filter: Filter,
  yes: boolean
) {
  const { call } = yield* Client
  const selected = yield* select(filter)
  const total = yield* selected.total
  const what = `${plural(total, "run")} of ${filter.workflow ?? "all workflows"}`
  yield* Operator.requireConfirmation(action, what, yes)
  yield* Operator.actOnEach(
    { action, noun: "run", total },
    selected.items(Infinity),
    ({ id, workflow }) => call(SteerRun, { workflow, id, action })
  )
})

const messageFlag = textFlag(
  "message",
  "ID",
  "Selects a held message, as listed by distri workflows, instead of a run"
)

const cronFlag = textFlag("cron", "NAME", "Selects all failed runs of a cron job")

const steerCronRuns = Effect.fnUntraced(function* (
  action: "retry" | "delete",
  cron: string,
  yes: boolean
) {
  const what = `the failed runs of the cron job ${cron}`
  yield* Operator.requireConfirmation(action, what, yes)
  yield* (yield* Client).call(SteerMessage, { id: `ClusterCron/${cron}`, action })
  yield* report({ action, cron }, `${pastTense[action]} ${what}`)
})

const cancelTakesTime =
  "A run ends only after its running step and its compensations, on a release that can read it."

/** Makes the command that applies `action` to one run, to the runs that match a filter, or to a message. */
const steer = (action: Operator.Action) =>
  Command.make(
    action,
    {
      workflow: optionalArgument(
        "WORKFLOW",
        "The name of the workflow. With --state, default: all"
      ),
      id: optionalArgument("ID", `${idDescription}. Leave it out with --state`),
      ...filterFlags,
      yes: Operator.yes,
      message: action === "cancel" ? Flag.withHidden(messageFlag) : messageFlag,
      cron: action === "cancel" ? Flag.withHidden(cronFlag) : cronFlag
    },
    Effect.fnUntraced(function* ({ cron, id, message, yes, ...filter }) {
      const { call } = yield* Client
      const { newerThan, olderThan, states, workflow } = filter
      const hasFilter = states.length > 0 || olderThan !== undefined || newerThan !== undefined
      if (cron !== undefined)
        return yield* action === "cancel" || hasFilter || (workflow ?? message) !== undefined
          ? failCommand("--cron goes with retry or delete, and with no run, message or filter")
          : steerCronRuns(action, cron, yes)
      if (message !== undefined) {
        if (action === "cancel")
          return yield* failCommand("a held message cannot be cancelled; retry or delete it")
        if (hasFilter || workflow !== undefined)
          return yield* failCommand(
            "--message names one message; leave out the run and the filters"
          )
        yield* call(SteerMessage, { id: message, action })
        return yield* report({ action, message }, `${pastTense[action]} the message ${message}`)
      }
      if (id === undefined && states.length > 0) return yield* steerAll(action, filter, yes)
      if (workflow === undefined || id === undefined || hasFilter)
        return yield* failCommand(
          `give either WORKFLOW and ID for one run, or --state to ${action} all runs that match`
        )
      yield* call(SteerRun, { workflow, id, action })
      yield* report({ action, workflow, id }, `${pastTense[action]} ${workflow} ${id}`)
      if (action === "cancel") yield* Operator.noteHints([cancelTakesTime])
    }, explainErrors)
  )

const cancel = steer("cancel").pipe(
  describe(
    "Cancels unfinished runs. A running step finishes first, and then the compensations run",
    "distri workflows cancel Fulfil order-17",
    "distri workflows cancel Fulfil --state suspended --older-than 30d --yes"
  )
)

const retry = steer("retry").pipe(
  describe(
    "Retries runs or a held message. A held run is redelivered, a suspended run resumes, and a failed run repeats its last step, unless its compensations have run",
    "distri workflows retry Fulfil order-17",
    "distri workflows retry Fulfil --state set-aside --yes",
    "distri workflows retry --cron report --yes",
    "distri workflows retry --message 263419853174411264"
  )
)

const deleteCommand = steer("delete").pipe(
  describe(
    "Deletes finished or held runs, or a held message. Also deletes each run's steps and finished child runs. The run's key can then be reused",
    "distri workflows delete Fulfil order-17",
    "distri workflows delete Fulfil --state completed --older-than 90d --yes",
    "distri workflows delete --cron report --yes",
    "distri workflows delete --message 263419853174411264"
  )
)

export const workflows = Command.make(
  "workflows",
  {},
  Effect.fnUntraced(function* () {
    const summary = yield* Operator.summary
    yield* report(summary, render.workflowSummary(summary, yield* Clock.currentTimeMillis))
    yield* Operator.noteHints(render.workflowHints(summary))
  }, explainErrors)
).pipe(
  describe(
    "Inspects and manages workflows, cron jobs and held messages. Without a subcommand, prints a summary, in which OLDEST is the age of the oldest unfinished run. Requires the cloud key, if the cloud has one",
    "distri workflows",
    "distri workflows list --state failed",
    "distri workflows show Fulfil order-17"
  ),
  Command.withSubcommands([list, show, cancel, retry, deleteCommand]),
  withClient
)
