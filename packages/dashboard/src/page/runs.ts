/** The runs of a workflow. An opened one shows its steps, and can be cancelled, retried or deleted. */
import type { Run, RunDetail, RunState, Step } from "@distri/features/admin/services/Work"
import type { Json } from "../protocol/api.ts"
import { h, redraw, type View } from "./dom.ts"
import { dateTime, elapsed, number } from "./format.ts"
import { frozen } from "./freeze.ts"
import { currentRoute, navigate } from "./router.ts"
import { historyLength as chartWidth } from "./series.ts"
import {
  accordion,
  cell,
  chart,
  errorMessage,
  form,
  type Panel,
  preformatted,
  subheading,
  table
} from "./widgets.ts"
import {
  type Action,
  Actions,
  fields,
  gistCell,
  labelled,
  Listing,
  read,
  type ReadPage,
  stateCell,
  stateFilter,
  steer
} from "./work.ts"

/** What the cloud allows in each state, in the order of the table's columns. */
const actionsByState: Readonly<Record<RunState, ReadonlyArray<Action>>> = {
  running: ["cancel"],
  suspended: ["retry", "cancel"],
  waiting: ["retry", "cancel", "delete"],
  "set-aside": ["retry", "cancel", "delete"],
  completed: ["delete"],
  failed: ["retry", "delete"],
  cancelled: ["delete"]
}

export const runStates = Object.keys(actionsByState) as ReadonlyArray<RunState>

/** The least time between two reads of an opened run. */
const refreshMs = 1000

/** An execution id is a hash, so its start tells runs apart. */
const shortened = (id: string) => id.slice(0, 12)

type Timed = Json<Pick<Run, "endedAt" | "startedAt">>

const endMsOf = ({ endedAt }: Timed) => (endedAt ? Date.parse(endedAt) : Date.now())

const timeCells = (timed: Timed) => [
  labelled("Started", dateTime(timed.startedAt)),
  labelled(
    "Duration",
    elapsed(endMsOf(timed) - Date.parse(timed.startedAt)),
    timed.endedAt ? undefined : "muted"
  )
]

/** The address of a run is `#/work/WORKFLOW/ID`. */
const addressedRun = () => currentRoute().path[1] || undefined

interface RunsPage {
  readonly runs: ReadonlyArray<Json<Run>>
  readonly next?: string
}

export class RunsPanel implements Panel {
  readonly #workflow: string
  /** Undefined while the list shows the result of a search. */
  #state: RunState | "all" | undefined
  #actions!: Actions
  #listing!: Listing<RunsPage>
  #row!: ReturnType<typeof accordion>
  #open: RunPanel | undefined
  /** The run that the address named at the last redraw. */
  #addressed: string | undefined

  constructor(workflow: string) {
    this.#workflow = workflow
    if (addressedRun() === undefined) this.#select("all")
  }

