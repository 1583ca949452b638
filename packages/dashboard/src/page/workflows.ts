/** The band "Workflows": space and backlog, and the tables of workflows, queues, cron jobs and held messages. */
import type { WorkSummary } from "@distri/core/cloud/workflows/Work"
import type { Json, Status } from "../internal/api.ts"
import { h, type View } from "./dom.ts"
import { bytes, counted, dateTime, duration, number, percent, time } from "./format.ts"
import { JobsPanel, jobStates } from "./jobs.ts"
import type { OpenPage } from "./router.ts"
import { RunsPanel, runStates } from "./runs.ts"
import { isNearlyFull } from "./space.ts"
import { accordion, button, cell, errorMessage, muted, section, table } from "./widgets.ts"
import {
  Actions,
  countCell,
  fields,
  gistCell,
  isHeld,
  labelled,
  stateCell,
  steer,
  titleOf
} from "./work.ts"

type Summary = Json<WorkSummary>

/** An older summary is shown with its time. */
const freshMaxMs = 10_000

/** The summary that is being drawn, for the panels that open from it. */
let shown: Summary

export const openWork: OpenPage = () => ({ view: (status) => [workflowsSection(status)] })

/** Returns undefined if there is no work to show. */
const workflowsSection = ({ allowsCalls, atMs: polledAtMs, work }: Status) => {
  if (work === undefined) return undefined
  const { atMs, error, summary } = work
  const isStale = error !== undefined || polledAtMs - atMs > freshMaxMs
  Actions.areAllowed = allowsCalls
  return section(
    "workflows",
    "Workflows",
    summary && isStale
      ? `as of ${time(atMs)}`
      : "open a workflow or a queue to see its runs or jobs",
    errorMessage(error),
    ...(summary ? summaryView(summary, atMs) : [])
  )
}

const summaryView = (summary: Summary, atMs: number) => {
  shown = summary
  const ageOf = (at: string | undefined) =>
    at ? duration(Math.max(0, atMs - Date.parse(at))) : "–"
  const { crons, queues, workflows } = summary
  const workflowRows = workflows.flatMap(({ name, oldestAt, runs }) =>
    workflowRow(name, undefined, [
      ...runStates.map((state) => countCell(state, runs[state], isHeld(state))),
      labelled("Oldest open", ageOf(oldestAt))
    ])
  )
  const queueRows = queues.flatMap(({ jobs, name, oldestAt }) =>
    queueRow(name, undefined, [
      ...jobStates.map((state) =>
        countCell(state, jobs[state], isHeld(state) || state === "failed")
      ),
      labelled("Oldest due", ageOf(oldestAt))
    ])
  )
  return [
    figures(summary, ageOf),
    part("counts", ["Workflow", ...runStates.map(titleOf), "Oldest open"], workflowRows),
    part("counts", ["Queue", ...jobStates.map(titleOf), "Oldest due"], queueRows),
    part("crons", ["Cron job", "Schedule", "Last", "Next"], crons.flatMap(cronRows)),
    ...heldView(summary)
  ]
}

/** A table without rows is left out. */
const part = (className: string, headings: ReadonlyArray<string>, rows: ReadonlyArray<View>) =>
  rows.length > 0 && h("div", { class: className }, table(headings, rows))

const figure = (name: string, text: string, isProblem = false) =>
  h("div", {}, h("dt", {}, name), h("dd", { class: isProblem ? "over" : undefined }, text))

const figures = ({ backlog, space }: Summary, ageOf: (at: string) => string) => {
  const { bytesMax, keepFinishedMs } = space
  return h(
    "dl",
    { class: "figures" },
    figure(
      "Space",
      `${bytes(space.bytes)} of ${bytes(bytesMax)} (${percent(space.bytes / bytesMax)})`,
      isNearlyFull(space)
    ),
    figure(
      "Finished work stays",
      keepFinishedMs === undefined ? "for ever" : duration(keepFinishedMs)
    ),
    figure(
      "Backlog",
      counted(backlog.messages, "message") +
        (backlog.oldestAt ? `, oldest ${ageOf(backlog.oldestAt)}` : "")
    )
  )
}

const workflowRow = accordion((name) => new RunsPanel(name))

/** A queue opens at the jobs that most need attention. */
const queueRow = accordion((name) => {
  const { jobs } = shown.queues.find((queue) => queue.name === name)!
  return new JobsPanel(name, jobs.failed > 0 ? "failed" : jobs.waiting > 0 ? "waiting" : "pending")
})

const cronRows = ({ lastAt, name, nextAt, schedule = "–", skipped }: Summary["crons"][number]) => [
  h(
    "tr",
    { key: `row ${name}` },
    cell(name),
    labelled("Schedule", schedule),
    labelled("Last", dateTime(lastAt)),
    labelled("Next", dateTime(nextAt))
  ),
  skipped &&
    h(
      "tr",
      { key: `note ${name}`, class: "note" },
      h("td", { colspan: 4 }, h("small", { class: "over" }, `Skipped ${skipped}`))
    )
]

/** The next poll shows the effect. */
const messageActions = new Actions(() => {})

const messageRow = accordion((id) => ({
  view: () => {
    const { cause, payload, tag } = shown.held.find((message) => message.id === id)!
    return [
      fields({ Id: id, Payload: payload, Cause: cause }),
      messageActions.buttons(`the message ${tag} (${id})`, ["retry", "delete"], (action) =>
        steer("distri/SteerMessage", { id, action })
      )
    ]
  }
}))

const collapsedMax = 5
let isExpanded = false

const heldView = ({ held, heldCount }: Summary) => {
  const messages = isExpanded ? held : held.slice(0, collapsedMax)
  const rows = messages.flatMap((message) => {
    const { entityId, entityType, id, sentAt, state, tag } = message
    const cells = [stateCell(state), labelled("Sent", dateTime(sentAt)), gistCell(message)]
    return messageRow(id, undefined, cells, `${tag} to ${entityType}/${entityId}`)
  })
  return [
    part("held", ["Held message", "State", "Sent", "Payload and cause"], rows),
    held.length > collapsedMax &&
      h(
        "div",
        { class: "tools" },
        button(isExpanded ? "Show fewer" : "Show more", () => (isExpanded = !isExpanded)),
        muted(`the oldest ${messages.length} of ${number(heldCount)}`)
      ),
    messageActions.outcome()
  ]
}
