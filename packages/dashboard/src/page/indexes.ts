/** The band about indexes: their builds, and the slow queries, each with the index that it lacks. */
import type { SlowQueryRow, Status } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { counted, duration, list, number } from "./format.ts"
import { button, cell, muted, section, table } from "./widgets.ts"
import { labelled } from "./work.ts"

const collapsedRowsMax = 5
let isExpanded = false

/** Returns false if there is nothing to show. */
export const indexesBand = (status: Status) =>
  status.builds.length + status.slowQueries.length > 0 &&
  h(
    "div",
    { id: "indexes" },
    status.builds.length > 0 && buildsSection(status),
    status.slowQueries.length > 0 && slowQueriesSection(status)
  )

const buildsSection = ({ builds }: Status) =>
  section(
    "builds",
    "Index builds",
    "to cancel or dismiss one: distri db index COLLECTION --cancel",
    h("ol", {}, ...builds.map(buildItem))
  )

const buildItem = (build: Status["builds"][number]) => {
  const { collection, done, expires, failure, indexes, total } = build
  const parts = [...indexes, ...(expires === undefined ? [] : [`expires: ${expires ?? "none"}`])]
  const ratio = done / Math.max(1, total)
  return h(
    "li",
    { key: collection },
    h("p", {}, h("b", {}, collection), " ", h("code", {}, parts.join(", "))),
    failure === undefined
      ? h(
          "p",
          {},
          h("progress", { value: ratio, "aria-label": `Build of ${collection}` }),
          `${number(done)} of ${counted(total, "document")}, ${Math.floor(100 * ratio)} %`
        )
      : h("p", { class: "critical" }, `Failed: ${failure}`)
  )
}

const slowQueriesSection = ({ atMs, slowQueries }: Status) =>
  section(
    "slow",
    "Slow queries",
    "in the last 24 hours; examined and returned are averages",
    table(
      ["Query", "Times", "Examined", "Returned", "Last"],
      (isExpanded ? slowQueries : slowQueries.slice(0, collapsedRowsMax)).map((query) =>
        slowQueryRow(query, atMs)
      )
    ),
    slowQueries.length > collapsedRowsMax &&
      button(
        isExpanded ? "Show fewer" : `Show all ${slowQueries.length}`,
        () => (isExpanded = !isExpanded)
      )
  )

const slowQueryRow = (query: SlowQueryRow, atMs: number) => {
  const { collection, examined, index, lastMs, nodes, reason, returned, shape, times } = query
  return h(
    "tr",
    { key: `${collection} ${shape}`, title: `on ${list(nodes)}` },
    cell(
      h("p", {}, h("b", {}, collection), " ", h("code", {}, shape)),
      index && h("p", {}, muted("Add the index "), h("code", { class: "advice" }, index)),
      reason && h("p", { class: "muted" }, reason)
    ),
    labelled("Times", number(times)),
    labelled("Examined", number(examined / times)),
    labelled("Returned", number(returned / times)),
    labelled("Last", `${duration(Math.max(0, atMs - lastMs))} ago`)
  )
}