  view() {
    this.#followAddress()
    return [
      h(
        "div",
        { class: "filters" },
        stateFilter(["all", ...runStates], this.#state, (state) => {
          this.#setAddress()
          this.#select(state)
        }),
        form(
          (data) => {
            this.#setAddress()
            this.#find(String(data.get("run")).trim())
          },
          h("input", { name: "run", placeholder: "key or id", "aria-label": "Key or id of a run" }),
          h("button", {}, "Find")
        )
      ),
      ...this.#listing.view(({ runs }) =>
        runs.length === 0
          ? h("p", {}, "No run matches.")
          : h(
              "div",
              { class: "runs" },
              table(
                ["Run", "State", "Started", "Duration", "Payload and cause"],
                runs.flatMap((run) => this.#rowsOf(run))
              )
            )
      ),
      this.#actions.outcome()
    ]
  }

  /** A run that the address names may be on any page of the list, so it is then shown alone (DA25). */
  #followAddress() {
    const id = addressedRun()
    if (id === this.#addressed) return
    this.#addressed = id
    if (id !== undefined && !this.#listing?.page?.runs.some((run) => run.id === id)) this.#find(id)
  }

  #setAddress(id?: string) {
    navigate(id === undefined ? ["work", this.#workflow] : ["work", this.#workflow, id])
  }

  #rowsOf(listed: Json<Run>) {
    const run = this.#open?.latest?.id === listed.id ? this.#open.latest : listed
    return this.#row(
      run.id,
      undefined,
      [stateCell(run.state), ...timeCells(run), gistCell(run)],
      shortened(run.id)
    )
  }

  #select(state: RunState | "all") {
    const filter = { workflow: this.#workflow, ...(state !== "all" && { states: [state] }) }
    this.#show(state, (paging) => read("distri/ListRuns", { ...filter, ...paging }))
  }

  #find(id: string) {
    if (id === "") return this.#select("all")
    this.#show(undefined, async () => ({
      runs: [await read("distri/DescribeRun", { workflow: this.#workflow, id })]
    }))
  }

  #show(state: RunState | "all" | undefined, readPage: ReadPage<RunsPage>) {
    this.#state = state
    this.#actions = new Actions(() => Promise.all([this.#open?.load(), this.#listing.load()]))
    this.#listing = new Listing(readPage)
    this.#open = undefined
    this.#row = accordion(
      (id, closed) => {
        closed.addEventListener("abort", () => (this.#open = undefined))
        return (this.#open = new RunPanel(this.#workflow, id, this.#actions))
      },
      { get: addressedRun, set: (id) => this.#setAddress(id) }
    )
  }
}

class RunPanel implements Panel {
  latest: Json<RunDetail> | undefined
  readonly #reference: { readonly workflow: string; readonly id: string }
  readonly #actions: Actions
  #error: string | undefined
  #nextLoadAtMs = 0

  constructor(workflow: string, id: string, actions: Actions) {
    this.#reference = { workflow, id }
    this.#actions = actions
  }

  /** Reads the run again while it is on the page, which each poll redraws. So a closed panel reads nothing. */
  view() {
    const isLive = frozen.status === undefined || this.latest === undefined
    if (isLive && Date.now() >= this.#nextLoadAtMs) void this.load().then(redraw)
    const run = this.latest
    return [
      errorMessage(this.#error),
      ...(run ? this.#runView(run) : [!this.#error && h("p", {}, "Reading…")])
    ]
  }

  async load() {
    this.#nextLoadAtMs = Infinity
    try {
      this.latest = await read("distri/DescribeRun", this.#reference)
      this.#error = undefined
    } catch (error) {
      this.#error = (error as Error).message
    }
    this.#nextLoadAtMs = Date.now() + refreshMs
  }

  #runView(run: Json<RunDetail>) {
    const { cause, id, isShrunk, result, state, stepCount, steps } = run
    const payload = isShrunk ? "removed with its steps to free space" : run.payload
    const whenEmpty = isShrunk ? "removed" : "none yet"
    return [
      fields({ Id: id, Payload: payload, Result: result, Cause: cause }),
      subheading(
        "Steps",
        steps.length < stepCount
          ? `the latest ${number(steps.length)} of ${number(stepCount)}`
          : stepCount === 0
            ? whenEmpty
            : "oldest first"
      ),
      steps.length > 0 && stepsTable(run),
      this.#actions.buttons(`the run ${shortened(id)}`, actionsByState[state], (action) =>
        steer("distri/SteerRun", { ...this.#reference, action })
      )
    ]
  }
}

const stepsTable = (run: Json<RunDetail>) => {
  const startMs = Date.parse(run.startedAt)
  const spanMs = Math.max(1, ...[run, ...run.steps].map((timed) => endMsOf(timed) - startMs))
  const xOf = (atMs: number) => Math.max(0, ((chartWidth - 1) * (atMs - startMs)) / spanMs)
  const rows = run.steps.flatMap((step) => {
    const bar = `M${xOf(Date.parse(step.startedAt))} 6H${xOf(endMsOf(step)) + 1}v8H${xOf(Date.parse(step.startedAt))}z`
    return stepRows(step, chart("Timing within the run", { [`bar ${step.state}`]: bar }))
  })
  return h(
    "div",
    { class: "steps" },
    table(["Step", "State", "Attempt", "Started", "Duration", ""], rows)
  )
}

const stepRows = (step: Json<Step>, bar: View) => {
  const { attempt, cause, kind, name, result, state } = step
  const outcome = cause ?? result
  return [
    h(
      "tr",
      {},
      cell(name, kind !== "activity" && h("span", { class: "muted" }, ` ${kind}`)),
      stateCell(state),
      labelled("Attempt", number(attempt)),
      ...timeCells(step),
      h("td", { class: "graph" }, bar)
    ),
    outcome &&
      h(
        "tr",
        { class: "note" },
        h("td", { colspan: 6, class: cause && "critical" }, preformatted(outcome))
      )
  ]
}
