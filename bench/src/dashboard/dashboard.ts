/** Measures what the dashboard costs a node under load. Use `--ms 2000`, so that a run spans one poll. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { clientAndServerCpu, p99, perSecond } from "../metrics.ts"

export const dashboard: Benchmark = {
  name: "dashboard",
  title: "Requests to a node that serves an open dashboard page",
  loads: [64],
  warmUpOperations: 100_000,
  metrics: [perSecond("requests/s"), p99, ...clientAndServerCpu],
  contenders: [
    ["distri", contenderUrl(import.meta.url, "distri", { page: "open" })],
    ["no page open", contenderUrl(import.meta.url, "distri")],
    ["no dashboard", contenderUrl(import.meta.url, "../request/distri")]
  ]
}
