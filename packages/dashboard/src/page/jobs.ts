/** The jobs of a queue, by state. An opened one shows its payload and cause, and can be steered. */
import type { Job, JobState } from "@distri/core/cloud/workflows/Work"
import type { Json } from "../internal/api.ts"
import { h } from "./dom.ts"
import { dateTime, number } from "./format.ts"
import { accordion, cell, type Panel, table } from "./widgets.ts"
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

export class JobsPanel implements Panel {
  readonly #queue: string
  readonly #actions = new Actions(() => this.#listing.load())
  readonly #row = accordion((id) => ({ view: () => this.#jobView(id) }))
  #state!: JobState
  #listing!: Listing<{ readonly jobs: ReadonlyArray<Json<Job>>; readonly next?: string }>

  constructor(queue: string, state: JobState) {
    this.#queue = queue
    this.#select(state)
  }

  view() {
    const queue = this.#queue
    const hasFailedJobs = this.#state === "failed" && Boolean(this.#listing.page?.jobs.length)
    return [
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
      this.#actions.outcome()
    ]
  }

  #table(jobs: ReadonlyArray<Json<Job>>) {
    const timeTitle = this.#state === "completed" || this.#state === "failed" ? "Ended" : "Due"
    const rows = jobs.flatMap((job) => {
      const cells = [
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
      table(["Job", "Attempts", timeTitle, "Payload and cause"], rows)
    )
  }

  #jobView(id: string) {
    // Only the rows of the current page are drawn.
    const { cause, payload, queue, state } = this.#listing.page!.jobs.find((job) => job.id === id)!
    return [
      fields({ Payload: payload, Cause: cause }),
      this.#actions.buttons(`the job ${id}`, actionsByState[state], (action) =>
        steer("distri/SteerJobs", { queue, id, action })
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
