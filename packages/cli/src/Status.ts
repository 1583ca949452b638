/** `distri nodes`, `stats` and `top`: show the state, counters and load of the nodes. */
import * as Command from "effect/cli/Command"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { sumAll } from "effect/Number"
import { Address, Client, Diagnosis, type EngineServers, Stats, StorageStats } from "@distri/core"
import { DashboardStats, EngineStats } from "@distri/features/monitoring/StatusServices"
import { summarize } from "@distri/features/monitoring/engineHealth"
import { describeHold } from "@distri/features/admin/services/MoveServices"
import * as SingleNode from "@distri/core/cloud/SingleNode"
import { ThreadStats } from "@distri/rpc/threads/ThreadStats"
import { fetchStatus } from "@distri/core/operator/nodeStatus"
import type * as Service from "@distri/rpc/service/Service"
import {
  atNode,
  currentStats,
  currentViews,
  discover,
  discoverStats,
  hasReplied,
  type Unreachable,
  withClient
} from "./terminal/Connection.ts"
import { field, renderDiagnosis, renderLeaderChanges, renderPool } from "./diagnosis.ts"
import { escapeControls } from "./values/escapeControls.ts"
import { countFlag, durationFlag, optionalArgument, optionalFlag } from "./terminal/Flags.ts"
import {
  type Columns,
  describe,
  formatDuration,
  JsonFlag,
  plural,
  report,
  reportAll,
  table
} from "./terminal/Output.ts"
import { print, StandardStreams } from "./terminal/Program.ts"
import { remove } from "./RemoveNode.ts"

type NodeStatus = Stats.Stats | Unreachable

const cellOrDash = (cell: (stats: Stats.Stats) => string | number) => (node: NodeStatus) =>
  hasReplied(node) ? cell(node) : "-"

const commonColumns: Columns<NodeStatus> = {
  NODE: ({ node }) => node,
  STATE: ({ state }) => state,
  ROLE: cellOrDash(({ role }) => role)
}

type Engine = ReturnType<typeof summarize>

/** What the nodes report of the servers of their engine, by name. */
const fetchServers = Effect.fnUntraced(function* (all: ReadonlyArray<NodeStatus>) {
  const { call } = yield* Client
  const ask = ({ address, node }: Stats.Stats) =>
    Effect.match(
      call(EngineStats, undefined, { node: Address.Address.make(address), timeout: "2 seconds" }),
      {
        onSuccess: (servers) => (servers === null ? [] : [[node, servers] as const]),
        onFailure: () => []
      }
    )
  const external = all.filter(hasReplied).filter(({ voters }) => voters.length === 0)
  return (yield* Effect.forEach(external, ask, { concurrency: "unbounded" })).flat()
})

const describeServers = ({ address, engine, standbys, version }: EngineServers): string => {
  const primary = `${engine} ${version} at ${address}`
  if (standbys.length === 0) return primary
  const rows = table(standbys, {
    STANDBY: ({ name }) => name,
    STATE: ({ state }) => state ?? "-",
    SYNCHRONOUS: ({ isSynchronous }) => (isSynchronous ? "yes" : "no"),
    "LAG BYTES": ({ lagBytes }) => lagBytes ?? "-"
  })
  const isHidden = standbys.some(({ state }) => state === undefined)
  return `${primary}\n${rows}${isHidden ? "\nTo see state and lag, grant pg_monitor to the role of the nodes." : ""}`
}

