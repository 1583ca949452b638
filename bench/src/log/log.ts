/**
 * Benchmarks replicated writes, reads, catch-up and failover. Writes are compared with etcd, JetStream,
 * Redis, PostgreSQL and a minimal Node.js program.
 */
import { type Benchmark, type Metric, contenderUrl } from "../Benchmark.ts"
import { cpu, cpuByNode, extraMetric, p50, p99, perSecond } from "../metrics.ts"
import type { Storage } from "../programs.ts"

const operationMetrics = [perSecond(), p50, p99, cpu]

const duration: Metric = { name: "seconds", better: "less", compute: ({ seconds }) => seconds }
/** A failover run reports the length of the outage as its `seconds`. */
const outageMs: Metric = {
  name: "outage, ms",
  better: "less",
  compute: ({ seconds }) => seconds * 1000
}

/** The URL of a contender's module, relative to this folder, with `options` as its query string. */
const moduleUrl = (file: string, options: Readonly<Record<string, string>>) =>
  contenderUrl(import.meta.url, file, options)

/** By default JetStream acknowledges writes before it syncs them, so both settings are measured. */
const jetStreamContenders: Readonly<Record<Storage, Benchmark["contenders"]>> = {
  disk: [
    ["JetStream, syncs every 2 min", moduleUrl("nats", { storage: "disk" })],
    ["JetStream, syncs each write", moduleUrl("nats", { storage: "disk", sync: "always" })]
  ],
  memory: [["JetStream, 3 replicas", moduleUrl("nats", { storage: "memory" })]]
}

const writeBenchmark = (storage: Storage, title: string): Benchmark => ({
  name: `log-${storage}`,
  title,
  warmUpOperations: 100_000,
  metrics: [...operationMetrics, ...cpuByNode],
  loads: [1, 64, 256],
  contenders: [
    ["distri, 3 nodes", moduleUrl("distri", { storage })],
    ["minimal Node.js, 3 nodes", moduleUrl("minimal", { storage })],
    ["etcd, 3 nodes", moduleUrl("etcd", { storage })],
    ...jetStreamContenders[storage],
    ["Redis, one server", moduleUrl("redis", { storage })],
    ["PostgreSQL, one server", moduleUrl("postgres", { storage })]
  ]
})

/** One benchmark per storage, so that two clouds never compete for the machine. */
const cloudSizeBenchmark = (storage: Storage): Benchmark => ({
  name: `log-cloud-size-${storage}`,
  title: `Writes at 64 in flight, by the number of nodes, ${storage}`,
  loadLabel: "nodes",
  metrics: operationMetrics,
  loads: [1, 3, 5, 7],
  contenders: [["distri", moduleUrl("cloudSize", { storage })]]
})

const failoverBenchmark = (name: string, signal: NodeJS.Signals, title: string): Benchmark => ({
  name: `failover-${name}`,
  title,
  loadLabel: "nodes",
  metrics: [
    outageMs,
    extraMetric("longestMs", "longest write, ms", "less"),
    extraMetric("failed", "failed", "less")
  ],
  loads: [3],
  rounds: 20,
  contenders: (["disk", "memory"] as const).map((storage) => [
    storage,
    moduleUrl("failover", { storage, signal })
  ])
})

export const log: ReadonlyArray<Benchmark> = [
  writeBenchmark("disk", "Writes of 200 bytes, on the disks of a majority"),
  writeBenchmark("memory", "Writes of 200 bytes, in memory on a majority"),
  {
    name: "log-read",
    title: "Reads by id through the client (ratios are relative to local reads)",
    metrics: operationMetrics,
    loads: [1, 64],
    warmUpOperations: 20_000,
    contenders: [
      ...["local", "session", "bounded", "linearizable"].map(
        (consistency) => [`distri, ${consistency}`, moduleUrl("read", { consistency })] as const
      ),
      ["Redis, GET", moduleUrl("../database/redis", { task: "get" })]
    ]
  },
  {
    name: "log-read-linearizable",
    title: "Linearizable reads by id through the client",
    metrics: operationMetrics,
    loads: [1, 64],
    warmUpOperations: 20_000,
    contenders: [
      ["distri, 3 nodes", moduleUrl("read", { consistency: "linearizable" })],
      ["etcd, 3 nodes", moduleUrl("etcdRead", {})]
    ]
  },
  cloudSizeBenchmark("disk"),
  cloudSizeBenchmark("memory"),
  {
    name: "log-catch-up",
    title: "A fourth node joins while others write",
    loadLabel: "MB in the cloud",
    metrics: [
      duration,
      perSecond("MB per second"),
      extraMetric("writeRatePercent", "write rate, % of before", "more")
    ],
    loads: [100],
    contenders: ["1", "64"].map((writers) => [
      `${writers} in flight`,
      moduleUrl("catchUp", { storage: "disk", writers })
    ])
  },
  failoverBenchmark("kill", "SIGKILL", "The leader is killed"),
  failoverBenchmark("term", "SIGTERM", "The leader is asked to stop")
]
