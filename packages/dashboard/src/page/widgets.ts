/** The small parts that all sections of the page use. */
import type { Level, Series } from "../protocol/api.ts"
import { h, redraw, type View } from "./dom.ts"
import { historyLength, max as maxOfKnown } from "./series.ts"

/** SVG paths. Health levels differ in shape, not only in colour: a tick, a triangle, an octagon, a ring. */
export const shapes: Readonly<Record<Level, string>> = {
  ok: "M2.2 11.4 4.1 9.5 8 13.3 15.8 4.3 17.8 6 8.1 17.2z",
  warning: "M10 1.5 19.4 18H.6zM9 7v5.5h2V7zm0 7v2h2v-2z",
  critical:
    "M6 1h8l5 5v8l-5 5H6l-5-5V6zm.4 4.2L5.2 6.4 8.8 10l-3.6 3.6 1.2 1.2L10 11.2l3.6 3.6 1.2-1.2L11.2 10l3.6-3.6-1.2-1.2L10 8.8z",
  unknown: "M2 10a8 8 0 1 0 16 0 8 8 0 1 0-16 0m2.4 0a5.6 5.6 0 1 0 11.2 0 5.6 5.6 0 1 0-11.2 0"
}

export const icon = (level: Level) =>
  h(
    "svg",
    { class: `icon ${level}`, viewBox: "0 0 20 20", role: "img", "aria-label": level },
    h("path", { d: shapes[level] })
  )

export const muted = (text: string) => h("span", { class: "muted" }, text)

export const errorMessage = (text: string | undefined) =>
  text && h("p", { class: "critical", role: "alert" }, text)

export const preformatted = (text: string) => h("pre", { tabindex: 0 }, text)

/** `target` comes from `href` of `router.ts`. */
export const link = (label: string, target: string) => h("a", { href: target }, label)

export const badge = (text: string, level?: Level) =>
  h("span", { class: level ? `badge ${level}` : "badge" }, text)

/** Stands where a list would be, and says how to get something into it. */
export const empty = (title: string, ...hint: ReadonlyArray<View>) =>
  h("div", { class: "empty" }, h("p", {}, h("b", {}, title)), h("p", {}, ...hint))

/** A disclosure. It stays as the user left it, also when a count in its label changes. */
export const folded = (label: string, ...children: ReadonlyArray<View>) =>
  h("details", { key: label.replaceAll(/[\d,]/g, "") }, h("summary", {}, label), ...children)

/** Lets a wide table scroll sideways, also by keyboard. */
export const scrollable = (label: string, ...children: ReadonlyArray<View>) =>
  h("div", { class: "scroll", role: "group", "aria-label": label, tabindex: 0 }, ...children)

const runAndRedraw = async (action: () => unknown) => {
  const result = action()
  redraw()
  await Promise.resolve(result).finally(redraw)
}

/** To disable a button, pass `aria-disabled` in `props`: unlike `disabled`, it keeps the focus. */
export const button = (
  label: string,
  action: () => unknown,
  props: Readonly<Record<string, string | boolean>> = {}
) =>
  h(
    "button",
    { type: "button", onclick: () => props["aria-disabled"] || runAndRedraw(action), ...props },
    label
  )

/** A button for what cannot be undone. It acts only if the user agrees to `question`. */
export const confirmButton = (
  label: string,
  question: string,
  action: () => unknown,
  props: Parameters<typeof button>[2] = {}
) => button(label, () => confirm(question) && action(), { class: "danger", ...props })

/** The data includes the name of the submit button that was pressed. */
export const form = (submit: (data: FormData) => unknown, ...children: ReadonlyArray<View>) => {
  const onsubmit = (event: SubmitEvent) => {
    event.preventDefault()
    return runAndRedraw(() =>
      submit(new FormData(event.target as HTMLFormElement, event.submitter))
    )
  }
  return h("form", { onsubmit, spellcheck: false, autocapitalize: "off" }, ...children)
}

export const section = (
  id: string,
  title: string,
  hint: string,
  ...children: ReadonlyArray<View>
) =>
  h(
    "section",
    { id, "aria-label": title },
    h("div", { class: "title" }, h("h2", {}, title), muted(hint)),
    ...children
  )

export const subheading = (title: string, hint: string) =>
  h("div", { class: "title" }, h("h3", {}, title), muted(hint))

/** `cursors` has the cursor of each page up to the current one, and `load` gets those of another page. */
export const pager = (
  cursors: ReadonlyArray<string>,
  next: string | undefined,
  load: (cursors: ReadonlyArray<string>) => unknown
) =>
  (next !== undefined || cursors.length > 1) &&
  h(
    "div",
    { class: "tools" },
    button("Previous", () => load(cursors.slice(0, -1)), { "aria-disabled": cursors.length === 1 }),
    muted(`Page ${cursors.length}`),
    button("Next", () => load([...cursors, next!]), { "aria-disabled": next === undefined })
  )

