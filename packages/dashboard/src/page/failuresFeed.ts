/** Polls for the failures that match some filters. After the first response, only what is new travels. */
import type { Failure, GatheredFailures } from "../protocol/api.ts"
import { redraw } from "./dom.ts"
import { requestJson, sleep } from "./http.ts"

export const shownMax = 200
const pollMs = 1000

export interface Feed {
  /** Newest first. Undefined until the first response. */
  failures: ReadonlyArray<Failure> | undefined
  missing: GatheredFailures["missing"]
  error: string | undefined
}

/** The result changes in place, until `signal` aborts. An empty filter is left out. */
export const followFailures = (filters: Record<string, string>, signal: AbortSignal): Feed => {
  const feed: Feed = { failures: undefined, missing: [], error: undefined }
  const query = Object.fromEntries(Object.entries(filters).filter(([, value]) => value !== ""))
  let cursors: GatheredFailures["cursors"] = {}
  const poll = async () => {
    const after = JSON.stringify(cursors)
    const next = await requestJson<GatheredFailures>("failures", { ...query, after }, { signal })
    // A repeat replaces the entry that has its id.
    const byId = new Map([...(feed.failures ?? []), ...next.failures].map((one) => [one.id, one]))
    feed.failures = [...byId.values()].toSorted((a, b) => b.atMs - a.atMs).slice(0, shownMax)
    feed.missing = next.missing
    feed.error = undefined
    cursors = next.cursors
  }
  const run = async () => {
    while (!signal.aborted) {
      if (!document.hidden || feed.failures === undefined)
        await poll().then(undefined, ({ message }: Error) => void (feed.error = message))
      if (signal.aborted) return
      redraw()
      await sleep(pollMs)
    }
  }
  void run()
  return feed
}
