/** Asks the server for the cloud's status, for as long as the tab is visible and logged in. */
import type { Status, Verdict } from "../protocol/api.ts"
import { redraw } from "./dom.ts"
import { time } from "./format.ts"
import { requestJson, sleep, Unauthorized } from "./http.ts"
import { transitionVerdict } from "./transition.ts"

const requestTimeoutMs = 6000
const retryDelayMs = 1000
/** The server polls the cloud again in `nextInMs`. The page waits this much longer for its next request. */
const pollMarginMs = 10
/** A server that is away for longer has ended, and is not restarting with its nodes. */
const restartMaxMs = 90_000

/** The latest status, and the error of the latest poll if that has failed. */
export const live: { status?: Status; error?: Error | undefined } = {}

export const needsLogin = () => live.error instanceof Unauthorized

export const pollUntilUnauthorized = async () => {
  live.error = undefined
  while (true) {
    try {
      const signal = AbortSignal.timeout(requestTimeoutMs)
      live.status = await requestJson<Status>("status", {}, { signal })
      live.error = undefined
    } catch (error) {
      live.error = error as Error
    }
    redraw()
    if (needsLogin()) return
    await sleep(live.error ? retryDelayMs : live.status!.nextInMs + pollMarginMs)
    await untilVisible()
  }
}

/** A forgotten tab must not keep the nodes busy (DA27). */
const untilVisible = async () => {
  while (document.hidden)
    await new Promise((resolve) =>
      document.addEventListener("visibilitychange", resolve, { once: true })
    )
}

export const currentVerdict = (): Verdict => {
  const { error, status } = live
  const transition = status?.supervisor?.transition
  if (transition && Date.now() - status.atMs < restartMaxMs) return transitionVerdict(transition)
  if (error === undefined)
    return status?.verdict ?? { level: "unknown", summary: "Connecting…", detail: "" }
  return {
    level: "unknown",
    summary: "This page cannot reach its server.",
    detail: status
      ? `The cloud may be healthy. The data below is from ${time(status.atMs)}.`
      : error.message
  }
}
