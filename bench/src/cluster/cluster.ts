/** Benchmarks Effect Cluster on Distri against Effect's own SQL storage and sockets, and against DBOS. */
import { type Benchmark, contenderUrl } from "../Benchmark.ts"
import { cpu, extraMetric, p50, perSecond } from "../metrics.ts"

const moduleUrl = (storage: "distri" | "postgres", operation: "message" | "workflow") =>
  contenderUrl(import.meta.url, "contender", { storage, operation })

export const cluster: Benchmark = {
  name: "cluster",
  title: "Three runners: persisted messages to entities, and how late a sleeping workflow wakes",
  loads: [1, 64],
  warmUpOperations: 10_000,
  warmUpRounds: 0,
  metrics: [perSecond("messages/s"), p50, extraMetric("lateMs", "wakes late, ms", "less")],
  contenders: [
    ["distri, 3 disks", moduleUrl("distri", "message")],
    ["PostgreSQL, one server", moduleUrl("postgres", "message")]
  ]
}

export const workflows: Benchmark = {
  name: "workflows",
  title: "Workflows of three steps that do nothing, each awaited by its caller",
  // The heavy load comes first, since a lone caller would take minutes to warm a node up.
  loads: [64, 1],
  warmUpOperations: 10_000,
  warmUpRounds: 0,
  metrics: [perSecond("workflows/s"), p50, cpu],
  contenders: [
    ["distri, 3 runners, 3 disks", moduleUrl("distri", "workflow")],
    ["Effect SQL, 3 runners, PostgreSQL", moduleUrl("postgres", "workflow")],
    ["DBOS, 1 process, PostgreSQL", contenderUrl(import.meta.url, "dbos")]
  ]
}

export const jobs: Benchmark = {
  name: "workflows-jobs",
  title: "Jobs that do nothing, offered one by one, until the last is stored as done",
  loads: [64, 256],
  warmUpOperations: 30_000,
  warmUpRounds: 0,
  metrics: [perSecond("jobs/s"), cpu],
  contenders: [
    ["distri, 3 nodes, 3 disks", contenderUrl(import.meta.url, "jobs")],
    ["graphile-worker, 1 process, PostgreSQL", contenderUrl(import.meta.url, "graphile")],
    ["pg-boss, 1 process, PostgreSQL", contenderUrl(import.meta.url, "pgBoss")],
    ["BullMQ, 1 process, Redis", contenderUrl(import.meta.url, "bullmq")]
  ]
}

export const queueLimits: Benchmark = {
  ...jobs,
  name: "queues-limits",
  title: "The same jobs in 10,000 groups with limits, against a queue without options",
  loads: [64],
  contenders: [
    ["distri, groups and limits", contenderUrl(import.meta.url, "jobs", { limits: "true" })],
    ["distri, no options", contenderUrl(import.meta.url, "jobs")]
  ]
}

export const queueSchedules: ReadonlyArray<Benchmark> = [
  {
    name: "queues-schedules-due",
    title:
      "Occurrences of 20,000 schedules that are due together, against jobs that are offered one by one",
    loads: [256],
    metrics: [perSecond("jobs/s")],
    contenders: [
      ["distri, schedules", contenderUrl(import.meta.url, "schedules")],
      ["distri, plain jobs", contenderUrl(import.meta.url, "jobs")]
    ]
  },
  {
    name: "queues-schedules-idle",
    title: "The CPU of an idle node, by the number of schedules that are not due",
    loads: [1],
    durationMs: 20_000,
    metrics: [extraMetric("percent", "% of a core", "less")],
    contenders: [100_000, 0].map((count) => [
      `distri, ${count} schedules`,
      contenderUrl(import.meta.url, "idleSchedules", { count: String(count) })
    ])
  }
]

const backlog = (engine: string, long: number): Benchmark => ({
  name: `queues-backlog-${engine}`,
  title: `Claiming and completing a job on one ${engine} node, by the number of jobs that wait`,
  loads: [1],
  warmUpRounds: 10,
  metrics: [extraMetric("cpuUs", "CPU us", "less"), perSecond("jobs/s")],
  contenders: [long, 1000].map((waiting) => [
    `distri, ${waiting} jobs`,
    contenderUrl(import.meta.url, "backlog", { engine, waiting: String(waiting) })
  ])
})

export const queueBacklogs = [backlog("embedded", 100_000), backlog("postgres", 1_000_000)]
