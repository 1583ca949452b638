/** Derives the dashboard's health summary: whether writes work, and the cause and remedy of any problem. */
import { usesExternalEngine, type Stats } from "@distri/features/monitoring/Stats"
import type { WorkSummary } from "@distri/features/admin/services/Work"
import { describeMissing } from "@distri/database/protocol/MissingIndexes"
import * as SingleNode from "@distri/core/cloud/SingleNode"
import { describeHold } from "@distri/features/admin/services/MoveServices"
import { counted, duration, list, number, percent } from "../page/format.ts"
import { sum } from "../page/series.ts"
import { isNearlyFull } from "../page/space.ts"
import { transitionVerdict } from "../page/transition.ts"
import type { Json, Level, Overview, Verdict } from "../protocol/api.ts"
import { isSilent, limits, type TrackedNode } from "./nodes.ts"

export interface Facts {
  readonly atMs: number
  readonly nodes: ReadonlyArray<TrackedNode>
  /** The leader, if it has a majority. */
  readonly leader: Stats | undefined
  /** What the servers mean for writes, if the engine reports them. Writes then need no leader. */
  readonly engine: Verdict | undefined
  /** Under `distri dev`, nobody expects redundancy. */
  readonly isDevelopment: boolean
  /** What `distri dev` was doing when the poll began. */
  readonly transition: string | undefined
  readonly leaderlessForMs: number
  readonly voters: ReadonlyArray<string>
  /** The voters that are silent (`isSilent`), or that are not among `nodes`. */
  readonly absentVoters: ReadonlyArray<string>
  /** Two nodes that had different digests at one version, or empty. */
  readonly divergentNodes: ReadonlyArray<Pick<Stats, "node" | "version">>
  /** The message of the first call that failed in this poll, if any. */
  readonly error: string | undefined
  readonly database?: Overview["database"]
  readonly work: Json<WorkSummary> | undefined
}

/** Without a leader for this long, the level rises from warning to critical. */
const electionMaxMs = 8000
const servicesUnaffected = "Services that need no database are unaffected."

const verdict = (level: Level, summary: string, detail: string): Verdict => ({
  level,
  summary,
  detail
})

/** While writes go on, a problem of workflows, storage or indexes makes the verdict yellow. One of the nodes comes first. */
export const verdictOf = (facts: Facts): Verdict => {
  if (facts.transition !== undefined) return transitionVerdict(facts.transition)
  const cloud = cloudVerdict(facts)
  const { database } = facts
  if (database && (database.isFull ?? database.utilization >= 1) && cloud.level !== "critical")
    return verdict(
      "critical",
      "The database is full: writes that add data fail.",
      [
        ...database.largest.slice(0, 1).map(({ name }) => `The largest collection is ${name}.`),
        `${database.cure}.`,
        // A bound that waits for an operator is the quickest fix.
        ...Array.from(indexProblems(facts), ({ detail }) => detail)
      ].join(" ")
    )
  const problems = facts.leader
    ? [
        ...growthProblems(facts),
        ...(facts.work ? workProblems(facts.work) : []),
        ...storageProblems(facts),
        ...indexProblems(facts)
      ]
    : []
  if (problems.length === 0) return { ...cloud, detail: cloud.detail + backupAge(facts) }
  const isCloudHealthy = cloud.level === "ok"
  const details = [
    isCloudHealthy ? nodeProblem(facts) : cloud.detail,
    ...problems.map(({ detail }) => detail)
  ]
  return verdict(
    isCloudHealthy ? "warning" : cloud.level,
    isCloudHealthy ? `Writes are available. ${problems[0]!.summary}` : cloud.summary,
    details.filter(Boolean).join(" ") + backupAge(facts)
  )
}

const backupAge = ({ nodes }: Facts) => {
  const ages = nodes.flatMap(({ reply }) => reply?.storage?.backupAgeMs ?? [])
  return ages.length === 0 ? "" : ` The last backup is ${duration(Math.min(...ages))} old.`
}

function* growthProblems({ database }: Facts) {
  if (!database?.forecast?.isSoon) return
  const { collection, fullInMs } = database.forecast
  yield {
    summary: `The database will be full in ${duration(fullInMs)}.`,
    detail: `${collection ? `The collection ${collection} grows fastest. ` : ""}${database.cure}.`
  }
}

function* storageProblems({ nodes }: Facts) {
  const node = nodes.find(({ reply }) => reply?.storage?.problem !== undefined)
  if (node !== undefined)
    yield {
      summary: "Files or backups are not stored.",
      detail: `${node.row.name} reports: ${node.reply!.storage!.problem}.`
    }
}

const namedIndexesMax = 5

