/** Benchmarks presence against the least that could do it: one process that relays WebSocket messages. */
import { setTimeout as sleep } from "node:timers/promises"
import { type Benchmark, contenderUrl, type Load } from "../Benchmark.ts"
import { summarize } from "../closedLoop.ts"
import { cpuByProcess, extraMetric, p50, p99, perSecond } from "../metrics.ts"

const [pages, rooms] = [1000, 100]

export const presence: Benchmark = {
  name: "presence",
  title: `From a change to the others' pages, with ${pages} pages in ${rooms} rooms`,
  metrics: [p99, p50, perSecond("seen/s"), extraMetric("entries", "log entries"), ...cpuByProcess],
  loads: [pages / 4, pages / 2, pages],
  loadLabel: "changes a second",
  durationMs: 5000,
  rounds: 3,
  contenders: [
    ["Distri", contenderUrl(import.meta.url, "distri")],
    ["a relay on ws", contenderUrl(import.meta.url, "relay")]
  ]
}

/** Connects a page, and returns its setter. A state is the time at which it was due. */
type Open = (
  id: string,
  room: number,
  onSeen: (state: number) => void
) => Promise<(state: number) => void>

/** All pages run in this process. `version` is that of the log. */
export const drive = async (open: Open, version = async () => 0) => {
  let latenciesMs: Array<number> = []
  const onSeen = (dueMs: number) => void latenciesMs.push(performance.now() - dueMs)
  const setters: Array<(state: number) => void> = []
  while (setters.length < pages) {
    const batch = Array.from({ length: rooms }, (_, room) =>
      open(`u${setters.length + room}`, room, onSeen)
    )
    setters.push(...(await Promise.all(batch)))
  }
  return async ({ durationMs, inFlight: rate }: Load) => {
    const [before, startMs] = [await version(), performance.now()]
    latenciesMs = []
    for (let n = 0; n < (rate * durationMs) / 1000; n++) {
      const dueMs = startMs + (n * 1000) / rate
      while (performance.now() < dueMs) await sleep(1)
      setters[n % pages]!(dueMs)
    }
    for (let seen = -1; seen < latenciesMs.length; await sleep(300)) seen = latenciesMs.length
    const extraMetrics = { entries: (await version()) - before }
    return {
      ...summarize(latenciesMs, latenciesMs.length, startMs),
      seconds: durationMs / 1000,
      extraMetrics
    }
  }
}
