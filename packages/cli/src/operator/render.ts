/** Renders workflows, cron jobs, held messages and queues as text, with the commands that come next. */
import * as Duration from "effect/Duration"
import { Work } from "@distri/core"
import { sumAll } from "effect/Number"
import {
  type Columns,
  formatBytes,
  formatDuration,
  formatNumber,
  oneLine,
  plural,
  table
} from "../terminal/Output.ts"

const formatTime = (time: Date) => time.toISOString().replace(".000Z", "Z")

const ageOf = (time: Date | undefined, nowMs: number) =>
  time === undefined ? "-" : formatDuration(nowMs - time.getTime())

const relativeTime = (time: Date, nowMs: number) =>
  time.getTime() > nowMs
    ? `in ${formatDuration(time.getTime() - nowMs)}`
    : `${ageOf(time, nowMs)} ago`

const bothTimes = (time: Date | undefined, nowMs: number) =>
  time === undefined ? "-" : `${formatTime(time)} (${relativeTime(time, nowMs)})`

const took = ({ endedAt, startedAt }: Work.Run | Work.Step) =>
  endedAt === undefined ? "-" : ageOf(startedAt, endedAt.getTime())

/** The start of `text` as one line, without a stack. `at ["a"]` is no frame, but the path of a schema error. */
const excerpt = (text: string, lengthMax: number) => {
  const characters = Array.from(text.split(/\n +at (?!\[)/, 1)[0]!.replaceAll(/\n\s*/g, " "))
  return characters.length > lengthMax
    ? `${characters.slice(0, lengthMax - 3).join("")}...`
    : characters.join("")
}
const payloadCell = ({ isShrunk, payload }: Pick<Work.Run, "isShrunk" | "payload">) =>
  isShrunk ? "(removed)" : excerpt(payload, 40)

/** The column CAUSE, if any item has one. */
const causeColumn = <A extends { readonly cause?: string }>(items: ReadonlyArray<A>): Columns<A> =>
  items.some(({ cause }) => cause !== undefined)
    ? { CAUSE: ({ cause = "" }) => excerpt(cause, 100) }
    : {}

const countColumns = <A, State extends string>(
  states: ReadonlyArray<State>,
  countsOf: (item: A) => Record<State, number>
): Columns<A> =>
  Object.fromEntries(states.map((state) => [state.toUpperCase(), (item) => countsOf(item)[state]]))

/** Quotes `word` if a shell would split or expand it, so that a suggested command can be pasted. */
const shellWord = (word: string) =>
  /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`

const paragraphs = (...texts: ReadonlyArray<string | false>) => texts.filter(Boolean).join("\n\n")

const indent = (text: string, width: number) => text.replaceAll("\n", `\n${" ".repeat(width)}`)

export const spaceLine = (space: Work.WorkSummary["space"]) => {
  const { bytes, bytesMax, fullInMs, keepFinishedMs } = space
  const used = `${formatBytes(bytes)} of ${formatBytes(bytesMax)} (${Math.floor((100 * bytes) / bytesMax)} %)`
  const retention =
    keepFinishedMs === undefined
      ? "Finished work is kept indefinitely; the option keepFinished of ClusterDistri.layer deletes it."
      : `Finished work is kept for ${formatDuration(keepFinishedMs)}.`
  const forecast = fullInMs
    ? ` Failed work will fill the space in ${formatDuration(fullInMs)}.`
    : ""
  return `Space: ${used}${bytes >= bytesMax ? ", so new work is refused" : ""}. ${retention}${forecast}`
}

export const workflowSummary = (summary: Work.WorkSummary, nowMs: number) => {
  const { backlog, crons, held, heldCount, space, workflows } = summary
  const workflowTable = table(workflows, {
    WORKFLOW: ({ name }) => name,
    ...countColumns(Work.RunState.literals, ({ runs }: (typeof workflows)[number]) => runs),
    OLDEST: ({ oldestAt }) => ageOf(oldestAt, nowMs)
  })
  const cronTable = table(crons, {
    CRON: ({ name }) => name,
    SCHEDULE: ({ schedule = "-" }) => schedule,
    NEXT: ({ nextAt }) => bothTimes(nextAt, nowMs),
    LAST: ({ lastAt }) => bothTimes(lastAt, nowMs),
    ...columnIfAny("FAILED", crons, ({ failed }) => failed)
  })
  const skippedLines = crons.flatMap(({ name, skipped }) =>
    skipped === undefined ? [] : [oneLine(`${name} skipped ${skipped}`)]
  )
  const heldTable = table(held, {
    "HELD MESSAGE": ({ id }) => id,
    ENTITY: ({ entityId, entityType }) => excerpt(`${entityType}/${entityId}`, 40),
    REQUEST: ({ tag }) => tag,
    STATE: ({ isFailed, state }) => (isFailed ? "failed" : state),
    AGE: ({ sentAt }) => ageOf(sentAt, nowMs),
    ...causeColumn(held)
  })
  const moreHeld =
    heldCount > held.length ? `\nand ${formatNumber(heldCount - held.length)} more` : ""
  const backlogLine =
    backlog.messages === 0
      ? "Backlog: none."
      : `Backlog: ${plural(backlog.messages, "message")}, the oldest due for ${ageOf(backlog.oldestAt, nowMs)}.`
  return paragraphs(
    workflows.length > 0 ? workflowTable : "There are no workflows.",
    crons.length > 0 && [cronTable, ...skippedLines].join("\n"),
    held.length > 0 && heldTable + moreHeld,
    `${backlogLine}\n${spaceLine(space)}`
  )
}

const isSignal = ({ id }: Work.HeldMessage) => id.startsWith("signal-")

/** What to do about held and failed work. */
export const workflowHints = ({ crons, held, workflows }: Work.WorkSummary) => {
  const runHint = (state: Work.RunState, text: string) => {
    const count = sumAll(workflows.map(({ runs }) => runs[state]))
    return count > 0 && `${plural(count, "run")} ${text}: distri workflows list --state ${state}`
  }
  return [
    runHint("waiting", "waiting for another release"),
    runHint("set-aside", "quarantined"),
    runHint("failed", "failed"),
    workflows.some(({ runs }) => runs["set-aside"] > 0) &&
      "After a fix: distri workflows retry --state set-aside --yes",
    held.some(isSignal) &&
      "A waiting signal is delivered when its run starts. To delete it: distri workflows delete --message ID",
    held.some((message) => message.state === "waiting" && !isSignal(message)) &&
      "A waiting message is delivered when a node runs a release that can read it.",
    ...crons.map(
      ({ failed, name }) =>
        failed !== undefined &&
        `${plural(failed, "run")} of the cron job ${name} failed: distri workflows retry --cron ${shellWord(name)} --yes`
    ),
    held.some(({ isFailed, state }) => state === "set-aside" && !isFailed) &&
      "To deliver a quarantined message: distri workflows retry --message ID"
  ].filter((hint) => hint !== false)
}

export const runColumns = (runs: ReadonlyArray<Work.Run>, nowMs: number): Columns<Work.Run> => ({
  WORKFLOW: ({ workflow }) => workflow,
  ID: ({ id }) => id,
  STATE: ({ state }) => state,
  AGE: ({ startedAt }) => ageOf(startedAt, nowMs),
  TOOK: took,
  PAYLOAD: payloadCell,
  ...causeColumn(runs)
})

const isOpen = (step: Work.Step) => step.state === "running" || step.state === "suspended"

export const runDetail = (run: Work.RunDetail, nowMs: number) => {
  const { endedAt, stepCount, steps } = run
  const fields = Object.entries({
    workflow: run.workflow,
    id: run.id,
    state: run.state,
    started: bothTimes(run.startedAt, nowMs),
    ended: endedAt && `${formatTime(endedAt)} (after ${took(run)})`,
    payload: run.isShrunk ? undefined : run.payload,
    result: run.result,
    cause: run.cause
  }).flatMap(([name, text]) => (text === undefined ? [] : [name.padEnd(10) + indent(text, 10)]))
  const stepTable = table(steps, {
    // A child is named as `show` takes it.
    STEP: ({ kind, name }) => (kind === "child" ? name.replace(/\/(?=[^/]*$)/, " ") : name),
    KIND: ({ kind }) => kind,
    ATTEMPT: ({ attempt }) => attempt,
    STATE: ({ state }) => state,
    STARTED: ({ startedAt }) => startedAt.toISOString(),
    TOOK: (step) => (isOpen(step) ? "-" : took(step)),
    OUTCOME: (step) =>
      isOpen(step) && step.endedAt !== undefined
        ? `ends ${bothTimes(step.endedAt, nowMs)}`
        : excerpt(step.cause ?? step.result ?? "", 60)
  })
  return paragraphs(
    fields.join("\n"),
    stepCount > steps.length &&
      `The latest ${formatNumber(steps.length)} of ${plural(stepCount, "step")}:`,
    steps.length > 0 ? stepTable : !run.isShrunk && "No step has started.",
    run.isShrunk === true && "Its payload and steps were removed to free space."
  )
}

/** Why a run does not go on, or what to do about it. */
export const runHints = ({
  id,
  isDefect,
  isShrunk,
  state,
  stepCount,
  steps,
  workflow
}: Work.RunDetail) => {
  const command = (action: string) =>
    `distri workflows ${action} ${shellWord(workflow)} ${shellWord(id)}`
  if (state === "waiting") return ["It resumes when a node runs a release that can read it."]
  if (state === "set-aside") return [`After a fix: ${command("retry")}`]
  if (
    state === "suspended" &&
    steps.every(({ endedAt }) => endedAt !== undefined) &&
    !steps.some(isOpen)
  )
    return ["No step is open, so it waits for a deferred, a job of a queue, or a retry."]
  if (state !== "failed") return []
  if (isShrunk) return [`It cannot be retried. To free its key for a new run: ${command("delete")}`]
  // The last attempt of each.
  const compensations = new Map(
    steps.filter(({ kind }) => kind === "compensation").map((step) => [step.name, step])
  )
  const failed = [...compensations.values()].filter((step) => step.state === "failed")
  // A retry after a rename would repeat the compensation that has run under the old name.
  if (failed.some(({ cause }) => cause?.includes("StepNameReused")))
    return ["A compensation has failed, because it reuses a step name. Undo its step by hand."]
  if (failed.length > 0) return [`A compensation has failed. To repeat it: ${command("retry")}`]
  if (compensations.size > 0 && isDefect && stepCount > steps.length)
    return [`A compensation that is not listed may have failed. To repeat it: ${command("retry")}`]
  return compensations.size > 0
    ? [`Its steps are undone. To free its key for a new run: ${command("delete")}`]
    : [`To repeat its last step: ${command("retry")}`]
}

type QueueSummary = Work.WorkSummary["queues"][number]

const room = "room in the database"

export const queueColumns = (
  queues: ReadonlyArray<QueueSummary>,
  nowMs: number
): Columns<QueueSummary> => ({
  QUEUE: ({ name }) => name,
  ...countColumns(Work.JobState.literals, ({ jobs }: QueueSummary) => jobs),
  OLDEST: ({ oldestAt }) => ageOf(oldestAt, nowMs),
  ...columnIfAny("WAITS FOR", queues, ({ waitsFor, waitsForRoom }) =>
    waitsForRoom ? room : waitsFor
  ),
  ...columnIfAny("SCHEDULES", queues, ({ hasSchedules }) => (hasSchedules ? "yes" : undefined)),
  ...columnIfAny("LIMITS", queues, ({ limits }) => limits)
})

const columnIfAny = <A>(
  title: string,
  rows: ReadonlyArray<A>,
  cell: (row: A) => string | number | undefined
): Columns<A> =>
  rows.some((row) => cell(row) !== undefined) ? { [title]: (row) => cell(row) ?? "-" } : {}

const groupsShownMax = 5

export const pauseHints = ({ heldUntil, isPaused, name, pausedGroups }: QueueSummary) => {
  const resume = `distri queues resume ${shellWord(name)}`
  const { count = 0, names = [] } = pausedGroups ?? {}
  return [
    isPaused === true && `${name} is paused: ${resume}`,
    heldUntil !== undefined &&
      `a RetryAfterError holds ${name} back until ${heldUntil.toISOString()}: ${resume}`,
    ...names
      .slice(0, groupsShownMax)
      .map((group) => `a group of ${name} is paused: ${resume} --group ${shellWord(group)}`),
    count > groupsShownMax &&
      `${name} has ${plural(count - groupsShownMax, "more paused group")}: distri queues --json`
  ].filter((hint) => hint !== false)
}

/** What to do about pauses, and about retrying, waiting and failed jobs. */
export const queueHints = (queue: QueueSummary) => {
  const { jobs, name, retrying = 0 } = queue
  const list = `distri queues list ${shellWord(name)}`
  return [
    ...pauseHints(queue),
    retrying > 0 && `${plural(retrying, "job")} retrying after a failure: ${list} --state pending`,
    jobs.waiting > 0 &&
      `${plural(jobs.waiting, "job")} waiting for ${queue.waitsForRoom ? `${room}, which is full (distri stats)` : "another release"}: ${list} --state waiting`,
    jobs.failed > 0 && `${plural(jobs.failed, "job")} failed: ${list}`
  ].filter((hint) => hint !== false)
}

/** A shorter wait is the ordinary pace of a rate. */
const shownWaitMinMs = 2000

export const scheduleColumns = (
  all: ReadonlyArray<Work.JobSchedule>,
  nowMs: number
): Columns<Work.JobSchedule> => ({
  ID: ({ id }) => id,
  WHEN: ({ cron, everyMs, zone }) =>
    everyMs === undefined
      ? `${cron} (${zone})`
      : `every ${Duration.format(Duration.millis(everyMs))}`,
  ...columnIfAny("GROUP", all, ({ group }) => group),
  NEXT: ({ nextAt }) => (nextAt ? relativeTime(nextAt, nowMs) : "paused"),
  LAST: ({ lastAt }) => (lastAt ? relativeTime(lastAt, nowMs) : "-"),
  ...columnIfAny("SKIPPED", all, ({ skipped }) => skipped || undefined),
  ...columnIfAny("PROBLEM", all, ({ isUnreadable, pausedBecause }) =>
    isUnreadable ? "its payload does not match the schema; call schedule again" : pausedBecause
  ),
  PAYLOAD: payloadCell
})

export const jobColumns = (jobs: ReadonlyArray<Work.Job>, nowMs: number): Columns<Work.Job> => ({
  ID: ({ id }) => id,
  STATE: ({ isRunning, state, waitsForRoom }) => (isRunning && !waitsForRoom ? "running" : state),
  ...columnIfAny("GROUP", jobs, ({ group }) => group),
  ...columnIfAny("PRIORITY", jobs, ({ priority }) => priority),
  ...columnIfAny("WAITS FOR", jobs, ({ waitsFor, waitsForRoom, waitsUntil }) => {
    if (waitsForRoom) return room
    return waitsUntil && waitsUntil.getTime() > nowMs + shownWaitMinMs
      ? `${waitsFor}, ends ${relativeTime(waitsUntil, nowMs)}`
      : waitsFor
  }),
  ATTEMPTS: ({ attempts }) => attempts,
  [jobs.some(({ state }) => state === "pending" || state === "waiting") ? "DUE" : "ENDED"]: ({
    at,
    isRunning
  }: Work.Job) => (isRunning ? "-" : relativeTime(at, nowMs)),
  PAYLOAD: payloadCell,
  ...causeColumn(jobs)
})
