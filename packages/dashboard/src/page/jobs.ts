/** The jobs of a queue, by state. An opened one shows its payload and cause, and can be steered. */
import type { Job, JobState, WorkSummary } from "@distri/features/admin/services/Work"
import type { Json } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { dateTime, number, waitReason } from "./format.ts"
import { SchedulesPanel } from "./schedules.ts"
import { accordion, cell, muted, type Panel, table } from "./widgets.ts"
import {
  type Action,
  Actions,
  fields,
  gistCell,
  labelled,
  Listing,
  read,
  stateFilter,
  steer
} from "./work.ts"

/** What the cloud allows in each state, in the order of the table's columns. */
const actionsByState: Readonly<Record<JobState, ReadonlyArray<Action>>> = {
  pending: ["cancel"],
  waiting: ["retry", "cancel", "delete"],
  completed: ["delete"],
  failed: ["retry", "delete"]
}

export const jobStates = Object.keys(actionsByState) as ReadonlyArray<JobState>

type Summary = Json<WorkSummary>["queues"][number]

export class JobsPanel implements Panel {
  readonly #queue: string
  /** As of the latest poll. */
  readonly #summary: () => Summary | undefined
  readonly #actions = new Actions(() => this.#listing.load())
  readonly #row = accordion((id) => ({ view: () => this.#jobView(id) }))
  #schedules: SchedulesPanel | undefined
  #state!: JobState
  #listing!: Listing<{ readonly jobs: ReadonlyArray<Json<Job>>; readonly next?: string }>

  constructor(queue: string, state: JobState, summary: () => Summary | undefined) {
    this.#queue = queue
    this.#summary = summary
    this.#select(state)
  }

  view() {
    const queue = this.#queue
    const hasFailedJobs = this.#state === "failed" && Boolean(this.#listing.page?.jobs.length)
    if (this.#summary()?.hasSchedules) this.#schedules ??= new SchedulesPanel(queue)
    return [
      this.#flowView(),
      h(
        "div",
        { class: "filters" },
        stateFilter(jobStates, this.#state, (state) => this.#select(state)),
        hasFailedJobs &&
          Actions.areAllowed &&
          this.#actions.buttons(
            `all failed jobs of ${queue}`,
            actionsByState.failed,
            (action) => steer("distri/SteerJobs", { queue, action }),
            " all"
          )
      ),
      ...this.#listing.view(({ jobs }) =>
        jobs.length === 0 ? h("p", {}, `No job is ${this.#state}.`) : this.#table(jobs)
      ),
      this.#actions.outcome(),
      this.#schedules && h("div", { class: "schedules" }, ...this.#schedules.view())
    ]
  }

  #flowView() {
    const { heldUntil, isPaused, limits, pausedGroups } = this.#summary() ?? {}
    const { count = 0, names = [] } = pausedGroups ?? {}
    const line = (key: string, text: string, isStopped: boolean, group?: string) =>
      h(
        "div",
        { class: "filters", key },
        h("span", { class: isStopped ? "over" : "muted" }, text),
        Actions.areAllowed && this.#pauseButton(isStopped, group)
      )
    const state = isPaused ? "Paused." : heldUntil ? `Held back until ${dateTime(heldUntil)}.` : ""
    const text = `${state} ${limits ? `Limits: ${limits}.` : "No limits."}`.trim()
    return h(
      "div",
      { class: "flow" },
      line("queue", text, state !== ""),
      ...names.map((group) => line(`group ${group}`, `The group ${group} is paused.`, true, group)),
      count > names.length && muted(`${number(count - names.length)} more groups are paused.`)
    )
  }

  #pauseButton(isStopped: boolean, group?: string) {
    const queue = this.#queue
    return this.#actions.buttons(
      group === undefined ? `the queue ${queue}` : `the group ${group} of ${queue}`,
      [isStopped ? "resume" : "pause"],
      (action) =>
        steer("distri/SteerQueue", { queue, action, ...(group !== undefined && { group }) }),
      group === undefined ? " queue" : " group"
    )
  }

  #table(jobs: ReadonlyArray<Json<Job>>) {
    const timeTitle = this.#state === "completed" || this.#state === "failed" ? "Ended" : "Due"
    const isPending = this.#state === "pending"
    const rows = jobs.flatMap((job) => {
      const cells = [
        ...(isPending
          ? [labelled("Waits for", job.isRunning ? "– (running)" : (waitReason(job) ?? "–"))]
          : []),
        labelled("Attempts", number(job.attempts)),
        labelled(timeTitle, dateTime(job.at)),
        gistCell(job)
      ]
      // An earlier release kept no id of a completed job.
      return job.id === "" ? h("tr", {}, cell("–"), ...cells) : this.#row(job.id, undefined, cells)
    })
    return h(
      "div",
      { class: "jobs" },
      table(
        ["Job", ...(isPending ? ["Waits for"] : []), "Attempts", timeTitle, "Payload and cause"],
        rows
      )
    )
  }

  #jobView(id: string) {
    // Only the rows of the current page are drawn.
    const job = this.#listing.page!.jobs.find((each) => each.id === id)!
    const { cause, group, isRunning, payload, priority, queue, state, waitsFor } = job
    const awaitsRetry = state === "pending" && cause !== undefined && !isRunning && !waitsFor
    const actions = [...(awaitsRetry ? (["run now"] as const) : []), ...actionsByState[state]]
    const isPaused = this.#summary()?.pausedGroups?.names.includes(group!) === true
    return [
      fields({ Payload: payload, Group: group, Priority: priority?.toString(), Cause: cause }),
      group !== undefined && Actions.areAllowed && this.#pauseButton(isPaused, group),
      this.#actions.buttons(`the job ${id}`, actions, (action) =>
        steer("distri/SteerJobs", { queue, id, action: action === "run now" ? "retry" : action })
      )
    ]
  }

  #select(state: JobState) {
    this.#state = state
    this.#listing = new Listing((paging) =>
      read("distri/ListJobs", { queue: this.#queue, state, ...paging })
    )
  }
}
