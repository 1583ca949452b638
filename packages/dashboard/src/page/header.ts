/** The verdict (the cloud's overall health) above each page and in its tab, the toolbar, and the key figures. */
import type { Status, Verdict } from "../protocol/api.ts"
import { h, type View } from "./dom.ts"
import { duration, number, percent, time } from "./format.ts"
import { frozen } from "./freeze.ts"
import { sleep } from "./http.ts"
import { columns, releasesOf } from "./nodes.ts"
import { historyLength, sum } from "./series.ts"
import { button, chart, figure, icon, shapes } from "./widgets.ts"

/** `copy` changes this label for a moment. `button` redraws the page before and after it awaits `copy`. */
let copyLabel = "Copy as text"

/** `status` is absent until a poll has succeeded. The level is `unknown` until then, and while polls fail. */
export const verdictBand = ({ detail, level, summary }: Verdict, status?: Status) =>
  h(
    "header",
    { id: "verdict", "data-level": level },
    icon(level),
    h("div", { role: "status" }, summary),
    h("p", {}, detail, ...(status && level === "unknown" ? otherDashboards(status) : []))
  )

export const statusTools = (status: Status) =>
  h(
    "div",
    { class: "tools" },
    button("Freeze tables", () => toggleFreeze(status), {
      "aria-pressed": frozen.status !== undefined
    }),
    button(copyLabel, () => copy(statusText(frozen.status ?? status)))
  )

const toggleFreeze = (status: Status) => {
  frozen.status = frozen.status ? undefined : status
}

/** Links to the dashboards of other hosts. Assumes that they use this page's port. */
const otherDashboards = ({ nodes }: Status): ReadonlyArray<View> =>
  Array.from(new Set(nodes.map(({ address }) => address.replace(/:\d+$/, ""))))
    .filter((host) => host !== location.hostname && host !== "127.0.0.1")
    .slice(0, 3)
    .flatMap((hostname) => [
      " ",
      h("a", { href: Object.assign(new URL(location.href), { hostname }).href }, `Try ${hostname}.`)
    ])

const tabColours = { ok: "#2c9a61", warning: "#d18b00", critical: "#d13a30", unknown: "#89949b" }

/** Shows the place and the verdict in the tab's title and icon. A hidden tab does not poll, so it has no verdict. */
export const showInTab = (place: string, verdict: Verdict | undefined, cluster = "Distri") => {
  const shown = document.hidden ? undefined : verdict
  const level = shown?.level ?? "unknown"
  const title = `${place} · ${cluster}${shown ? `: ${shown.summary}` : ""}`
  if (document.title === title) return
  document.title = title
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 20 20"><path fill-rule="evenodd" fill="${tabColours[level]}" d="${shapes[level]}"/></svg>`
  document.querySelector<HTMLLinkElement>("link[rel=icon]")!.href =
    `data:image/svg+xml,${encodeURIComponent(svg)}`
}

const barHeights = { ok: 4, warning: 11, critical: 20, unknown: 0 }

export const keyFigures = (status: Status) => {
  const { database, intervalMs, servers, verdictHistory: levels, voters } = status
  // One SVG path per level, with a bar for each sample. The newest sample is at the right edge.
  const bars = { ok: "", warning: "", critical: "", unknown: "" }
  for (const [index, level] of levels.entries())
    bars[level] += `M${historyLength - levels.length + index} 20h1v-${barHeights[level]}h-1z`
  const figures = {
    Cloud: status.cluster ?? "–",
    Leader: status.leader ?? "none",
    Term: number(status.term),
    ...(servers
      ? { Engine: `${servers.engine} ${servers.version}` }
      : { Voters: voters.total === 0 ? "–" : `${voters.present} of ${voters.total}` }),
    Version: number(status.version),
    "Writes/s": number(status.writesPerSecond),
    "Requests/s": number(sum(status.nodes.map(({ metrics }) => metrics.requests))),
    ...(database && { Database: `${percent(database.utilization)} full` }),
    ...(database?.forecast && { "Full in": duration(database.forecast.fullInMs) }),
    Durability: status.durability ?? "–",
    Release: releasesOf(status.nodes).join(", ") || "–",
    [`Health, last ${duration(historyLength * intervalMs)}`]: chart(
      `healthy in ${levels.filter((level) => level === "ok").length} of ${levels.length} samples`,
      bars
    )
  }
  return h(
    "dl",
    { class: "figures" },
    ...Object.entries(figures).map(([name, value]) => figure(name, value))
  )
}

/** The status as plain text, for the clipboard. */
const statusText = ({ atMs, events, nodes, verdict }: Status) =>
  [
    `${new Date(atMs).toISOString()} ${verdict.summary} ${verdict.detail}`,
    "",
    ...nodes.map(({ metrics, name, refusalReasons, state }) =>
      [
        name,
        state,
        ...columns.map(({ format, metric, title }) => `${title} ${format(metrics[metric])}`),
        ...refusalReasons
      ].join("  ")
    ),
    "",
    ...events.slice(0, 10).map((event) => `${time(event.atMs)} ${event.text}`)
  ].join("\n")

/** Uses `execCommand`, because `navigator.clipboard` is missing on plain HTTP. */
const copy = async (text: string) => {
  const fill = (event: ClipboardEvent) => {
    event.clipboardData!.setData("text/plain", text)
    event.preventDefault()
  }
  document.addEventListener("copy", fill)
  copyLabel = document.execCommand("copy") ? "Copied" : "Copying is blocked"
  document.removeEventListener("copy", fill)
  await sleep(1500)
  copyLabel = "Copy as text"
}
