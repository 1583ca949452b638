/** The fault injection panel of `distri dev`, and the list of events. */
import type { Status } from "../protocol/api.ts"
import type { Action, SupervisorStatus } from "../protocol/Supervisor.ts"
import { h } from "./dom.ts"
import { time } from "./format.ts"
import { requestJson } from "./http.ts"
import { button, errorMessage, icon, muted, section } from "./widgets.ts"

/** The error of the last action. `button` redraws the page when an action has ended. */
let faultError: string | undefined

/** Returns undefined if the dashboard has no supervisor, which injects the faults. */
export const faultsSection = (
  { leader, supervisor }: Status,
  onChange: (supervisor: SupervisorStatus) => void
) => {
  if (supervisor === undefined) return undefined
  const post = async (path: string, query: Record<string, string>) => {
    faultError = undefined
    await requestJson<SupervisorStatus>(path, query, { method: "POST" }).then(
      onChange,
      ({ message }: Error) => (faultError = message)
    )
  }
  const perform = async (node: string, action: Action) => {
    await post("fault", { node, action })
    // Move the focus to the row. If the focus stayed on the button that replaces the pressed one, a second
    // Enter would undo the action.
    document.getElementById(`fault-${node}`)?.focus()
  }
  const items = supervisor.processes.map(({ actions, name, state }) =>
    h(
      "li",
      { key: name, id: `fault-${name}`, tabindex: -1 },
      h(
        "span",
        {},
        `${name} `,
        state === "running" ? name === leader && h("b", {}, "leader") : muted(state)
      ),
      ...actions.map((action) =>
        button(action, () => perform(name, action), {
          key: action,
          "aria-label": `${action} ${name}`
        })
      )
    )
  )
  const { otherCount, transition } = supervisor
  const resize =
    otherCount !== undefined &&
    button(
      otherCount === 1 ? "Run one node" : `Run ${otherCount} nodes`,
      () => post("resize", { count: String(otherCount) }),
      { "aria-disabled": transition !== undefined }
    )
  return section(
    "faults",
    "Faults",
    "only in distri dev",
    h("ol", {}, ...items),
    resize && h("p", { class: "tools" }, resize, muted("Data is preserved.")),
    errorMessage(faultError)
  )
}

export const eventsSection = ({ events, sinceMs }: Status) => {
  const items = events.map(({ atMs, level, text }) =>
    h("li", {}, muted(time(atMs)), icon(level), h("span", {}, text))
  )
  return section(
    "events",
    "Recent events",
    `since ${time(sinceMs)}`,
    items.length === 0
      ? muted("Nothing yet.")
      : h("ol", { tabindex: 0, "aria-label": "Events" }, ...items)
  )
}