function* indexProblems({ nodes }: Facts) {
  const missing = nodes.flatMap((node) => (isSilent(node) ? [] : node.lastReply!.missingIndexes))
  const sentences = [...new Set(missing.map(describeMissing))]
  if (sentences.length === 0) return
  const more = sentences.length > namedIndexesMax ? ["See the node logs for more."] : []
  yield {
    summary: "An index, an expiry or a bound is missing.",
    detail: [...sentences.slice(0, namedIndexesMax), ...more].join(" · ")
  }
}

/** The most urgent first. */
function* workProblems({ crons, heldCount, queues, space, workflows }: Json<WorkSummary>) {
  if (isNearlyFull(space))
    yield {
      summary:
        space.bytes < space.bytesMax
          ? "Workflows are running out of space."
          : "New workflows are rejected.",
      detail: `Workflows and queues use ${percent(space.bytes / space.bytesMax)} of their space: ${space.keepFinishedMs === undefined ? "set" : "shorten"} keepFinished, or raise bytesMax.`
    }
  const cronRuns = sum(crons.map(({ failed = 0 }) => failed)) ?? 0
  const held = countedAll({
    run: sum(workflows.map(({ runs }) => runs.waiting + runs["set-aside"])),
    job: sum(queues.map(({ jobs }) => jobs.waiting)),
    message: heldCount - cronRuns
  })
  if (held.length > 0)
    yield { summary: "Some work is held.", detail: `${list(held)} cannot continue: see Work.` }
  const failed = countedAll({
    job: sum(queues.map(({ jobs }) => jobs.failed)),
    "cron run": cronRuns
  })
  if (failed.length > 0)
    yield { summary: "Some work has failed.", detail: `Retry or delete ${list(failed)}: see Work.` }
}

const countedAll = (counts: Record<string, number | undefined>) =>
  Object.entries(counts).flatMap(([noun, count]) => (count ? counted(count, noun) : []))

const cloudVerdict = (facts: Facts): Verdict => {
  const { divergentNodes, engine, error, leader, nodes } = facts
  if (nodes.every(isSilent))
    return verdict(
      "critical",
      "No node answers.",
      `Start the nodes, or check the network: ${error ?? "no node is known"}`
    )
  const heldFor = nodes.find(({ reply }) => reply?.heldFor !== undefined)?.reply?.heldFor
  if (heldFor !== undefined) return { level: "critical", ...describeHold(heldFor) }
  const stats = nodes.flatMap(({ lastReply }) => lastReply?.stats ?? [])
  // Whether other servers, such as NATS JetStream, keep the log. A node that has just joined knows no voters either.
  const isLogExternal =
    stats.some(usesExternalEngine) && stats.every(({ voters }) => voters.length === 0)
  if (engine?.level === "critical")
    return verdict("critical", engine.summary, `${engine.detail} ${servicesUnaffected}`)
  if (engine !== undefined && divergentNodes.length === 0)
    return verdict(
      engine.level,
      engine.summary,
      [engine.detail, nodeProblem(facts)].join(" ").trim()
    )
  const replicas = replicaVerdict(facts)
  if (replicas !== undefined && (leader !== undefined || replicas.level === "critical"))
    return replicas
  if (leader === undefined)
    return isLogExternal ? externalLeaderlessVerdict(facts) : embeddedLeaderlessVerdict(facts)
  if (stats.every(({ state }) => state === "starting" || state === "catchingUp"))
    return verdict("warning", "Writes are waiting: no node is ready yet.", nodeProblem(facts) ?? "")
  if (divergentNodes.length > 0)
    return verdict(
      "warning",
      "Two nodes hold different data.",
      `${list(divergentNodes.map(({ node }) => node))} differ at version ${number(divergentNodes[0]!.version)}. Keep both running, and report this as a bug.`
    )
  return redundancyVerdict(facts, leader, isLogExternal)
}

const redundancyVerdict = (facts: Facts, leader: Stats, isLogExternal: boolean): Verdict => {
  const { isDevelopment, nodes, voters } = facts
  if (SingleNode.isDeliberate(leader, nodes))
    return verdict(
      "ok",
      "Writes are available. This is a single-node cloud.",
      nodeProblem(facts) ?? "It has no failover."
    )
  // The number of further voter failures that the cloud tolerates.
  const { survives } = leader
  const noun = isLogExternal ? "engine server" : "node"
  if (survives > 0)
    return verdict(
      "ok",
      `Writes are available. ${survives === 1 ? `One more ${noun}` : `${survives} more ${noun}s`} can fail safely.`,
      nodeProblem(facts) ?? `All ${nodes.length} nodes are responding.`
    )
  const isAsPlanned =
    isDevelopment && nodes.length < 3 && voters.length < 2 && !nodes.some(isSilent)
  return verdict(
    isAsPlanned ? "ok" : "warning",
    `Writes are available, but will stop if one more ${noun} fails.`,
    nodeProblem(facts) ??
      (voters.length < 3
        ? `A cloud needs three ${noun}s to survive the loss of one.`
        : "A voter is out of contact with the leader, is behind, or has a full disk.")
  )
}

