/** A collection as a table, with its filter, order and pages. It follows the database. */
import type { Explained } from "@distri/store/query/Query"
import type { Status } from "../protocol/api.ts"
import { filterForms } from "./dataFilter.ts"
import { type Document, Following, type Shapes } from "./dataSource.ts"
import { documentHref, idLink, preview } from "./dataValues.ts"
import { h, type View } from "./dom.ts"
import { bytes, counted, number, time } from "./format.ts"
import { isoOf } from "./formControls.ts"
import { Refused, requestJson } from "./http.ts"
import { href, navigate } from "./router.ts"
import {
  badge,
  button,
  cell,
  empty,
  errorMessage,
  link,
  muted,
  pager,
  scrollable,
  section,
  subheading
} from "./widgets.ts"

export type TableQuery = Readonly<Record<"collection" | "filter" | "sort", string>>

interface Page {
  readonly documents: ReadonlyArray<Document>
  readonly next: string | null
  /** The positions of those that do not fit the schema. */
  readonly misfits: ReadonlyArray<number>
}

const firstPageCursor = ""
const columnsMax = 40
/** A new id sorts after those that the database has made before. */
const newestFirst = "-_id"

export class Table {
  readonly #query: TableQuery
  readonly #closed: AbortSignal
  readonly #following: Following
  /** The cursor of each page up to the current one. */
  #cursors: ReadonlyArray<string> = [firstPageCursor]
  #page: Page | undefined
  #plan: string | undefined
  #error: string | undefined

  constructor(query: TableQuery, closed: AbortSignal) {
    this.#query = query
    this.#closed = closed
    this.#following = new Following(query, () => this.#load(this.#cursors), closed)
  }

  view({ allowsEdits, collections }: Status, shapes: Shapes): View {
    const { collection, filter } = this.#query
    const size = collections.find(({ name }) => name === collection)
    const shape = shapes.collections.find(({ name }) => name === collection)?.document
    const declared = shape?.fields ?? []
    const names = [{ name: "_id" }, ...declared].map(({ name }) => name)
    const stored = this.#page?.documents.flatMap(Object.keys) ?? []
    const columns = [...new Set([...names, ...stored])].slice(0, columnsMax)
    const fields = columns.map((name) => {
      const field = declared.find((each) => each.name === name) ?? { name }
      if (name === "_id") return { ...field, kind: "text" as const }
      // Without a schema, only the values tell that a column has dates.
      const hasDates = this.#page?.documents.some((document) => isoOf(document[name]))
      return hasDates ? { ...field, kind: "date" as const } : field
    })
    return section(
      "table",
      collection,
      size ? `${counted(size.documents, "document")}, ${bytes(size.bytes)}` : "",
      allowsEdits &&
        h(
          "p",
          { class: "corner" },
          link("Add a document", href(["data", collection], { add: "1" }))
        ),
      filterForms(
        filter,
        fields,
        (filter) => this.#go({ filter }),
        filter !== "" && button("Clear", () => this.#go({ filter: "" })),
        button("Explain", () => this.#explain())
      ),
      errorMessage(this.#error),
      h(
        "p",
        { role: "status", class: "muted" },
        this.#page || this.#error ? this.#plan : "Reading…"
      ),
      this.#page && this.#rowsView(this.#page, columns, shapes),
      this.#page && pager(this.#cursors, this.#page.next ?? undefined, (to) => this.#load(to)),
      this.#changesView()
    )
  }

  #rowsView({ documents, misfits }: Page, columns: ReadonlyArray<string>, { references }: Shapes) {
    const { collection, filter } = this.#query
    if (documents.length === 0)
      return filter
        ? empty(
            "No document matches.",
            "Strings are case-sensitive, and a number does not match a string."
          )
        : empty("No documents.", "They appear here as soon as they are written.")
    const referenceAt = (name: string) =>
      references.find(
        ({ from, isShared, path }) => from === collection && path === name && !isShared
      )
    const rows = documents.map((document, at) =>
      h(
        "tr",
        { key: document._id },
        cell(
          idLink(document._id, documentHref(collection, document._id)),
          misfits.includes(at) && badge("invalid", "critical")
        ),
        ...columns
          .slice(1)
          .map((name) =>
            cell(Object.hasOwn(document, name) && preview(document[name], referenceAt(name)))
          )
      )
    )
    const head = h("thead", {}, h("tr", {}, ...columns.map((name) => this.#heading(name))))
    return scrollable(`Documents of ${collection}`, h("table", {}, head, h("tbody", {}, ...rows)))
  }

  #heading(name: string) {
    const sort = this.#sort
    const [isUp, isDown] = [sort === name, sort === `-${name}`]
    const order = (isUp && "ascending") || (isDown && "descending") || undefined
    return h(
      "th",
      { "aria-sort": order },
      button(name, () => this.#go({ sort: isUp ? `-${name}` : name }))
    )
  }

  #changesView() {
    const { changes, problem } = this.#following
    const items = changes.map(({ atMs, cause, id, summary }) =>
      h(
        "li",
        { title: summary },
        muted(time(atMs)),
        idLink(id, documentHref(this.#query.collection, id)),
        muted(cause),
        h("span", {}, summary)
      )
    )
    const isInterrupted = problem !== undefined && Boolean(this.#page?.documents.length)
    return h(
      "div",
      { class: "latest" },
      isInterrupted && h("p", { class: "warning" }, `Live updates are interrupted: ${problem}`),
      items.length > 0 && subheading("Latest changes", "since you opened this table"),
      items.length > 0 && h("ol", { class: "changes" }, ...items)
    )
  }

  /** With a filter, the order of its index is the quickest. */
  get #sort() {
    return this.#query.sort || (this.#query.filter ? "" : newestFirst)
  }

  #go(change: Partial<TableQuery>) {
    const { collection, filter, sort } = { ...this.#query, ...change }
    navigate(["data", collection], { filter, sort })
  }

  async #load(cursors: ReadonlyArray<string>) {
    this.#cursors = cursors
    const page = await this.#fetchJson<Page>("documents", { cursor: cursors.at(-1)!, table: "1" })
    // The user may have turned the page meanwhile.
    if (page && cursors === this.#cursors) this.#page = page
  }

  async #explain() {
    const plan = await this.#fetchJson<Explained>("explain", {})
    this.#plan = plan && describePlan(plan)
  }

  /** Returns undefined if the request fails, and shows why. */
  async #fetchJson<A>(route: string, parameters: Record<string, string>) {
    const query = { ...this.#query, sort: this.#sort, ...parameters }
    try {
      const result = await requestJson<A>(route, query, { signal: this.#closed })
      this.#error = undefined
      return result
    } catch (error) {
      // A program's collection exists from its first write on.
      const isMissing = error instanceof Refused && error.problem["code"] === "CollectionNotFound"
      if (isMissing) this.#page = { documents: [], next: null, misfits: [] }
      else this.#error = (error as Error).message
      return undefined
    }
  }
}

const describePlan = ({ _tag, bounds, index, matched, scanned }: Explained) => {
  const method = {
    Primary: "Looks up _id",
    Index: `Uses the index ${index}`,
    Scan: "Uses no index",
    Nothing: "The filter can never match"
  }[_tag]
  return `${[method, ...bounds].join(", ")}: ${number(scanned)} scanned, ${number(matched)} matched.`
}
