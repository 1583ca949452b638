/** The page "Work": space and backlog, and the tables of workflows, queues, cron jobs and held messages. */
import type { WorkSummary } from "@distri/features/admin/services/Work"
import type { Json, Status, Upkeep } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { bytes, counted, dateTime, duration, number, percent, time, waitReason } from "./format.ts"
import { JobsPanel, jobStates } from "./jobs.ts"
import { reader } from "./reading.ts"
import { currentRoute, navigate, type OpenPage } from "./router.ts"
import { RunsPanel, runStates } from "./runs.ts"
import { isNearlyFull } from "./space.ts"
import { upkeepSections } from "./upkeep.ts"
import {
  accordion,
  button,
  cell,
  empty,
  errorMessage,
  figure,
  muted,
  section,
  table
} from "./widgets.ts"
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
const upkeepSpacingMs = 2000

/** The summary that is being drawn, for the panels that open from it. */
let shown: Summary

export const openWork: OpenPage = () => {
  const readUpkeep = reader<Upkeep>("upkeep", upkeepSpacingMs)
  const rows = makeRows()
  return {
    view: (status) => [
      h("div", { id: "work" }, ...upkeepSections(readUpkeep()), ...workView(status, rows))
    ]
  }
}

/** The open workflow is in the address as `#/work/NAME`, and the open queue as `#/work?queue=NAME`. */
const makeRows = () => ({
  workflow: accordion((name) => new RunsPanel(name), {
    get: () => currentRoute().path[0],
    set: (name) => navigate(name === undefined ? ["work"] : ["work", name])
  }),
  queue: accordion(openQueue, {
    get: () => currentRoute().query.get("queue") ?? undefined,
    set: (queue) => navigate(["work"], { queue })
  })
})

type Rows = ReturnType<typeof makeRows>

const noWork = () =>
  empty(
    "No workflows, jobs or schedules",
    "They appear here once a node runs them. If the cloud has a key, the dashboard needs it to see them."
  )

const workView = ({ allowsCalls, atMs: polledAtMs, work }: Status, rows: Rows) => {
  if (work === undefined) return [noWork()]
  const { atMs, error, summary } = work
  const isStale = error !== undefined || polledAtMs - atMs > freshMaxMs
  Actions.areAllowed = allowsCalls
  return [
    errorMessage(error),
    summary && isStale && h("p", { class: "muted" }, `As of ${time(atMs)}`),
    ...(summary ? summaryView(summary, atMs, rows) : [])
  ]
}

const summaryView = (summary: Summary, atMs: number, rows: Rows) => {
  shown = summary
  const ageOf = (at: string | undefined) =>
    at ? duration(Math.max(0, atMs - Date.parse(at))) : "–"
  const { crons, queues, workflows } = summary
  const workflowRows = workflows.flatMap(({ name, oldestAt, runs }) =>
    rows.workflow(name, undefined, [
      ...runStates.map((state) => countCell(state, runs[state], isHeld(state))),
      labelled("Oldest open", ageOf(oldestAt))
    ])
  )
  const queueRows = queues.flatMap((queue) =>
    rows.queue(queue.name, undefined, queueCells(queue, ageOf(queue.oldestAt)))
  )
  const { path, query } = currentRoute()
  return [
    missing("workflow", path[0], workflows),
    missing("queue", query.get("queue"), queues),
    figures(summary, ageOf),
    workflows.length + queues.length + crons.length === 0 && noWork(),
    workflows.length > 0 &&
      section(
        "workflows",
        "Workflows",
        "open one to see its runs",
        part("counts", ["Workflow", ...runStates.map(titleOf), "Oldest open"], workflowRows)
      ),
    queues.length > 0 &&
      section(
        "queues",
        "Queues",
        "open one to see its jobs",
        part("counts", queueHeadings, queueRows)
      ),
    crons.length > 0 &&
      section(
        "schedules",
        "Schedules",
        "last and next are in your time zone",
        part("crons", ["Cron job", "Schedule", "Last", "Next"], crons.flatMap(cronRows))
      ),
    summary.held.length > 0 && heldSection(summary),
    messageActions.outcome()
  ]
}

const queueHeadings = ["Queue", ...jobStates.map(titleOf), "Retrying", "Oldest due", "Waits for"]