/** Says whether writes work, and names the nodes that did not reply. */
export const describeHealth = (
  all: ReadonlyArray<NodeStatus>,
  engine: Engine,
  views: SingleNode.Views = [],
  obstacle?: string
): string => {
  const replied = all.filter(hasReplied)
  const leader = Stats.leaderOf(replied)
  const isLogExternal = replied.length > 0 && replied.every(Stats.usesExternalEngine)
  const voterNoun = isLogExternal ? "engine server" : "voter"
  const outage = isLogExternal
    ? "The engine has no majority, or there is no leader yet. If this persists, check the engine's servers."
    : `No leader with a majority answers, or their disks are full, so writes fail. If the voters are permanently lost, see "distri recover --help".`
  // `survives` is how many more voters may fail. It is negative if writes have already stopped.
  const writes =
    leader === undefined || leader.survives < 0
      ? outage
      : SingleNode.isDeliberate(leader, views)
        ? "Writes work. This is a single-node cloud."
        : leader.survives === 0
          ? `Writes work, but stop if one ${voterNoun} fails.`
          : `Writes work, and ${plural(leader.survives, voterNoun)} may fail.`
  // The nodes stop reporting one that has been down for a while.
  const unlisted = leader?.voters.filter((voter) => !all.some(({ node }) => node === voter)) ?? []
  return [
    ...all.flatMap((one) => (hasReplied(one) ? [] : [`${one.node}: ${one.error}`])),
    ...unlisted.map((voter) => `${voter}: no node reports this voter`),
    obstacle ?? (engine === undefined ? writes : `${engine.summary} ${engine.detail}`)
  ].join("\n")
}

/** Says why the leader refuses writes, if a move holds them or the database is full. */
const fetchObstacle = Effect.fnUntraced(function* (all: ReadonlyArray<NodeStatus>) {
  const leader = Stats.leaderOf(all.filter(hasReplied))
  if (leader === undefined) return undefined
  const heldFor = (yield* fetchFrom(leader, DashboardStats))?.heldFor
  if (heldFor !== undefined) return Object.values(describeHold(heldFor)).join(" ")
  const isFull = leader.survives >= 0 && (yield* fetchFrom(leader, Diagnosis))?.database?.isFull
  return isFull
    ? 'The database is full, so writes that add data fail; see "distri stats".'
    : undefined
})

export const nodes = Command.make(
  "nodes",
  {},
  Effect.fnUntraced(function* () {
    const all = yield* discoverStats
    const servers = yield* fetchServers(all)
    const serversOf = new Map<string, EngineServers>(servers)
    const withServers = (one: NodeStatus) =>
      serversOf.has(one.node) ? Object.assign({ servers: serversOf.get(one.node) }, one) : one
    yield* reportAll(all.map(withServers), {
      ...commonColumns,
      ...(all.some(({ address, node }) => address !== node) && {
        ADDRESS: ({ address }: NodeStatus) => address
      }),
      UP: cellOrDash(({ uptimeMs }) => formatDuration(uptimeMs)),
      VERSION: cellOrDash(({ version }) => version),
      DIGEST: cellOrDash(({ digest }) => digest),
      STORAGE: cellOrDash(({ durability, node }) => serversOf.get(node)?.engine ?? durability),
      RELEASE: cellOrDash(({ release }) => release)
    })
    if (yield* JsonFlag) return
    const engine = summarize(servers)
    if (engine !== undefined) yield* print(`\n${escapeControls(describeServers(engine.servers))}`)
    const health = describeHealth(all, engine, yield* currentViews, yield* fetchObstacle(all))
    yield* print(`\n${escapeControls(health)}`)
    const storages = yield* Effect.forEach(all.filter(hasReplied), fetchStorage, {
      concurrency: 16
    })
    for (const problem of new Set(storages.flatMap((each) => each?.problem ?? [])))
      yield* print(escapeControls(`Files or backups are not stored: ${problem}.`))
  })
).pipe(
  describe(
    "Lists the nodes, and shows whether the cloud accepts writes. VERSION is the last log entry that a node has applied; nodes at the same version have the same DIGEST",
    "distri nodes",
    `distri nodes --json | jq -r 'select(.role == "leader").address'`
  ),
  withClient,
  Command.withSubcommands([remove])
)

