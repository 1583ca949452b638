/**
 * Benchmarks replicated writes, reads, catch-up and failover. Writes are compared with etcd, JetStream,
 * Redis and PostgreSQL.
 */
import { type Benchmark, type Metric, contenderUrl } from "../Benchmark.ts"
import { cpu, cpuByNode, p50, p99, perSecond } from "../metrics.ts"
import type { Storage } from "../programs.ts"

const perOperation = [perSecond(), p50, p99, cpu]

const seconds: Metric = { name: "seconds", better: "less", of: ({ seconds }) => seconds }
const outageMs: Metric = {
  name: "ms until answered",
  better: "less",
  of: ({ seconds }) => seconds * 1000
}
/** A metric that a run reports under `key` in `Run.seen`. */
const extraMetric = (key: string, name: string, better: "more" | "less"): Metric => ({
  name,
  better,
  of: ({ seen }) => seen![key]!
})

const module = (file: string, options: Readonly<Record<string, string>>) =>
  contenderUrl(import.meta.url, file, options)

/** By default JetStream acknowledges writes before it syncs them, so both settings are measured. */
const jetStream: Readonly<Record<Storage, Benchmark["contenders"]>> = {
  disk: [
    ["JetStream, syncs every 2 min", module("nats", { storage: "disk" })],
    ["JetStream, syncs each write", module("nats", { storage: "disk", sync: "always" })]
  ],
  memory: [["JetStream, 3 replicas", module("nats", { storage: "memory" })]]
}

const writeBenchmark = (storage: Storage, title: string): Benchmark => ({
  name: `log-${storage}`,
  title,
  warmUpOperations: 20_000,
  metrics: [...perOperation, ...cpuByNode],
  inFlight: [1, 64, 256],
  contenders: [
    ["distri, 3 nodes", module("distri", { storage })],
    ["etcd, 3 nodes", module("etcd", { storage })],
    ...jetStream[storage],
    ["Redis, one server", module("redis", { storage })],
    ["PostgreSQL, one server", module("postgres", { storage })]
  ]
})

/** One benchmark per storage, so that two clouds never compete for the machine. */
const growthBenchmark = (storage: Storage): Benchmark => ({
  name: `log-growth-${storage}`,
  title: `Writes at 64 in flight, by the number of nodes, ${storage}`,
  load: "nodes",
  metrics: perOperation,
  inFlight: [1, 3, 5, 7],
  contenders: [["distri", module("growth", { storage })]]
})

const failoverBenchmark = (name: string, signal: NodeJS.Signals, title: string): Benchmark => ({
  name: `failover-${name}`,
  title,
  load: "nodes",
  metrics: [
    outageMs,
    extraMetric("longestMs", "longest write, ms", "less"),
    extraMetric("failed", "failed", "less")
  ],
  inFlight: [3],
  rounds: 20,
  contenders: (["disk", "memory"] as const).map((storage) => [
    storage,
    module("failover", { storage, signal })
  ])
})

export const log: ReadonlyArray<Benchmark> = [
  writeBenchmark("disk", "Writes of 200 bytes, on the disks of a majority"),
  writeBenchmark("memory", "Writes of 200 bytes, in the memories of a majority"),
  {
    name: "log-read",
    title: "Reads by id through the client (each ratio: of local reads)",
    metrics: perOperation,
    inFlight: [1, 64],
    warmUpOperations: 20_000,
    contenders: [
      ...["local", "session", "bounded", "linearizable"].map(
        (consistency) => [`distri, ${consistency}`, module("read", { consistency })] as const
      ),
      ["Redis, GET", module("../database/redis", { task: "get" })]
    ]
  },
  {
    name: "log-read-linearizable",
    title: "Linearizable reads by id through the client",
    metrics: perOperation,
    inFlight: [1, 64],
    warmUpOperations: 20_000,
    contenders: [
      ["distri, 3 nodes", module("read", { consistency: "linearizable" })],
      ["etcd, 3 nodes", module("etcdRead", {})]
    ]
  },
  growthBenchmark("disk"),
  growthBenchmark("memory"),
  {
    name: "log-catch-up",
    title: "A fourth node joins while others write",
    load: "MB in the cloud",
    metrics: [
      seconds,
      perSecond("MB per second"),
      extraMetric("keptPercent", "writes kept, %", "more")
    ],
    inFlight: [100],
    contenders: ["1", "64"].map((writers) => [
      `${writers} in flight`,
      module("catchUp", { storage: "disk", writers })
    ])
  },
  failoverBenchmark("kill", "SIGKILL", "The leader is killed"),
  failoverBenchmark("term", "SIGTERM", "The leader is asked to stop")
]