const queueCells = (queue: Summary["queues"][number], oldest: string) => {
  const { isPaused, jobs, retrying = 0 } = queue
  const waitsFor = isPaused ? "paused" : waitReason(queue)
  return [
    ...jobStates.map((state) => countCell(state, jobs[state], isHeld(state) || state === "failed")),
    labelled("Retrying", number(retrying), retrying === 0 ? "muted" : "over"),
    labelled("Oldest due", oldest),
    labelled("Waits for", waitsFor ?? "–", isPaused || queue.waitsForRoom ? "over" : undefined)
  ]
}

/** Says so if the address names something that the cloud lacks. */
const missing = (
  noun: string,
  wanted: string | null | undefined,
  all: ReadonlyArray<{ readonly name: string }>
) =>
  Boolean(wanted) &&
  !all.some(({ name }) => name === wanted) &&
  errorMessage(`There is no ${noun} "${wanted}".`)

const part = (className: string, headings: ReadonlyArray<string>, rows: ReadonlyArray<View>) =>
  h("div", { class: className }, table(headings, rows))

const figures = ({ backlog, space }: Summary, ageOf: (at: string) => string) => {
  const { bytesMax, fullInMs, keepFinishedMs } = space
  return h(
    "dl",
    { class: "figures" },
    figure(
      "Space",
      `${bytes(space.bytes)} of ${bytes(bytesMax)} (${percent(space.bytes / bytesMax)})`,
      isNearlyFull(space)
    ),
    fullInMs !== undefined && figure("Failed work fills it in", duration(fullInMs)),
    figure(
      "Finished work is kept",
      keepFinishedMs === undefined ? "indefinitely" : duration(keepFinishedMs)
    ),
    figure(
      "Backlog",
      counted(backlog.messages, "message") +
        (backlog.oldestAt ? `, oldest ${ageOf(backlog.oldestAt)}` : "")
    )
  )
}

/** A queue opens at the jobs that most need attention. */
const openQueue = (name: string) => {
  const summary = () => shown.queues.find((queue) => queue.name === name)
  const { failed, waiting } = summary()!.jobs
  return new JobsPanel(name, failed > 0 ? "failed" : waiting > 0 ? "waiting" : "pending", summary)
}

const cronRows = ({
  failed,
  lastAt,
  name,
  nextAt,
  schedule = "–",
  skipped
}: Summary["crons"][number]) => [
  h(
    "tr",
    { key: `row ${name}` },
    cell(name),
    labelled("Schedule", schedule),
    labelled("Last", dateTime(lastAt)),
    labelled("Next", dateTime(nextAt))
  ),
  failed !== undefined &&
    h(
      "tr",
      { key: `failed ${name}`, class: "note" },
      h(
        "td",
        { colspan: 4 },
        h(
          "div",
          { class: "tools" },
          h("small", { class: "over" }, `${counted(failed, "run")} failed`),
          messageActions.buttons(
            `the failed runs of ${name}`,
            ["retry", "delete"],
            (action) => steer("distri/SteerMessage", { id: `ClusterCron/${name}`, action }),
            " failed runs"
          )
        )
      )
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

const heldSection = ({ held, heldCount }: Summary) => {
  const messages = isExpanded ? held : held.slice(0, collapsedMax)
  const rows = messages.flatMap((message) => {
    const { entityId, entityType, id, isFailed, sentAt, tag } = message
    const state = isFailed ? "failed" : message.state
    const cells = [stateCell(state), labelled("Sent", dateTime(sentAt)), gistCell(message)]
    const [, cron] = /^ClusterCron\/(.*)/s.exec(entityType) ?? []
    const label = cron ? `Run of the cron job ${cron}` : `${tag} to ${entityType}/${entityId}`
    return messageRow(id, undefined, cells, label)
  })
  return section(
    "held",
    "Held messages",
    "these need your attention",
    part("held", ["Held message", "State", "Sent", "Payload and cause"], rows),
    held.length > collapsedMax &&
      h(
        "div",
        { class: "tools" },
        button(isExpanded ? "Show fewer" : "Show more", () => (isExpanded = !isExpanded)),
        muted(`the oldest ${messages.length} of ${number(heldCount)}`)
      )
  )
}