/** Undefined if the node does not answer or does not offer the service to this caller. */
const fetchFrom = Effect.fnUntraced(function* <S extends Service.Any>(
  { address, node }: Stats.Stats,
  service: S
) {
  const { services = [] } = (yield* currentViews).find(({ info }) => info.node === node)?.info ?? {}
  // A node that is slow is the one to hear from.
  const reply = fetchStatus((yield* Client).call, { address, services }, service, "5 seconds")
  return yield* Effect.orElseSucceed(reply, () => undefined)
})

const fetchStorage = (stats: Stats.Stats) => fetchFrom(stats, StorageStats)

/** In a form that `distri restore --at` accepts. */
const describePeriod = ({ fromMs, toMs }: Record<"fromMs" | "toMs", number>) =>
  `${new Date(fromMs).toISOString()} to ${new Date(toMs).toISOString()}`

export const describeStorage = (storage: typeof StorageStats.successSchema.Type) => {
  const { archiveLagMs, backupAgeMs, gap, problem, restorable } = storage
  const lines = [field("Storage", problem ?? "ok")]
  if (backupAgeMs !== undefined)
    lines.push(
      field("Backup Age", backupAgeMs === null ? "no backup" : formatDuration(backupAgeMs))
    )
  if (archiveLagMs === undefined) return lines
  return [
    ...lines,
    field("Backup Lag", archiveLagMs === 0 ? "none" : formatDuration(archiveLagMs)),
    field("Restorable", restorable === undefined ? "nothing yet" : describePeriod(restorable)),
    ...(gap === undefined ? [] : [field("Backup Gap", `${describePeriod(gap)} is not restorable`)])
  ]
}

const noDiagnosis = field("Time by User", "unknown: the node did not say")

const inspect = Effect.fnUntraced(function* (one: NodeStatus) {
  if (!hasReplied(one)) return { json: one, text: `${one.node} (${one.error})`, diagnosed: [] }
  const [storage, diagnosis] = [yield* fetchStorage(one), yield* fetchFrom(one, Diagnosis)]
  const threadPools = yield* fetchFrom(one, ThreadStats)
  const lines = [
    Stats.render(one),
    ...(threadPools ?? []).map(renderPool),
    ...(diagnosis === undefined ? [noDiagnosis] : renderDiagnosis(one, diagnosis)),
    ...(storage === undefined ? [] : describeStorage(storage))
  ]
  return {
    json: Object.assign({}, one, {
      ...(storage && { storage }),
      ...(diagnosis && { diagnosis }),
      ...(threadPools && { threadPools })
    }),
    text: lines.join("\n"),
    diagnosed: diagnosis === undefined ? [] : [{ node: one.node, diagnosis }]
  }
})

export const stats = Command.make(
  "stats",
  { name: optionalArgument("NODE", "The name or address of one node. Default: all") },
  Effect.fnUntraced(function* ({ name }) {
    const { node: address } = yield* atNode(name)
    const chosen = (yield* discoverStats).filter(
      (one) => address === undefined || one.address === address
    )
    const all = yield* Effect.forEach(chosen, inspect, { concurrency: 16 })
    for (const [at, { json, text }] of all.entries())
      yield* report(json, at > 0 ? `\n${text}` : text)
    const changes = renderLeaderChanges(all.flatMap(({ diagnosed }) => diagnosed))
    if (changes.length > 0 && !(yield* JsonFlag)) yield* print(`\n${changes.join("\n")}`)
  })
).pipe(
  describe(
    "Shows each node's counters and performance diagnostics. These include time by user and service, calls that blocked the event loop, database usage, and the reasons for leader changes",
    "distri stats",
    "distri stats node-a --json | jq .diagnosis.time.parties"
  ),
  withClient
)

