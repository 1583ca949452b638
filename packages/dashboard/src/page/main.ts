/** The entry point of the dashboard: opens the page that the address names, and draws the frame around it. */
import { h, mount, redraw, type View } from "./dom.ts"
import { frozen } from "./freeze.ts"
import { showInTab, statusTools, verdictBand } from "./header.ts"
import { loginView, takeTokenFromLink } from "./login.ts"
import { destinationOf, navigationBar } from "./navigation.ts"
import { currentVerdict, live, needsLogin, pollUntilUnauthorized } from "./poll.ts"
import { currentRoute, followAddress, type Page, type Route } from "./router.ts"
import { errorMessage, preformatted } from "./widgets.ts"

let open: { name: string; page: Page; controller: AbortController } | undefined

const closePage = () => {
  const closing = open
  open = undefined
  closing?.controller.abort()
}

/** A page opens with the first status, so that it sends nothing before a login. */
const pageView = (route: Route): ReadonlyArray<View> => {
  if (open?.name !== route.page) closePage()
  if (live.status === undefined) return []
  const destination = destinationOf(route.page)
  try {
    if (open === undefined) {
      const controller = new AbortController()
      open = { name: route.page, controller, page: destination.open(controller.signal) }
    }
    return open.page.view((destination.canFreeze && frozen.status) || live.status, route)
  } catch (error) {
    // One broken page must not take the verdict and the other pages with it.
    reportError(error)
    return [errorMessage(`This page has a bug. Please report it: ${String(error)}`)]
  }
}

const focusHeading = () => document.querySelector("h1")?.focus({ preventScroll: true })

/** The fragment holds the address, so the skip link must not change it. */
const skip = (event: Event) => {
  event.preventDefault()
  focusHeading()
}

const consoleView = (): ReadonlyArray<View> => {
  const { status } = live
  if (needsLogin()) {
    closePage()
    showInTab("Log in", undefined, status?.cluster)
    return [loginView()]
  }
  const route = currentRoute()
  const { canFreeze, title } = destinationOf(route.page)
  const verdict = currentVerdict()
  showInTab(route.path[0] ? `${route.path[0]} · ${title}` : title, verdict, status?.cluster)
  const problem = status?.supervisor?.problem
  return [
    h("a", { id: "skip", href: "#heading", onclick: skip }, "Skip to the content"),
    navigationBar(route.page, status?.cluster),
    verdictBand(verdict, status),
    h(
      "main",
      // With a key of its own, no page inherits the fields of the previous one.
      { key: `page ${route.page}` },
      problem && h("div", { id: "problem", role: "alert" }, preformatted(problem)),
      h(
        "div",
        { class: "heading" },
        h("h1", { id: "heading", tabindex: -1 }, title),
        canFreeze && status && statusTools(status)
      ),
      ...pageView(route)
    )
  ]
}

/** Marks the current entry of the history, and returns whether it is new: not reached by Back or Forward. */
const markVisit = () => {
  const isNew = history.state === null
  if (isNew) history.replaceState("visited", "")
  return isNew
}

const onAddressChanged = ({ oldURL }: HashChangeEvent) => {
  // If a link with a token is opened in this tab, only the fragment changes, and the browser does not reload.
  if (takeTokenFromLink(new URL(oldURL).hash)) return location.reload()
  followAddress()
  const isNew = markVisit()
  const isOtherPage = open?.name !== currentRoute().page
  const focused = document.activeElement
  redraw()
  // Within a page the focus stays, unless its element has gone (DA26).
  if (!isOtherPage && (focused?.isConnected || document.activeElement !== document.body)) return
  if (isNew) scrollTo(0, 0)
  focusHeading()
}

takeTokenFromLink()
followAddress()
markVisit()
addEventListener("hashchange", onAddressChanged)
document.addEventListener("visibilitychange", redraw)
mount(consoleView)
void pollUntilUnauthorized()
