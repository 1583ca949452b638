/** The dashboard's pages, and the bar that leads to them. */
import { openData } from "./data.ts"
import { h } from "./dom.ts"
import { openFailures } from "./failures.ts"
import { openHealth } from "./health.ts"
import { token } from "./http.ts"
import { logOut } from "./login.ts"
import { href, type OpenPage } from "./router.ts"
import { openServices } from "./services.ts"
import { openUsers } from "./users.ts"
import { button, empty, link } from "./widgets.ts"
import { openWork } from "./workflows.ts"

export interface Destination {
  readonly title: string
  readonly open: OpenPage
  /** Whether the page draws the status, which "Freeze tables" holds still. */
  readonly canFreeze?: true
}

const destinations = new Map<string, Destination>([
  ["health", { title: "Health", open: openHealth, canFreeze: true }],
  ["data", { title: "Data", open: openData }],
  ["failures", { title: "Failures", open: openFailures }],
  ["services", { title: "Services", open: openServices, canFreeze: true }],
  ["work", { title: "Work", open: openWork, canFreeze: true }],
  ["users", { title: "Users", open: openUsers }]
])

const notFound: Destination = {
  title: "Page not found",
  open: () => ({
    view: (_status, { page }) => [
      empty(
        `There is no page "${page}".`,
        "Check the address, or start at ",
        link("Health", href(["health"])),
        "."
      )
    ]
  })
}

export const destinationOf = (page: string) => destinations.get(page) ?? notFound

/** SVG outlines: a pulse, a cylinder, a triangle, a pair of brackets, a clock and a person. */
const outlines: Readonly<Record<string, string>> = {
  health: "M2 10h3.5L8 4l4 12 2.5-6H18",
  data: "M4 5c0-3.2 12-3.2 12 0S4 8.2 4 5v10c0 3.2 12 3.2 12 0V5M4 10c0 3.2 12 3.2 12 0",
  failures: "M10 3 18 16.5H2zM10 8.5v3.5m0 2v.2",
  services: "M6.5 6 2.5 10l4 4m7-8 4 4-4 4M11.3 4 8.7 16",
  work: "M2.5 10a7.5 7.5 0 1 0 15 0 7.5 7.5 0 1 0-15 0M10 6v4l3 2",
  users: "M6.5 6.5a3.5 3.5 0 1 0 7 0 3.5 3.5 0 1 0-7 0M3.5 17.5c0-6 13-6 13 0"
}

export const navigationBar = (currentPage: string, cluster: string | undefined) =>
  h(
    "nav",
    { id: "pages", "aria-label": "Pages" },
    h("p", { class: "brand" }, h("b", {}, "Distri"), h("small", { title: cluster }, cluster)),
    h(
      "ul",
      {},
      ...Array.from(destinations, ([page, { title }]) =>
        h(
          "li",
          {},
          h(
            "a",
            { href: href([page]), "aria-current": page === currentPage ? "page" : undefined },
            h(
              "svg",
              { viewBox: "0 0 20 20", "aria-hidden": true },
              h("path", { d: outlines[page] })
            ),
            title
          )
        )
      )
    ),
    token.get() !== null && button("Log out", logOut)
  )
