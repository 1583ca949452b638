/** The entry point of the page: logs in, polls the server, and lays out the sections. */
import type { Status, Verdict } from "../internal/api.ts"
import { collectionsSection } from "./collections.ts"
import { h, mount, redraw } from "./dom.ts"
import { time } from "./format.ts"
import { frozen } from "./freeze.ts"
import { keyFigures, showInTab, verdictBand } from "./header.ts"
import { requestJson, sleep, token, Unauthorized } from "./http.ts"
import { indexesBand } from "./indexes.ts"
import { nodesSection } from "./nodes.ts"
import { serversSection } from "./servers.ts"
import { servicesSection } from "./services.ts"
import { eventsSection, faultsSection } from "./sidebar.ts"
import { errorMessage, form, preformatted } from "./widgets.ts"
import { workflowsSection } from "./workflows.ts"

const requestTimeoutMs = 6000
const retryDelayMs = 1000
/** The server polls the cloud again in `nextInMs`. The page waits this much longer for its next request. */
const pollMarginMs = 10

let status: Status | undefined
let pollError: Error | undefined

const pollUntilUnauthorized = async () => {
  pollError = undefined
  while (true) {
    try {
      status = await requestJson<Status>(
        "status",
        {},
        { signal: AbortSignal.timeout(requestTimeoutMs) }
      )
      pollError = undefined
    } catch (error) {
      pollError = error as Error
    }
    redraw()
    if (pollError instanceof Unauthorized) return
    await sleep(pollError ? retryDelayMs : status!.nextInMs + pollMarginMs)
  }
}

const currentVerdict = (): Verdict => {
  if (pollError === undefined)
    return status?.verdict ?? { level: "unknown", summary: "Connecting…", detail: "" }
  return {
    level: "unknown",
    summary: "This page cannot reach its server.",
    detail: status
      ? `The cloud may be healthy. The data below is from ${time(status.atMs)}.`
      : pollError.message
  }
}

const logIn = (data: FormData) => {
  token.set(String(data.get("token")))
  void pollUntilUnauthorized()
}

const loginView = () =>
  h(
    "main",
    { key: "login", id: "login" },
    h("h1", {}, "Log in to the dashboard"),
    form(
      logIn,
      h(
        "label",
        {},
        "Token",
        h("input", {
          name: "token",
          type: "password",
          autocomplete: "current-password",
          required: true,
          autofocus: true
        })
      ),
      h("button", {}, "Log in")
    ),
    token.get() !== null &&
      errorMessage("This token is wrong. Use the one that the dashboard was started with.")
  )

/** `shown` is the same as `live`, unless the user has frozen the display (`freeze.ts`). */
const cloudView = (live: Status, shown: Status) =>
  h(
    "main",
    {},
    live.supervisor?.problem &&
      h("div", { id: "problem", role: "alert" }, preformatted(live.supervisor.problem)),
    keyFigures(shown),
    h(
      "div",
      { class: "sections" },
      nodesSection(shown),
      workflowsSection(shown),
      indexesBand(shown),
      servicesSection(shown),
      collectionsSection(shown),
      h(
        "div",
        { class: "side" },
        serversSection(shown),
        faultsSection(live, (supervisor) => (status = { ...status!, supervisor })),
        eventsSection(shown)
      )
    )
  )

/** `distri dashboard` puts the token into the fragment of its link, which is never sent to a server. */
const takeTokenFromLink = () => {
  const linkToken = new URLSearchParams(location.hash.slice(1)).get("token")
  if (linkToken === null) return
  token.set(linkToken)
  history.replaceState(null, "", location.pathname)
}

takeTokenFromLink()
// If a link with a token is opened in this tab, only the fragment changes, and the browser does not reload.
addEventListener("hashchange", () => location.reload())
mount(() => {
  const verdict = currentVerdict()
  const needsLogin = pollError instanceof Unauthorized
  showInTab(needsLogin ? { ...verdict, summary: "Log in" } : verdict, status?.cluster)
  return needsLogin
    ? [loginView()]
    : [verdictBand(verdict, status), status && cloudView(status, frozen.status ?? status)]
})
void pollUntilUnauthorized()
