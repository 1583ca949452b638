/** The page "Services": their rates and times, and at `#/services/NAME` one of them with a form that calls it. */
import type { ServiceRow, Status, Usage } from "../protocol/api.ts"
import { CallForm } from "./call.ts"
import { followShapes, type Shapes } from "./dataSource.ts"
import { h, redraw, type View } from "./dom.ts"
import { millis, number } from "./format.ts"
import { reader } from "./reading.ts"
import { href, type OpenPage } from "./router.ts"
import { usageSection } from "./usage.ts"
import {
  badge,
  cell,
  empty,
  figure,
  folded,
  lineChart,
  link,
  muted,
  scaleOf,
  scrollable,
  section,
  sparkline,
  table
} from "./widgets.ts"

/** The sparklines' scale reaches at least this many calls per second. */
const scaleTopMin = 10
const usageSpacingMs = 4000
/** A longer list gets a field that filters it. */
const unfilteredMax = 8

export const openServices: OpenPage = (closed) => {
  const readUsage = reader<Usage>("usage", usageSpacingMs)
  const readShapes = followShapes(closed)
  const filter = { text: "" }
  let call: { name: string; form: CallForm; controller: AbortController } | undefined
  const formOf = (name: string) => {
    const controller = new AbortController()
    call ??= { name, controller, form: new CallForm(name, controller.signal) }
    return call.form
  }
  closed.addEventListener("abort", () => call?.controller.abort())
  return {
    view: (status, { path, query }) => {
      // An address that was typed by hand may have the slash of a name as it is.
      const name = path.join("/")
      const as = query.get("as") ?? undefined
      if (call?.name !== name) {
        call?.controller.abort()
        call = undefined
      }
      if (name === "") return [listSection(status, filter, as), usageSection(status, readUsage())]
      const service = status.services.find((each) => each.name === name)
      const back = link("All services", href(["services"], { as }))
      if (service === undefined) return [empty(`No node offers the service "${name}".`, back)]
      return [
        serviceSection(service, back),
        !service.isBuiltIn && callSection(status, service, formOf(name), readShapes, as)
      ]
    }
  }
}

const latencyHint = "latency of the slowest node, last minute"

const listSection = (status: Status, filter: { text: string }, as: string | undefined) => {
  const { services } = status
  const scale = scaleOf(
    services.map(({ calls }) => calls),
    scaleTopMin
  )
  const tableOf = (label: string, shown: ReadonlyArray<ServiceRow>) =>
    scrollable(
      label,
      table(
        ["Service", "Calls/s", "", "Errors/s", "p50", "p99"],
        shown.map((service) => row(service, scale, as))
      )
    )
  const own = services.filter(({ isBuiltIn }) => !isBuiltIn)
  const builtIn = services.filter(({ isBuiltIn }) => isBuiltIn)
  const wanted = filter.text.trim().toLowerCase()
  const matching = own.filter(({ name }) => name.toLowerCase().includes(wanted))
  const oninput = ({ target }: Event) => {
    filter.text = (target as HTMLInputElement).value
    redraw()
  }
  return section(
    "services",
    "Request rates and latency",
    latencyHint,
    as && h("p", {}, "Choose a service to call as ", h("b", {}, as), "."),
    (own.length > unfilteredMax || filter.text !== "") &&
      h("input", {
        type: "search",
        value: filter.text,
        placeholder: "Find a service",
        "aria-label": "Find a service",
        oninput
      }),
    own.length === 0
      ? empty(
          "No node offers a service.",
          "Your program's services, queries and mutations appear here."
        )
      : matching.length === 0
        ? h("p", { role: "status" }, `No service has "${filter.text}" in its name.`)
        : h("div", { class: "numbers" }, tableOf("Your services", matching)),
    builtIn.length > 0 &&
      folded(
        `Built-in services (${builtIn.length})`,
        h("div", { class: "numbers" }, tableOf("Built-in services", builtIn))
      )
  )
}

const badges = ({ kind, needsUser, versions }: ServiceRow) => [
  kind !== "service" && badge(kind),
  needsUser && badge("needs a user"),
  versions > 1 && badge(`${versions} versions`, "warning")
]

const row = (service: ServiceRow, scale: number, as: string | undefined) => {
  const { calls, errors, isFailing, name, p50Ms, p99Ms } = service
  const totals = errorTotalsOf(service)
  return h(
    "tr",
    { key: name },
    cell(link(name, href(["services", name], { as })), ...badges(service)),
    cell(number(calls.at(-1))),
    sparkline("Calls/s", calls, scale, errors),
    h(
      "td",
      {
        class: isFailing ? "over" : undefined,
        title: totals ? `Since the nodes started: ${totals}` : undefined
      },
      number(errors.at(-1))
    ),
    cell(millis(p50Ms)),
    cell(millis(p99Ms))
  )
}

const errorTotalsOf = ({ errorTotals }: ServiceRow) =>
  errorTotals.map(([type, count]) => `${number(count)} ${type}`).join(", ")

const serviceSection = (service: ServiceRow, back: View) => {
  const { calls, errors, isFailing, name, p50Ms, p99Ms } = service
  const scale = scaleOf([calls], scaleTopMin)
  const totals = errorTotalsOf(service)
  return section(
    "service",
    name,
    latencyHint,
    h(
      "div",
      { class: "tools" },
      ...badges(service),
      link("Show failures", href(["failures"], { service: name })),
      back
    ),
    h(
      "dl",
      { class: "figures" },
      figure("Calls/s", number(calls.at(-1))),
      figure("Errors/s", number(errors.at(-1)), isFailing),
      figure("p50", millis(p50Ms)),
      figure("p99", millis(p99Ms)),
      figure(`Calls/s, up to ${number(scale)}`, lineChart("Calls/s", calls, scale, errors))
    ),
    totals && h("p", {}, `Errors since the nodes started: ${totals}`)
  )
}

const callSection = (
  status: Status,
  service: ServiceRow,
  form: CallForm,
  readShapes: () => Shapes | undefined,
  as: string | undefined
) => {
  const { name, needsUser } = service
  const obstacle = needsUser
    ? !status.allowsEdits &&
      `This service needs a user. To call it as one, start the dashboard with the option allowEdits, or with --allow-edits. Or run: distri call ${name} --user JSON`
    : !status.allowsCalls &&
      "This dashboard is read-only. To call services, start it with the option allowCalls, or with --allow-calls."
  const formView = (shapes: Shapes | undefined) => {
    if (shapes === undefined) return [muted("Reading…")]
    const shape = shapes.services.find((each) => each.name === name)
    const takesUser = status.allowsEdits && (needsUser || shape?.user !== undefined)
    return form.view(shape?.payload, takesUser ? { as } : undefined)
  }
  // With a key of its own, no service inherits the payload of the previous one.
  return h(
    "div",
    { key: `call ${name}` },
    section("call", "Call", "", ...(obstacle ? [muted(obstacle)] : formView(readShapes())))
  )
}
