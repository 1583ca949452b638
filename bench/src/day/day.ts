/**
 * Defines the benchmark `day`: a busy day of `examples/helpdesk`, on one node or three behind nginx.
 *
 * Pages follow what the help desk's page follows, and together make ten writes and one search a second. In each scene
 * something else happens beside that, and the benchmark measures what the pages notice. After each scene it checks
 * every page and every acknowledged write, and fails if one is wrong.
 */
import { type Benchmark, contenderUrl, type Metric } from "../Benchmark.ts"
import { checkoutsOf, choose, exitWithError, oneOf } from "../flags.ts"
import { extraMetric } from "../metrics.ts"
import { ownerNames } from "./heapOwners.ts"

export interface Options {
  readonly tickets: number
  /** "1" or "3". */
  readonly nodes: string
  /** "embedded" or "postgres". */
  readonly engine: string
  readonly steadyMs: number
  /** They run during each scene, but not while the tickets are stored or the pages are checked. */
  readonly busyLoops?: number
  /** Names from `sceneNames`, with commas. Default: all but `heap`, and for one node, `deploy`. */
  readonly scenes: string | undefined
  /** Another installed checkout, which runs its own help desk as the second contender. */
  readonly against: string | undefined
}

/** In their order. The steady day always comes first, since the others are compared with it. */
export const sceneNames = [
  "reports",
  "searches",
  "subscriptions",
  "sign-ins",
  "failover",
  "deploy",
  "heap",
  "idle"
] as const
export type SceneName = (typeof sceneNames)[number]

const less = (key: string, name: string) => extraMetric(key, name, "less")

const disturbance = (scene: SceneName, name: string): ReadonlyArray<Metric> => [
  less(`${scene}.liveP50Ms`, `beside ${name}: others' live p50, ms`),
  less(`${scene}.liveP90Ms`, "  p90, ms"),
  less(`${scene}.liveP99Ms`, "  p99, ms"),
  {
    name: "  times the steady day's",
    compute: ({ extraMetrics }) =>
      extraMetrics![`${scene}.liveP99Ms`]! / extraMetrics!["steady.liveP99Ms"]!
  },
  less(`${scene}.writeP99Ms`, "  their writes, p99, ms"),
  extraMetric(`${scene}.failures`, "  their failed calls"),
  extraMetric(`${scene}.newLeaders`, "  new leaders"),
  extraMetric(`${scene}.served`, "  served"),
  extraMetric(`${scene}.refused`, "  refused")
]

const perWrite = (key: string, name: string): Metric => ({
  name,
  better: "less",
  compute: ({ extraMetrics }) => extraMetrics![key]! / extraMetrics!["steady.writes"]!
})

const steadyMetrics: ReadonlyArray<Metric> = [
  less("steady.liveP50Ms", "the steady day: a live result, p50, ms"),
  less("steady.liveP90Ms", "  p90, ms"),
  less("steady.liveP99Ms", "  p99, ms"),
  less("steady.writeP50Ms", "  a write, p50, ms"),
  less("steady.writeP99Ms", "  p99, ms"),
  extraMetric("steady.failures", "  failed calls"),
  less("steady.cpuPercent", "  all nodes, % of a core"),
  less("steady.longestStallMs", "  longest stall of a node, ms"),
  extraMetric("steady.majorCollections", "  major collections, at least"),
  perWrite("steady.runs", "  for one write: runs of live queries"),
  perWrite("steady.frames", "    frames to the pages"),
  perWrite("steady.bytes", "    bytes to the pages"),
  less("steady.residentMb", "  resident memory of a node, MB")
]

/** PostgreSQL has no such limit. */
const capacity = extraMetric("steady.ticketsMax", "  tickets that fit by default", "more")

const metricsByScene: Record<SceneName, ReadonlyArray<Metric>> = {
  reports: disturbance("reports", "32 reports"),
  searches: disturbance("searches", "32 searches"),
  subscriptions: disturbance("subscriptions", "5,000 subscriptions"),
  "sign-ins": disturbance("sign-ins", "100 sign-ins"),
  failover: [
    less("failover.liveAgainMs", "kill -9 of the leader: all pages are live again, ms"),
    less("failover.restartCpuMs", "  its restart, processor, ms"),
    less("failover.residentMb", "  its resident memory then, MB"),
    extraMetric("failover.failures", "  failed calls")
  ],
  deploy: [
    less("deploy.ms", "a rolling restart, ms"),
    extraMetric("deploy.failures", "  failed calls"),
    less("deploy.busiestPercent", "  subscriptions on the busiest node a minute later, %")
  ],
  heap: ownerNames.flatMap((owner) => [
    less(`heap.${owner}, MB`, `the heap: ${owner}, MB`),
    less(`heap.${owner}, objects`, "  objects")
  ]),
  idle: [less("idle.cpuPercent", "without pages: the busiest node, % of a core")]
}

const chooseScenes = ({ nodes, scenes }: Options): ReadonlyArray<SceneName> => {
  const isPossible = (scene: SceneName) => scene !== "deploy" || nodes !== "1"
  if (scenes === undefined) return sceneNames.filter((each) => each !== "heap" && isPossible(each))
  const chosen = sceneNames.filter(choose("scene", scenes, ["steady", ...sceneNames]))
  return chosen.every(isPossible) ? chosen : exitWithError("the scene deploy needs --nodes 3")
}

export const day = (options: Options): Benchmark => {
  const { against, busyLoops = 0, engine, nodes, steadyMs, tickets } = options
  oneOf("nodes", nodes, ["1", "3"])
  oneOf("engine", engine, ["embedded", "postgres"])
  const chosen = chooseScenes(options)
  const shared = {
    engine,
    nodes,
    scenes: chosen.join(),
    steadyMs: String(steadyMs),
    busyLoops: String(busyLoops)
  }
  const contender = (name: string, checkout: string) =>
    [name, contenderUrl(import.meta.url, "distri", { checkout, ...shared })] as const
  return {
    name: "day",
    title: `A busy day of the help desk${busyLoops > 0 ? `, beside ${busyLoops} busy loops` : ""}`,
    loadLabel: "tickets, and a page for each 100",
    loads: [tickets],
    rounds: 1,
    warmUpRounds: 0,
    hasRowPerMetric: true,
    mustSucceed: true,
    metrics: [
      ...steadyMetrics,
      ...(engine === "embedded" ? [capacity] : []),
      ...chosen.flatMap((scene) => metricsByScene[scene])
    ],
    contenders: checkoutsOf(against).map(([name, checkout]) => contender(name, checkout))
  }
}
