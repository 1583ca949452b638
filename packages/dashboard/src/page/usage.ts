/** The users and addresses that take the most of the nodes' time. */
import type { Status, Usage } from "../protocol/api.ts"
import { h } from "./dom.ts"
import { list, number } from "./format.ts"
import type { Reading } from "./reading.ts"
import { href } from "./router.ts"
import { cell, errorMessage, link, muted, scrollable, section, table } from "./widgets.ts"

const title = "Heaviest users"

export const usageSection = ({ services }: Status, { error, value }: Reading<Usage>) => {
  const { parties = [], unknownNodes = [] } = value ?? {}
  const rows = parties.map(({ party, service = "–", share, subscriptions }) =>
    h(
      "tr",
      { key: party },
      cell(party.startsWith("user ") ? link(party, href(["users", party.slice(5)])) : party),
      cell(
        services.some(({ name }) => name === service)
          ? link(service, href(["services", service]))
          : service
      ),
      h("td", { class: "number" }, share < 0.001 ? "< 0.1 %" : `${number(100 * share)} %`),
      h("td", { class: "number" }, number(subscriptions))
    )
  )
  return section(
    "usage",
    title,
    "in the last minute; 100 % is one fully busy node",
    errorMessage(error?.message),
    rows.length > 0
      ? scrollable(title, table(["Who", "Mostly in", "Time", "Live queries"], rows))
      : !error && unknownNodes.length === 0 && muted(value ? "No calls." : "Reading…"),
    unknownNodes.length > 0 &&
      h(
        "p",
        { class: "muted" },
        `No figures from ${list(unknownNodes)}. A node gives them only to a dashboard whose client has the option operator.`
      )
  )
}
