/** The page Failures: what has lately gone wrong on the nodes, live, with a search and filters in its address. */
import type { Failure } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { type Feed, followFailures, shownMax } from "./failuresFeed.ts"
import { dateTime, number } from "./format.ts"
import { href, navigate, type OpenPage } from "./router.ts"
import { button, errorMessage, form, muted, section } from "./widgets.ts"

const filterNames = ["reference", "service", "user", "kind"] as const
type Filters = Readonly<Record<(typeof filterNames)[number], string>>

const kinds = {
  "": "All",
  defect: "Defects",
  refusal: "Refusals",
  error: "Errors",
  warning: "Warnings",
  operator: "Operator"
}
const levels: Readonly<Record<string, string>> = {
  defect: "critical",
  error: "critical",
  refusal: "warning",
  warning: "warning"
}

export const openFailures: OpenPage = (closed) => {
  let open: { key: string; feed: Feed; controller: AbortController } | undefined
  /** The ids of the entries that the user has opened or closed. */
  const toggled = new Map<string, boolean>()
  return {
    view: ({ services }, { query }) => {
      const filters = Object.fromEntries(
        filterNames.map((name) => [name, query.get(name) ?? ""])
      ) as Filters
      const key = JSON.stringify(filters)
      if (open?.key !== key) {
        open?.controller.abort()
        toggled.clear()
        const controller = new AbortController()
        const { reference: search, ...others } = filters
        const signal = AbortSignal.any([closed, controller.signal])
        open = { key, controller, feed: followFailures({ search, ...others }, signal) }
      }
      const { error, failures, missing } = open.feed
      const isOnlyMatch = filters.reference !== "" && failures?.length === 1
      const entries = failures?.map((failure) => {
        const isService = services.some(({ name }) => name === failure.service)
        const isOpen = toggled.get(failure.id) ?? isOnlyMatch
        return entry(failure, { filters, isOpen, isService }, () =>
          toggled.set(failure.id, !isOpen)
        )
      })
      return [
        section(
          "failures",
          "Latest",
          "from all nodes, newest first",
          ...controls(filters),
          errorMessage(error),
          h(
            "div",
            { role: "status" },
            ...missing.map(({ node, reason }) => h("p", { class: "warning" }, `${node} ${reason}`)),
            failures?.length === 0 && h("p", { class: "muted" }, whyEmpty(filters))
          ),
          entries ? h("ol", {}, ...entries) : !error && muted("Loading…"),
          entries?.length === shownMax &&
            muted(`Showing the newest ${shownMax}. Use a filter to find older failures.`)
        )
      ]
    }
  }
}

const whyEmpty = ({ kind, reference, service, user }: Filters) => {
  if (reference)
    return "Nothing matches. A node keeps only its recent failures, and loses them on restart. A gateway without a node in its process keeps none. The output of the process that failed still has the reference."
  return kind || service || user
    ? "No failure matches these filters."
    : "Nothing has failed since the nodes started. Defects, rejected calls and warnings appear here, including any that occurred while this page was closed."
}

const controls = (filters: Filters): ReadonlyArray<View> => {
  const change = (changes: Partial<Filters>) => navigate(["failures"], { ...filters, ...changes })
  const { reference } = filters
  return [
    form(
      // Other filters could hide the failure that a reference names.
      (data) => navigate(["failures"], { reference: String(data.get("reference")).trim() }),
      h(
        "label",
        {},
        "Error reference, error message, or any text",
        h("input", { key: reference, type: "search", name: "reference", value: reference })
      ),
      h("button", {}, "Search")
    ),
    h(
      "div",
      { class: "tools", role: "group", "aria-label": "Filters" },
      ...Object.entries(kinds).map(([kind, label]) =>
        button(label, () => change({ kind }), { "aria-pressed": filters.kind === kind })
      ),
      ...(["service", "user", "reference"] as const).map(
        (name) =>
          filters[name] !== "" &&
          button(
            name === "reference" ? "Search ×" : `${name} ${filters[name]} ×`,
            () => change({ [name]: "" }),
            { class: "chosen", title: "Remove this filter" }
          )
      )
    )
  ]
}

const timeOf = (atMs: number) => dateTime(new Date(atMs).toISOString())

const link = (target: string, text: string) => h("a", { href: target }, text)

interface Showing {
  readonly filters: Filters
  readonly isOpen: boolean
  /** A route, a queue or a workflow has no page among the services. */
  readonly isService: boolean
}

/** As the database and an operator's edit word it. */
const namesDocument = /"([^"*\\]+)" of "([\w.-]+)"/

const entry = (failure: Failure, { filters, isOpen, isService }: Showing, toggle: () => void) => {
  const { atMs, count, id, kind, message, node, service, user } = failure
  const hasDetails =
    count > 1 || (failure.stack ?? failure.reference ?? service ?? user) !== undefined
  const [, document, collection] = namesDocument.exec(message) ?? []
  return h(
    "li",
    { key: id },
    h(
      "div",
      { class: "facts" },
      muted(timeOf(atMs)),
      h("b", { class: Object.hasOwn(levels, kind) ? levels[kind] : "muted" }, kind),
      service && (isService ? link(href(["services", service]), service) : h("span", {}, service)),
      user && h("span", {}, muted("user "), link(href(["users", user]), user)),
      muted(`on ${node}`),
      collection && link(href(["data", collection, document!]), "Open the document"),
      count > 1 && h("b", {}, `${number(count)} times`)
    ),
    hasDetails
      ? button(message || "(no message)", toggle, { class: "message", "aria-expanded": isOpen })
      : h("p", { class: "message" }, message),
    isOpen && details(failure, filters)
  )
}

const details = (
  { count, firstMs, reference, service, stack, user }: Failure,
  filters: Filters
) => {
  const only = (changes: Partial<Filters>) =>
    href(["failures"], { ...filters, reference: "", ...changes })
  return h(
    "div",
    { class: "details" },
    stack && h("pre", { tabindex: 0 }, ...stack.split("\n").map(stackLine)),
    h(
      "div",
      { class: "facts" },
      reference &&
        h("span", {}, muted("reference "), link(href(["failures"], { reference }), reference)),
      count > 1 && muted(`first at ${timeOf(firstMs)}`),
      service && link(only({ service }), "Failures of this service"),
      user && link(only({ user }), "Failures of this user")
    )
  )
}

/** Installed packages, Node.js itself, built-in functions, and Distri where it runs from its source. */
const libraryFrame =
  /node_modules|\bnode:|\(<anonymous>\)|\/packages\/(?:app|better-auth|cluster|core|gateway|node|store)\/src\//

const stackLine = (line: string) => {
  if (!line.startsWith("    at ")) return h("span", {}, `${line}\n`)
  return h(
    "span",
    { class: libraryFrame.test(line) ? "frame muted" : "frame own" },
    `${line.trim()}\n`
  )
}
