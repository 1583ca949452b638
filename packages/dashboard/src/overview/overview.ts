/** A pure state machine: takes the replies of one poll, and returns all that the page shows. */
import { groupBy } from "effect/Array"
import { summarize } from "@distri/features/monitoring/engineHealth"
import { damagedDigest, leaderOf, type Stats } from "@distri/features/monitoring/Stats"
import { historyLength, max, sum } from "../page/series.ts"
import type { CloudEvent, Overview, SlowQueryRow, Verdict, Work } from "../protocol/api.ts"
import { nodeEvents } from "./events.ts"
import { isSilent, type Reply, type Sample, track, type TrackedNode } from "./nodes.ts"
import { collectionRows, serviceRows, threadPoolRows } from "./tables.ts"
import { type Facts, verdictOf } from "./verdict.ts"

export interface Poll {
  readonly atMs: number
  readonly samples: ReadonlyArray<Sample>
  /** The error message of the first call that failed in this poll, if any. */
  readonly error: string | undefined
  readonly work?: Work | undefined
  readonly isDevelopment?: boolean
  readonly transition?: string | undefined
}

/** The hash of a node's database at one version. */
type Digest = Pick<Stats, "digest" | "node" | "version"> & { readonly life: string }

/** Changes when a node restarts, when it finds its replica damaged, and when it has repaired it. */
const lifeOf = ({ replica, stats }: Reply) =>
  `${stats.incarnation} ${replica?.repairs} ${replica?.state === "damaged"}`

export interface State {
  readonly overview: Overview
  readonly nodes: ReadonlyMap<string, TrackedNode>
  /** When a leader was last seen, and its term. Until one is seen: the first poll's time, and no term. */
  readonly lastLeader: { readonly atMs: number; readonly term?: number }
  readonly digests: ReadonlyArray<Digest>
  /** Two digests that differ at the same version, or empty. */
  readonly divergentNodes: ReadonlyArray<Digest>
}

const eventsMax = 60
const digestsMax = 500
const { compare: compareNames } = new Intl.Collator("en", { numeric: true })
const byVersion = (a: Reply, b: Reply) => b.stats.version - a.stats.version

export const step = (previous: State | undefined, poll: Poll): State => {
  const { atMs, error, isDevelopment = false, samples, transition, work } = poll
  const previousOverview = previous?.overview
  const replies = samples.flatMap(({ reply }) => reply ?? [])
  const mostUpToDate = replies.toSorted(byVersion)[0]?.stats
  const nodes = samples
    .map((sample) =>
      track(previous?.nodes.get(sample.info.node), sample, atMs, mostUpToDate?.version ?? 0)
    )
    .toSorted((a, b) => compareNames(a.row.name, b.row.name))
  const byName = new Map(nodes.map((node) => [node.row.name, node]))
  const leader = workingLeader(nodes)
  const lastLeader = leader ? { atMs, term: leader.term } : (previous?.lastLeader ?? { atMs })
  // A node that has missed only one poll is not yet silent, and counts with its last reply.
  const liveStats = nodes.flatMap((node) => (isSilent(node) ? [] : node.lastReply!.stats))
  const voters = (leader ?? mostUpToDate ?? liveStats[0])?.voters ?? []
  const absentVoters = voters.filter((name) => !liveStats.some(({ node }) => node === name))
  const { digests, divergentNodes } = compareDigests(previous, byName)
  const engine = summarize(
    replies.flatMap(({ servers, stats }) => (servers ? [[stats.node, servers] as const] : [])),
    { isDevelopment }
  )
  const database = databaseOf(replies)
  const facts = {
    database,
    engine,
    isDevelopment,
    transition,
    atMs,
    nodes,
    leader,
    leaderlessForMs: atMs - lastLeader.atMs,
    voters,
    absentVoters,
    divergentNodes,
    error,
    work: work?.summary
  }
  const verdict = verdictOf(facts)
  const overview: Overview = {
    atMs,
    sinceMs: previousOverview?.sinceMs ?? atMs,
    cluster: replies[0]?.cluster ?? previousOverview?.cluster,
    verdict,
    verdictHistory: [...(previousOverview?.verdictHistory ?? []), verdict.level].slice(
      -historyLength
    ),
    leader: leader?.node,
    term: max(replies.map(({ stats }) => stats.term)),
    voters: { present: voters.length - absentVoters.length, total: voters.length },
    version: mostUpToDate?.version,
    writesPerSecond: leader && byName.get(leader.node)!.rate(({ stats }) => stats.version),
    // A compute-only node may keep its copy in memory, whatever the voters do.
    durability: (leader ?? mostUpToDate)?.durability,
    servers: engine?.servers,
    database,
    archive: archiveOf(replies, leader),
    nodes: nodes.map(({ row }) => row),
    threadPools: nodes.flatMap(threadPoolRows),
    services: serviceRows(previousOverview, nodes),
    collections: collectionRows(previousOverview, mostUpToDate, atMs),
    builds: replies.toSorted(byVersion)[0]?.builds ?? [],
    slowQueries: slowQueryRows(nodes),
    work,
    events: previous ? eventsOf(previous, facts, verdict) : []
  }
  return { overview, nodes: byName, lastLeader, digests, divergentNodes }
}

