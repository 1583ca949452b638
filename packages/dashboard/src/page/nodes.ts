/** The table of nodes. A click on a heading sorts the rows once, so they do not move as values change. */
import type { Metric, NodeRow, Status } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { duration, millis, number, percent } from "./format.ts"
import { historyLength, max, sum } from "./series.ts"
import { button, icon, scaleOf, section, sparkline } from "./widgets.ts"

export const columns = [
  { metric: "behind", title: "Behind", format: number, combine: max },
  { metric: "running", title: "Running", format: number, combine: sum },
  { metric: "queued", title: "Queued", format: number, combine: sum },
  { metric: "requests", title: "Requests/s", format: number, combine: sum },
  { metric: "refused", title: "Refused/s", format: number, combine: sum },
  { metric: "loopMs", title: "Event loop", format: millis, combine: max },
  { metric: "heap", title: "Heap", format: percent, combine: max }
] as const

const collapsedRowsMax = 12
/** The minimum top of each sparkline's scale. */
const scaleMin = { requests: 10, loopMs: 20 }
const severity = { ok: 0, warning: 1, unknown: 2, critical: 3 }

let isExpanded = false
/** The sort column, and each node's value in it at the time of the click. The highest comes first. */
let order = { title: "Node", sortKeys: new Map<string, number>() }

const hasSparkline = (metric: Metric) => metric === "requests" || metric === "loopMs"
/** If the collapsed table cannot hold all `isNotable` nodes, voters come first, then others by severity. */
const priority = ({ level, state }: NodeRow) =>
  state === "leader" || state === "voter" ? severity.critical + 1 : severity[level]
const sortKeyOf = ({ name }: NodeRow) => order.sortKeys.get(name) ?? 0

/** The different versions of Distri that the nodes run. There are several during an upgrade. */
export const releasesOf = (nodes: ReadonlyArray<NodeRow>) =>
  Array.from(new Set(nodes.flatMap(({ release }) => release ?? []))).toSorted()

export const nodesSection = ({ intervalMs, nodes }: Status) => {
  const isCollapsible = nodes.length > collapsedRowsMax
  const notable = nodes
    .filter(({ isNotable }) => isNotable)
    .toSorted((a, b) => priority(b) - priority(a))
  const shown = new Set(isCollapsible && !isExpanded ? notable.slice(0, collapsedRowsMax) : nodes)
  const rows = nodes
    .filter((node) => shown.has(node))
    .toSorted((a, b) => sortKeyOf(b) - sortKeyOf(a))
  if (shown.size < nodes.length) rows.push(summaryOf(nodes.filter((node) => !shown.has(node))))
  const showsReleases = releasesOf(nodes).length > 1
  const scales = {
    requests: scaleOf(
      nodes.map(({ history }) => history.requests),
      scaleMin.requests
    ),
    loopMs: scaleOf(
      nodes.map(({ history }) => history.loopMs),
      scaleMin.loopMs
    )
  }
  return section(
    "nodes",
    "Nodes",
    `lines: the last ${duration(historyLength * intervalMs)}, up to ${number(scales.requests)} requests/s and ${scales.loopMs} ms`,
    isCollapsible &&
      button(
        isExpanded ? "Show fewer" : `Show all ${nodes.length}`,
        () => (isExpanded = !isExpanded)
      ),
    h(
      "table",
      {},
      h("thead", {}, headings(nodes)),
      h("tbody", {}, ...rows.map((node) => row(node, scales, showsReleases)))
    )
  )
}

const headings = (nodes: ReadonlyArray<NodeRow>) => {
  const heading = (column: string, title: string, sortKey: (node: NodeRow) => number) => {
    const direction = column === "name" ? "ascending" : "descending"
    const sort = () =>
      (order = { title, sortKeys: new Map(nodes.map((node) => [node.name, sortKey(node)])) })
    return h(
      "th",
      { class: column, "aria-sort": order.title === title ? direction : undefined },
      button(title, sort)
    )
  }
  return h(
    "tr",
    {},
    // With equal keys, the rows keep the order of `Status.nodes`, which is by name.
    heading("name", "Node", () => 0),
    heading("state", "State", ({ level }) => severity[level]),
    ...columns.flatMap(({ metric, title }) => [
      heading(metric, title, ({ metrics }) => metrics[metric] ?? -1),
      hasSparkline(metric) && h("td", { class: "graph" })
    ])
  )
}

const row = (
  node: NodeRow,
  scales: Record<"requests" | "loopMs", number>,
  showsRelease: boolean
) => {
  const { address, history, level, metrics, name, overLimit, release, state } = node
  const reasons = node.refusalReasons.join(", ")
  const refusalMarks = (metric: Metric) => (metric === "requests" ? history.refused : [])
  return h(
    "tr",
    { key: name, "data-level": level },
    h(
      "td",
      { class: "name", title: address },
      name,
      showsRelease && release !== undefined && h("small", {}, release)
    ),
    h("td", { class: "state" }, icon(level), h(state === "leader" ? "b" : "span", {}, state)),
    ...columns.flatMap(({ format, metric, title }) => [
      h(
        "td",
        { class: overLimit.includes(metric) ? `${metric} over` : metric, "data-label": title },
        format(metrics[metric]),
        metric === "refused" && reasons && h("small", {}, reasons)
      ),
      hasSparkline(metric) &&
        sparkline(title, history[metric], scales[metric], refusalMarks(metric))
    ])
  )
}

/** One row for the hidden nodes. Each metric uses its column's `combine`; sparklines show the maximum. */
const summaryOf = (nodes: ReadonlyArray<NodeRow>): NodeRow => {
  const unhealthyCount = nodes.filter(({ level }) => level !== "ok").length
  const length = max(nodes.map(({ history }) => history.requests.length))!
  // Histories differ in length, so they are aligned at their newest sample.
  const highest = (name: keyof NodeRow["history"]) =>
    Array.from(
      { length },
      (_, index) => max(nodes.map(({ history }) => history[name].at(index - length))) ?? null
    )
  return {
    name: `${nodes.length} more`,
    address: "",
    level: unhealthyCount > 0 ? "warning" : "ok",
    state: unhealthyCount > 0 ? `${unhealthyCount} with problems` : "all ready",
    release: undefined,
    isNotable: false,
    metrics: Object.fromEntries(
      columns.map(({ combine, metric }) => [
        metric,
        combine(nodes.map(({ metrics }) => metrics[metric]))
      ])
    ),
    overLimit: nodes.flatMap(({ overLimit }) => overLimit),
    refusalReasons: [],
    history: {
      requests: highest("requests"),
      refused: highest("refused"),
      loopMs: highest("loopMs")
    }
  }
}