export const cell = (...children: ReadonlyArray<View>) => h("td", {}, ...children)

/** A column without a heading gets a `td`, so that the table has no empty header cell. */
export const table = (headings: ReadonlyArray<string>, rows: ReadonlyArray<View>) =>
  h(
    "table",
    {},
    h(
      "thead",
      {},
      h("tr", {}, ...headings.map((heading) => h(heading ? "th" : "td", {}, heading)))
    ),
    h("tbody", {}, ...rows)
  )

/** The content of an opened row. */
export interface Panel {
  readonly view: () => ReadonlyArray<View>
}

/** Which row of an accordion is open. */
export interface Choice {
  readonly get: () => string | undefined
  readonly set: (name: string | undefined) => void
}

const choiceInMemory = (): Choice => {
  let chosen: string | undefined
  return { get: () => chosen, set: (name) => void (chosen = name) }
}

/**
 * Makes a renderer of table rows, of which one at a time can be open. It renders the row `name`, and below it
 * the row's panel if it is open. The signal `closed` aborts when the panel closes. `label` replaces the name on
 * the page. Pass a `choice` to keep the open row in the address.
 */
export const accordion = (
  createPanel: (name: string, closed: AbortSignal) => Panel,
  choice = choiceInMemory()
) => {
  let open: { name: string; panel: Panel; controller: AbortController } | undefined
  const panelOf = (name: string) => {
    if (open?.name !== choice.get()) {
      open?.controller.abort()
      open = undefined
    }
    if (name !== choice.get()) return undefined
    const controller = new AbortController()
    open ??= { name, controller, panel: createPanel(name, controller.signal) }
    return open.panel
  }
  return (
    name: string,
    note: View,
    cells: ReadonlyArray<View>,
    label = name
  ): ReadonlyArray<View> => {
    const panel = panelOf(name)
    const toggle = () => choice.set(panel ? undefined : name)
    return [
      h(
        "tr",
        { key: `row ${name}` },
        cell(button(label, toggle, { "aria-expanded": panel !== undefined }), note),
        ...cells
      ),
      panel &&
        h(
          "tr",
          { key: `panel ${name}` },
          h("td", { class: "panel", colspan: cells.length + 1 }, ...panel.view())
        )
    ]
  }
}

/** A name and its value, for a `dl` of the class `figures`. */
export const figure = (name: string, value: View, isProblem = false) =>
  h("div", {}, h("dt", {}, name), h("dd", { class: isProblem ? "over" : undefined }, value))

/** The top of a chart's y axis: the highest sample, rounded up so that the scale seldom changes. */
export const scaleOf = (seriesList: ReadonlyArray<Series>, minimum: number) => {
  const highest = maxOfKnown([minimum, ...seriesList.flat()])!
  const unit = 10 ** Math.floor(Math.log10(highest))
  return unit * [1, 1.5, 2, 3, 5, 7.5, 10].find((factor) => factor * unit >= highest)!
}

/** `paths` maps CSS classes to SVG paths. The chart is one unit wide per sample, and 20 units high. */
export const chart = (label: string, paths: Readonly<Record<string, string>>) =>
  h(
    "svg",
    {
      class: "chart",
      viewBox: `0 0 ${historyLength} 20`,
      preserveAspectRatio: "none",
      role: "img",
      "aria-label": label
    },
    ...Object.entries(paths).map(([className, d]) => h("path", { class: className, d }))
  )

/**
 * A line chart of `values`, from 0 to `scale`. Missing samples are dotted, to tell them
 * from zero. A bar is drawn at each known sample for which `marks` is above zero.
 */
export const lineChart = (label: string, values: Series, scale: number, marks: Series = []) => {
  const paths = { area: "", line: "", gap: "", marks: "" }
  values.forEach((value, index) => {
    const x = historyLength - values.length + index + 1
    const startsSegment = typeof values[index - 1] !== "number"
    if (value === null) {
      paths.gap += values[index - 1] === null ? "h1" : `M${x - 1} 19h1`
      return
    }
    // In SVG, y grows downwards: 0 is drawn at 19, and `scale` at 2.
    const y = (19 - (17 * value) / scale).toFixed(1)
    paths.line += `${startsSegment ? "M" : "L"}${x} ${y}`
    paths.area += startsSegment ? `M${x} 20V${y}` : `L${x} ${y}`
    if (typeof values[index + 1] !== "number") paths.area += "V20z"
    if (marks[index]) paths.marks += `M${x} 20V14`
  })
  return chart(`${label}, up to ${scale}`, paths)
}

export const sparkline = (...args: Parameters<typeof lineChart>) =>
  h("td", { class: "graph" }, lineChart(...args))
