/** Benchmarks the continuous backup on one node with a disk: the cost of shipping the log, and its replay. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import type { Options } from "../harness.ts"
import { extraMetric, p99, perSecond, serversCpu } from "../metrics.ts"

const contender = (mode: string) => contenderUrl(import.meta.url, "distri", { mode })

export const archive = ({ durationMs }: Options): ReadonlyArray<Benchmark> => [
  {
    name: "archive-shipping",
    title: "Mutations with and without continuous backup to a folder",
    metrics: [perSecond(), serversCpu, p99],
    loads: [64],
    // By default, a run is a little longer than the interval between two uploads.
    durationMs: 3 * durationMs,
    contenders: [
      ["continuous", contender("continuous")],
      ["scheduled only", contender("scheduled")]
    ]
  },
  {
    name: "archive-replay",
    title: "Replay of those mutations by a new process",
    metrics: [
      perSecond("replayed/s"),
      extraMetric("commitRate", "committed/s"),
      extraMetric("speedup", "replay/commit"),
      extraMetric("mutations", "mutations"),
      extraMetric("peakMegabytes", "peak RSS MB")
    ],
    loads: [1, 4],
    loadLabel: "times the log",
    durationMs: 6 * durationMs,
    rounds: 1,
    warmUpRounds: 0,
    contenders: [["Distri", contender("replay")]]
  }
]
