/** What the parts of the page "Work" share: its requests, actions, lists and cells. */
import type { JobState, RunState } from "@distri/features/admin/services/Work"
import type { Json, Level } from "../protocol/api.ts"
import type { ReadingService, SteeringService } from "../protocol/workServices.ts"
import { h, redraw, type View } from "./dom.ts"
import { number, time } from "./format.ts"
import { requestJson } from "./http.ts"
import { button, errorMessage, icon, muted, pager, preformatted } from "./widgets.ts"

type Named<Name> = Extract<ReadingService | SteeringService, { readonly _tag: Name }>
type Payload<Name> = Json<Named<Name>["payloadSchema"]["Type"]>

export const read = <Name extends ReadingService["_tag"]>(name: Name, payload: Payload<Name>) =>
  requestJson<Json<Named<Name>["successSchema"]["Type"]>>(name, {
    payload: JSON.stringify(payload)
  })

export const steer = <Name extends SteeringService["_tag"]>(name: Name, payload: Payload<Name>) =>
  requestJson<unknown>(name, { payload: JSON.stringify(payload) }, { method: "POST" })

export type Action = "cancel" | "retry" | "delete"
type AnyAction = Action | "pause" | "resume" | "run now"

/** The buttons that steer something, and the outcome of the last one that was pressed. */
export class Actions {
  /** The option `allowCalls`, as of the latest status. */
  static areAllowed = false
  readonly #onDone: () => unknown
  #isBusy = false
  #outcome = ""
  #failure: { readonly subject: string; readonly message: string } | undefined

  constructor(onDone: () => unknown) {
    this.#onDone = onDone
  }

  /** `subject` is what the actions apply to, such as "the run 3f2a". Those that stop work ask first. */
  buttons<A extends AnyAction>(
    subject: string,
    actions: ReadonlyArray<A>,
    send: (action: A) => Promise<unknown>,
    suffix = ""
  ) {
    if (!Actions.areAllowed)
      return h(
        "p",
        { class: "muted" },
        `This dashboard is read-only. To ${actions.join(" or ")} ${subject}, start it with the option allowCalls, or with --allow-calls.`
      )
    const buttons = actions.map((action) =>
      button(
        capitalized(action) + suffix,
        () => this.#perform(action, subject, () => send(action)),
        {
          key: action,
          ...(action === "delete" && { class: "danger" }),
          "aria-disabled": this.#isBusy
        }
      )
    )
    const error = this.#failure?.subject === subject && errorMessage(this.#failure.message)
    return h("div", { class: "tools" }, ...buttons, error)
  }

  /** Apart from the buttons, because these may leave the page with their subject. */
  outcome() {
    return h("p", { role: "status" }, this.#outcome)
  }

  async #perform(action: AnyAction, subject: string, send: () => Promise<unknown>) {
    const stopsWork = action === "cancel" || action === "delete" || action === "pause"
    if (stopsWork && !confirm(`${capitalized(action)} ${subject}?`)) return
    this.#isBusy = true
    this.#outcome = ""
    this.#failure = undefined
    try {
      await send()
      this.#outcome = `${pastTense[action]} ${subject}.`
    } catch (error) {
      this.#failure = { subject, message: (error as Error).message }
    }
    await this.#onDone()
    this.#isBusy = false
  }
}

const pastTense = {
  cancel: "Asked to cancel",
  retry: "Retried",
  "run now": "Asked to run",
  delete: "Deleted",
  pause: "Paused",
  resume: "Resumed"
}

export type ReadPage<Page> = (paging: { limit: number; cursor?: string }) => Promise<Page>

/** The pages of a list. It is read on demand, so that no row moves under a pointer that is about to click. */
export class Listing<Page extends { readonly next?: string }> {
  page: Page | undefined
  readonly #readPage: ReadPage<Page>
  /** The cursor of each page up to the current one. The first is empty. */
  #cursors: ReadonlyArray<string> = [""]
  #readAtMs = 0
  #error: string | undefined
  #latestRequest = 0

  constructor(readPage: ReadPage<Page>) {
    this.#readPage = readPage
    void this.load().then(redraw)
  }

  /** Without `cursors`, reads the current page again. */
  async load(cursors = this.#cursors) {
    const request = ++this.#latestRequest
    const cursor = cursors.at(-1)
    try {
      const page = await this.#readPage({ limit: 10, ...(cursor && { cursor }) })
      if (request !== this.#latestRequest) return
      this.page = page
      this.#cursors = cursors
      this.#readAtMs = Date.now()
      this.#error = undefined
    } catch (error) {
      if (request !== this.#latestRequest) return
      // The cursor may have expired, so Refresh starts again.
      this.page = undefined
      this.#cursors = [""]
      this.#error = (error as Error).message
    }
  }

  view(render: (page: Page) => View) {
    const { page } = this
    return [
      errorMessage(this.#error),
      page ? render(page) : !this.#error && h("p", {}, "Reading…"),
      h(
        "div",
        { class: "tools" },
        page && pager(this.#cursors, page.next, (cursors) => this.load(cursors)),
        button("Refresh", () => this.load()),
        page && muted(`read at ${time(this.#readAtMs)}`)
      )
    ]
  }
}

type State = RunState | JobState

const capitalized = (text: string) => text[0]!.toUpperCase() + text.slice(1)

/** "Set aside" for `set-aside`. */
export const titleOf = (state: State | "all") => capitalized(state.replace("-", " "))

export const isHeld = (state: State) => state === "waiting" || state === "set-aside"

const levelOf = (state: State): Level => {
  if (isHeld(state)) return "warning"
  return state === "completed" ? "ok" : state === "failed" ? "critical" : "unknown"
}

export const stateCell = (state: State) =>
  h(
    "td",
    { class: "state" },
    h("span", { "aria-hidden": true }, icon(levelOf(state))),
    state.replace("-", " ")
  )

/** A cell that shows its column's `label` where the table has become cards. */
export const labelled = (label: string, text: string, className?: string) =>
  h("td", { "data-label": label, class: className }, text)

/** One button for each state. */
export const stateFilter = <S extends State | "all">(
  states: ReadonlyArray<S>,
  selected: S | undefined,
  select: (state: S) => unknown
) =>
  h(
    "div",
    { class: "tools", role: "group", "aria-label": "State" },
    ...states.map((state) =>
      button(titleOf(state), () => select(state), { "aria-pressed": state === selected })
    )
  )

export const countCell = (state: State, count: number, isProblem: boolean) =>
  labelled(titleOf(state), number(count), count === 0 ? "muted" : isProblem ? "over" : undefined)

/** Texts under their names. Omits the empty ones. */
export const fields = (texts: Readonly<Record<string, string | undefined>>) =>
  h(
    "dl",
    { class: "fields" },
    ...Object.entries(texts).flatMap(([name, text]) =>
      text ? [h("dt", { key: name }, name), h("dd", { key: name }, preformatted(text))] : []
    )
  )

/** The payload, and below it the first line of the cause. */
export const gistCell = ({
  cause,
  payload
}: {
  readonly cause?: string
  readonly payload: string
}) =>
  h(
    "td",
    { class: "gist" },
    h("code", {}, payload),
    cause && h("code", { class: "muted" }, cause.split("\n")[0])
  )
