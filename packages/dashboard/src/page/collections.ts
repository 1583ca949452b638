/** The table of collections. An opened one shows its documents, the plan of a filter, and live changes. */
import type { Explained } from "@distri/store/query/Query"
import type { Change, Status } from "../internal/api.ts"
import { h, redraw } from "./dom.ts"
import { bytes, duration, number, time } from "./format.ts"
import { frozen } from "./freeze.ts"
import { eventsOf, request, requestJson, sleep } from "./http.ts"
import {
  accordion,
  button,
  cell,
  errorMessage,
  form,
  muted,
  pager,
  type Panel,
  preformatted,
  section,
  subheading,
  table
} from "./widgets.ts"

const rowWithPanel = accordion((name, closed) => new CollectionPanel(name, closed))

export const collectionsSection = ({ atMs, collections, sinceMs }: Status) => {
  /** `changedAtMs` is undefined if the dashboard has seen no change since its first poll, at `sinceMs`. */
  const describeLastChange = (changedAtMs: number | undefined) => {
    if (changedAtMs === undefined) return muted(`before ${time(sinceMs)}`)
    return changedAtMs === atMs ? "now" : `${duration(atMs - changedAtMs)} ago`
  }
  const rows = collections.flatMap((collection) =>
    rowWithPanel(collection.name, /* note */ undefined, [
      cell(number(collection.documents)),
      cell(bytes(collection.bytes)),
      cell(describeLastChange(collection.changedAtMs))
    ])
  )
  return section(
    "collections",
    "Collections",
    "open one to query it",
    rows.length === 0
      ? muted("There is no collection that the dashboard may read.")
      : table(["Collection", "Documents", "Size", "Last change"], rows)
  )
}

interface Page {
  readonly documents: ReadonlyArray<{ readonly _id: string }>
  readonly next: string | null
}

const firstPageCursor = ""
const changesMax = 8
const previewMaxLength = 200
const reconnectDelayMs = 2000

const describePlan = ({ _tag, bounds, index, matched, scanned }: Explained) => {
  const method = {
    Primary: "Looks up _id",
    Index: `Uses the index ${index}`,
    Scan: "Uses no index",
    Nothing: "The filter can never match"
  }[_tag]
  return `${[method, ...bounds].join(", ")}: ${number(scanned)} scanned, ${number(matched)} matched.`
}

class CollectionPanel implements Panel {
  /** Aborts when the user closes this panel. */
  readonly #closed: AbortSignal
  /** Aborts the requests of the current filter when another filter replaces it. */
  #filterController = new AbortController()
  #query: { readonly collection: string; readonly filter: string }
  /** The cursor of each page up to the current one. */
  #cursors: ReadonlyArray<string> = []
  #page: Page | undefined
  #readAtMs = 0
  #plan: string | undefined
  #error: string | undefined
  /** The id of the document that is shown in full. */
  #openId: string | undefined
  #changes: ReadonlyArray<Change> = []
  #watchStatusText = ""

  constructor(collection: string, closed: AbortSignal) {
    this.#closed = closed
    this.#query = { collection, filter: "" }
    void this.#applyFilter("", /* shouldExplain */ false).then(redraw)
  }

  view() {
    return [
      form(
        (data) => this.#applyFilter(String(data.get("filter")).trim(), data.has("explain")),
        h(
          "label",
          {},
          "Filter",
          h("input", { name: "filter", placeholder: '{"age": {"$gt": 30}}' })
        ),
        h("button", {}, "Find"),
        h("button", { name: "explain" }, "Explain")
      ),
      errorMessage(this.#error),
      h("p", { role: "status" }, this.#page || this.#error ? this.#plan : "Reading…"),
      ...(this.#page ? [...this.#documentsView(this.#page), ...this.#changesView()] : [])
    ]
  }

  #documentsView({ documents, next }: Page) {
    const items = documents.map(({ _id, ...fields }) => {
      const isOpen = this.#openId === _id
      return h(
        "li",
        { key: _id },
        button(_id, () => (this.#openId = isOpen ? undefined : _id), { "aria-expanded": isOpen }),
        h("code", {}, JSON.stringify(fields).slice(0, previewMaxLength)),
        isOpen && preformatted(JSON.stringify({ _id, ...fields }, undefined, 2))
      )
    })
    return [
      subheading("Documents", `read at ${time(this.#readAtMs)}`),
      items.length === 0
        ? h("p", {}, "No document matches.")
        : h("ol", { class: "documents" }, ...items),
      pager(this.#cursors, next ?? undefined, (cursors) => this.#loadPage(cursors))
    ]
  }

  #changesView() {
    const items = this.#changes.map(({ atMs, cause, id, summary }) =>
      h(
        "li",
        { title: `${id}: ${summary}` },
        muted(time(atMs)),
        h("span", {}, id),
        muted(cause),
        h("span", {}, summary)
      )
    )
    return [
      subheading("Latest changes", this.#watchStatusText),
      h("ol", { class: "changes" }, ...items)
    ]
  }

  async #applyFilter(filter: string, shouldExplain: boolean) {
    this.#filterController.abort()
    this.#filterController = new AbortController()
    const signal = AbortSignal.any([this.#closed, this.#filterController.signal])
    this.#query = { ...this.#query, filter }
    this.#page = this.#plan = undefined
    this.#changes = []
    if (!(await this.#loadPage([firstPageCursor]))) return
    void this.#watch(signal)
    const plan = shouldExplain && (await this.#fetchJson<Explained>("explain"))
    if (plan) this.#plan = describePlan(plan)
  }

  /** Shows the page at the last of `cursors`. Returns undefined if the request fails. */
  async #loadPage(cursors: ReadonlyArray<string>) {
    const page = await this.#fetchJson<Page>("documents", cursors.at(-1))
    if (page) [this.#page, this.#cursors, this.#readAtMs] = [page, cursors, Date.now()]
    return page
  }

  /** Returns undefined if the request fails, and shows why. */
  #fetchJson<A>(route: string, cursor = firstPageCursor) {
    const { signal } = this.#filterController
    this.#error = undefined
    return requestJson<A>(route, { ...this.#query, cursor }, { signal }).catch(
      ({ message }: Error) => {
        if (!signal.aborted) this.#error = message
        return undefined
      }
    )
  }

  async #watch(signal: AbortSignal) {
    this.#watchStatusText = "connecting"
    while (!signal.aborted) {
      try {
        for await (const changes of eventsOf<Array<Change>>(
          await request("changes", this.#query, { signal })
        )) {
          this.#watchStatusText = "live"
          // While "Freeze tables" is on, changes are dropped.
          if (frozen.status !== undefined) continue
          this.#changes = [...changes.toReversed(), ...this.#changes].slice(0, changesMax)
          redraw()
        }
      } catch (error) {
        if (!signal.aborted) this.#watchStatusText = `interrupted: ${(error as Error).message}`
      }
      await sleep(reconnectDelayMs)
    }
  }
}