/** Renders one screen of `top`. Rates are measured since `before`, the previous sample. */
export const screen = (
  before: ReadonlyArray<Stats.Stats>,
  all: ReadonlyArray<NodeStatus>,
  engine?: Engine,
  views?: SingleNode.Views,
  obstacle?: string
): string => {
  const replied = all.filter(hasReplied)
  const newestVersion = Math.max(...replied.map(({ version }) => version))
  const rateCell = (counter: (stats: Stats.Stats) => number) =>
    cellOrDash((now) => Stats.rate(before, now, counter) ?? "-")
  const nodeTable = table(all, {
    ...commonColumns,
    "CALLS/S": rateCell(({ received }) => received),
    "REFUSED/S": rateCell(({ accepted, received }) => received - accepted),
    RUNNING: cellOrDash(({ running }) => running),
    QUEUED: cellOrDash(({ queued }) => queued),
    "LOOP P99": cellOrDash(({ load }) => `${Math.round(load.eventLoopP99Ms)} ms`),
    HEAP: cellOrDash(({ load }) => `${Math.round(100 * load.heapRatio)} %`),
    BEHIND: cellOrDash(({ version }) => newestVersion - version)
  })
  const calledServices = replied.flatMap(({ services }) =>
    services.filter(({ completed }) => completed > 0)
  )
  const serviceRows = Array.from(new Set(calledServices.map(({ name }) => name)), (name) => {
    const serviceOn = (stats: Stats.Stats) => stats.services.find((one) => one.name === name)
    const calls = (stats: Stats.Stats) => serviceOn(stats)?.completed ?? 0
    return {
      name,
      total: sumAll(replied.map(calls)),
      perSecond: sumAll(replied.map((now) => Stats.rate(before, now, calls) ?? 0)),
      p99Ms: Math.max(...replied.map((stats) => serviceOn(stats)?.p99Ms ?? 0))
    }
  }).toSorted((a, b) => b.perSecond - a.perSecond || b.total - a.total)
  const serviceTable = table(serviceRows, {
    SERVICE: ({ name }) => name,
    "CALLS/S": (row) => (before.length === 0 ? "-" : row.perSecond),
    TOTAL: ({ total }) => total,
    "WORST P99": ({ p99Ms }) => `${p99Ms.toFixed(1)} ms`
  })
  return `${describeHealth(all, engine, views, obstacle)}\n\n${nodeTable}\n\n${serviceTable}\n`
}

const clearScreen = "\u001B[H\u001B[J"
const rowsIfUnknown = 1000

export const top = Command.make(
  "top",
  {
    interval: optionalFlag(durationFlag("interval"), "The sampling interval. Default 2s"),
    count: countFlag("count", "Stops after N samples. Default: runs until Ctrl-C")
  },
  Effect.fnUntraced(function* ({ count = Infinity, interval = Duration.seconds(2) }) {
    const { stdout } = yield* StandardStreams
    const clears = stdout.isTTY && !(yield* JsonFlag)
    yield* discover // Fills the node table that `currentStats` reads.
    let before: ReadonlyArray<Stats.Stats> = []
    for (let sample = 0; sample < count; sample += 1) {
      if (sample > 0) yield* Effect.sleep(interval)
      const all = yield* currentStats
      const engine = summarize(yield* fetchServers(all))
      const text = screen(before, all, engine, yield* currentViews, yield* fetchObstacle(all))
      const linesThatFit = text
        .split("\n", (stdout.rows || rowsIfUnknown) - 1)
        .map((line) => line.slice(0, stdout.columns || undefined))
      yield* report(
        { time: new Date().toISOString(), nodes: all },
        stdout.isTTY ? linesThatFit.join("\n") : text,
        (output) => print(clears ? clearScreen + output : output)
      )
      before = all.filter(hasReplied)
    }
  })
).pipe(
  describe(
    "Shows the load of nodes and services, live. LOOP P99 is the event loop delay, and BEHIND is the replication lag in log entries",
    "distri top",
    "distri top --interval 10s --json >> load.jsonl"
  ),
  withClient
)