/** A node that has just started has no forecast yet. */
const databaseOf = (replies: ReadonlyArray<Reply>) => {
  const all = replies
    .flatMap(({ diagnosis }) => diagnosis?.database ?? [])
    .toSorted((a, b) => b.utilization - a.utilization)
  return all.find((each) => each.utilization >= 1 || each.isFull || each.forecast?.isSoon) ?? all[0]
}

/** The leader ships the log, so its report is current. That of another node may be a minute old. */
const archiveOf = (replies: ReadonlyArray<Reply>, leader: Stats | undefined) => {
  const reports = replies.filter(({ storage }) => storage?.archiveLagMs !== undefined)
  return (reports.find(({ stats }) => stats.node === leader?.node) ?? reports[0])?.storage
}

/**
 * The leader, if it has the majority that it needs to commit writes. A leader that missed one poll still
 * counts while another node follows it.
 */
const workingLeader = (nodes: ReadonlyArray<TrackedNode>) => {
  const followed = new Set(nodes.map(({ reply }) => reply?.stats.leader))
  const leader = leaderOf(
    nodes.flatMap((node) =>
      followed.has(node.row.name) && !isSilent(node) ? node.lastReply!.stats : []
    )
  )
  // `survives` is the number of further voters that may fail. It is negative once the majority is lost.
  return leader !== undefined && leader.survives >= 0 ? leader : undefined
}

/**
 * Detects replicas that have diverged. Under load, nodes seldom report the same version in one poll, so the
 * state keeps the digests of earlier polls. When a node restarts or is repaired, its digests and its divergence
 * are dropped.
 */
const compareDigests = (previous: State | undefined, nodes: State["nodes"]) => {
  const isCurrent = ({ life, node }: Digest) => {
    const reply = nodes.get(node)?.lastReply
    return reply !== undefined && lifeOf(reply) === life
  }
  const digests = previous?.digests.filter(isCurrent) ?? []
  let divergentNodes = previous?.divergentNodes.every(isCurrent) ? previous.divergentNodes : []
  for (const { reply } of nodes.values()) {
    if (reply?.stats.state !== "ready" || reply.stats.digest === damagedDigest) continue
    const { digest, node, version } = reply.stats
    const reported = { digest, life: lifeOf(reply), node, version }
    const other = digests.find((known) => known.version === version)
    if (other === undefined) digests.push(reported)
    else if (other.digest !== digest && divergentNodes.length === 0)
      divergentNodes = [other, reported]
  }
  return { digests: digests.slice(-digestsMax), divergentNodes }
}

const eventsOf = (
  previous: State,
  { atMs, divergentNodes, leader, nodes }: Facts,
  { level, summary }: Verdict
) => {
  const events: Array<CloudEvent> = [...nodeEvents(previous.nodes, nodes)]
  if (leader && leader.term !== previous.lastLeader.term)
    events.push({ atMs, level: "ok", text: `${leader.node} became leader, term ${leader.term}.` })
  const becameCritical = level === "critical" && previous.overview.verdict.level !== level
  if (becameCritical || divergentNodes.length > previous.divergentNodes.length)
    events.push({ atMs, level, text: summary })
  // Newest first, also among events with the same time.
  return [...events.toReversed(), ...previous.overview.events]
    .toSorted((a, b) => b.atMs - a.atMs)
    .slice(0, eventsMax)
}

const rowsMax = 100

/**
 * Combines the slow queries of all nodes by their shape.
 *
 * Those that have examined the most come first. A silent node cannot tell whether its queries are still slow.
 */
const slowQueryRows = (nodes: ReadonlyArray<TrackedNode>): ReadonlyArray<SlowQueryRow> => {
  const reported = nodes.flatMap((node) =>
    isSilent(node)
      ? []
      : node.lastReply!.slowQueries.map((query) => ({ ...query, node: node.row.name }))
  )
  return Object.values(groupBy(reported, ({ collection, shape }) => `${collection} ${shape}`))
    .map((group): SlowQueryRow => {
      const { node: _, ...latest } = group.toSorted((a, b) => b.lastMs - a.lastMs)[0]!
      // Each node has counted the same writes.
      const combine = (field: "times" | "examined" | "returned") =>
        (latest.isWrite ? max : sum)(group.map((query) => query[field]))!
      return {
        ...latest,
        times: combine("times"),
        examined: combine("examined"),
        returned: combine("returned"),
        nodes: group.map(({ node }) => node)
      }
    })
    .toSorted((a, b) => b.examined - a.examined)
    .slice(0, rowsMax)
}