/** What the nodes have found out about their own replicas, if anything is wrong (DA16). */
const replicaVerdict = ({ nodes }: Facts): Verdict | undefined => {
  const inState = (state: string) => nodes.filter(({ reply }) => reply?.replica?.state === state)
  const [damaged, disputed] = [inState("damaged"), inState("disputed")]
  const advice = [...disputed, ...damaged].flatMap(({ reply }) => reply!.replica!.advice ?? [])[0]
  if (disputed.length > 0)
    return verdict(
      "warning",
      "Nodes hold different data, and no majority agrees.",
      `${listNames(disputed)}: nothing is overwritten. ${advice}`
    )
  if (damaged.length === 0) return undefined
  const detail = `The replica of ${listNames(damaged)} has diverged, and serves no requests. ${advice ?? "It is being replaced with a snapshot from the others."}`
  return nodes.every((node) => isSilent(node) || damaged.includes(node))
    ? verdict("critical", "Writes have stopped: no replica is intact.", detail)
    : verdict("warning", "Writes are available. A replica is damaged.", detail)
}

const externalLeaderlessVerdict = ({ leaderlessForMs }: Facts): Verdict =>
  verdict(
    leaderlessForMs < electionMaxMs ? "warning" : "critical",
    "The engine has no majority, or there is no leader yet.",
    `If this persists, check the engine's servers. ${servicesUnaffected}`
  )

const embeddedLeaderlessVerdict = ({ absentVoters, leaderlessForMs, voters }: Facts): Verdict => {
  if (voters.length === 0)
    return verdict(
      "warning",
      "Writes are waiting: the cloud has not formed yet.",
      "A new cloud needs all its seeds. Start the remaining nodes."
    )
  const present = voters.length - absentVoters.length
  const needed = Math.floor(voters.length / 2) + 1
  const tally = `${present} of ${voters.length} voters ${present === 1 ? "answers" : "answer"}`
  if (present < needed) {
    const votersToStart =
      needed - present === 1
        ? list(absentVoters, "disjunction")
        : `${needed - present} of ${list(absentVoters)}`
    return verdict(
      "critical",
      `Writes have stopped: ${tally}, ${needed} are needed.`,
      `Start ${votersToStart} again. ${servicesUnaffected}`
    )
  }
  return leaderlessForMs < electionMaxMs
    ? verdict(
        "warning",
        "Writes are waiting: the voters are electing a leader.",
        `This takes a few seconds. ${servicesUnaffected}`
      )
    : verdict(
        "critical",
        "Writes have stopped: the voters cannot elect a leader.",
        `${tally} the dashboard. Check the network between them, and their disks.`
      )
}

const listNames = (nodes: ReadonlyArray<TrackedNode>) => list(nodes.map(({ row }) => row.name))

/** Describes the most urgent problem of an individual node, if there is one. */
const nodeProblem = ({ absentVoters, atMs, nodes }: Facts): string | undefined => {
  // One missed poll counts here, although it does not yet make a node silent.
  const unanswered = nodes.filter(({ reply }) => reply === undefined)
  if (unanswered.length > 1) return `${listNames(unanswered)} do not answer.`
  const [node] = unanswered
  if (node !== undefined) {
    const advice = absentVoters.includes(node.row.name) ? " Start it again, or add a node." : ""
    const silence = node.lastReply
      ? `has not answered for ${duration(atMs - node.repliedAtMs)}`
      : "does not answer"
    return `${node.row.name} ${silence}.${advice}`
  }
  for (const { reply, row } of nodes) {
    if (reply!.stats.state !== "ready") return `${row.name} is not ready: ${row.state}.`
    if (reply!.stats.leader === undefined)
      return `${row.name} answers, but cannot reach the leader. Check its network.`
  }
  if (absentVoters.length > 0) return `The dashboard has no report from ${list(absentVoters)}.`
  const overLimitNodes = nodes.filter(({ row }) => row.overLimit.length > 0)
  if (overLimitNodes.length === 0) return undefined
  if (overLimitNodes.length > 1) return `${listNames(overLimitNodes)} need attention.`
  const exceeded = limits.filter(({ metric }) => overLimitNodes[0]!.row.overLimit.includes(metric))
  return `${listNames(overLimitNodes)} needs attention: ${exceeded.map(({ symptom }) => symptom).join(", ")}.`
}
