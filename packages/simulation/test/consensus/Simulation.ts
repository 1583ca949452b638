/**
 * Runs one Raft simulation: a fault phase under client load, a liveness phase in which the nodes must recover
 * and tolerate short pauses (RA18), and a comparison of the final states. The same options always produce the
 * same events (SIM1).
 */
import { InvariantViolation } from "@distri/raft/invariant"
import { Client } from "./Client.ts"
import { Cloud } from "./Cloud.ts"
import { describeEvent } from "./describe.ts"
import type { Fault } from "./Fault.ts"
import { FaultInjector } from "./FaultInjector.ts"
import { Random } from "../../src/random/Random.ts"
import {
  canRecover,
  sendDisruptiveVotes,
  checkLeaderStable,
  checkCommits,
  checkConverged,
  checkLeader,
  scheduleStalls
} from "./liveness.ts"
import type { Invariant } from "./Invariant.ts"
import { invariants } from "./invariants/index.ts"
import { BudgetExceeded, Journal } from "./Journal.ts"
import { linearizable } from "./Linearizable.ts"
import { Operator } from "./Operator.ts"
import { drawMinority, checkMajorityLeader } from "./minority.ts"
import { drawProfile } from "./Profile.ts"
import { leaderOf } from "./quorums.ts"
import type { Report, RunOptions } from "./Report.ts"
import { drawFaults } from "./Swarm.ts"

/** The default length of the fault phase. */
const defaultDurationMs = 60_000
/** The number of nodes that are not initial voters and may join later. */
const spareCount = 2
/** How long the nodes get to converge after the clients stop. The wait repeats while they make progress. */
const settleMs = 3_000
/** How many extra waits of ten election timeouts RA18 allows after split votes. Most runs need none. */
const extraWaitsMax = 2

/** The invariants checked by default. Determinism (RA17) and liveness (RA18) are always checked. */
export const allInvariants: ReadonlyArray<Invariant> = [...invariants, linearizable]

/** Draws the faults of a run whose options list none. */
export const faultsOf = ({
  seed,
  nodes,
  durationMs = defaultDurationMs
}: RunOptions): ReadonlyArray<Fault> => {
  const all = Array.from({ length: nodes + spareCount }, (_, index) => `n${index + 1}`)
  return drawFaults(seed, { all, initialVoters: all.slice(0, nodes) }, durationMs)
}

export const run = (options: RunOptions): Report => {
  const { seed, nodes, durationMs = defaultDurationMs } = options
  const faults = options.faults ?? faultsOf(options)
  const journal = new Journal(options.invariants ?? allInvariants, options.eventsMax ?? 10_000_000)
  const profile = drawProfile(seed)
  const cloud = new Cloud({
    seed,
    voterCount: nodes,
    spareCount,
    profile,
    config: { ...profile.config, ...options.config },
    journal
  })
  const clients = options.clients ?? profile.clients
  try {
    runPhases(cloud, journal, clients, faults, durationMs)
  } catch (cause) {
    recordException(cloud, journal, cause)
  }
  const { network } = cloud
  return {
    seed,
    nodes,
    hash: journal.hash,
    events: journal.eventCount,
    simulatedMs: Math.round(cloud.nowMs),
    violation: journal.violation,
    lastEvents: journal.violation === undefined ? [] : journal.recentEvents.map(describeEvent),
    faults,
    clients,
    stats: {
      ...journal.stats,
      quorumLost: canRecover(cloud) ? 0 : 1,
      messages: network.sentCount,
      droppedMessages: network.droppedCount
    }
  }
}

/**
 * Like `run`, but runs every twentieth seed twice and requires equal hashes (RA17). A difference means that
 * something outside the simulation influenced the run.
 */
export const runAndCheckDeterminism = (options: RunOptions): Report => {
  const report = run(options)
  if (options.seed % 20 !== 0 || report.violation !== undefined) return report
  const secondRun = run(options)
  if (secondRun.hash === report.hash) return report
  const detail = `a second run has hash ${secondRun.hash}, the first ${report.hash}`
  return { ...report, violation: { rule: "RA17", detail, atMs: report.simulatedMs } }
}

const runPhases = (
  cloud: Cloud,
  journal: Journal,
  clientCount: number,
  faults: ReadonlyArray<Fault>,
  durationMs: number
): void => {
  const operator = new Operator(cloud)
  const injector = new FaultInjector(cloud, operator, faults)
  const clients = Array.from({ length: clientCount }, (_, index) => new Client(cloud, index))
  for (const node of cloud.nodes) if (node.isProvisioned) node.start()
  advance(cloud, journal, durationMs)
  injector.heal()
  // If the cloud cannot recover, skip the liveness checks. The safety invariants still apply.
  const isRecoverable = canRecover(cloud)
  if (isRecoverable) runLivenessPhase(cloud, journal, clientCount > 0)
  for (const client of clients) client.stop()
  advance(cloud, journal, settleMs)
  if (isRecoverable) {
    // A follower that is sent one message at a time catches up slowly, so wait while there is progress.
    let previousSum = -1
    while (checkConverged(cloud) !== undefined && sumAppliedIndexes(cloud) > previousSum) {
      previousSum = sumAppliedIndexes(cloud)
      advance(cloud, journal, settleMs)
    }
    recordIfRecoverable(cloud, journal, checkConverged(cloud))
  }
  if (journal.violation === undefined) cloud.emit({ _tag: "Ended" })
}

/** Checks RA18. In six of ten runs, a minority is cut off first, and the majority must continue without it. */
const runLivenessPhase = (cloud: Cloud, journal: Journal, hasClients: boolean): void => {
  const { history, network, config, profile } = cloud
  const random = new Random(cloud.seed, "healing")
  const tenTimeoutsMs = 10 * config.electionTicks * (profile.tickMs + profile.tickJitterMs)
  const expectRecovery = (leaderProblem: () => string | undefined): void => {
    const { acknowledgedIndex } = history
    const problem = () =>
      leaderProblem() ?? (hasClients ? checkCommits(cloud, acknowledgedIndex) : undefined)
    let termBeforeWait = highestTerm(cloud)
    advance(cloud, journal, tenTimeoutsMs)
    // Votes can split by chance, especially if every voter is needed and pre-vote is off, so wait longer. If
    // no new term began, a split vote is not the cause.
    for (let extraWaits = 0; extraWaits < extraWaitsMax && problem() !== undefined; extraWaits++) {
      if (highestTerm(cloud) === termBeforeWait) break
      termBeforeWait = highestTerm(cloud)
      journal.stats.lateElections++
      advance(cloud, journal, tenTimeoutsMs)
    }
    recordIfRecoverable(cloud, journal, problem())
  }
  // Unless both options are on, a node that was cut off, or is unaware of its removal, may depose the leader.
  const expectsStableLeader = config.preVote && config.checkQuorum
  const partitionsMinority = random.chance(0.6)
  if (partitionsMinority) advance(cloud, journal, random.between(0, 2_000))
  const minority = partitionsMinority ? drawMinority(cloud, random) : undefined
  let termAfterPartition = 0
  if (minority !== undefined) {
    network.begin(minority.partition)
    expectRecovery(() => checkMajorityLeader(cloud, minority))
    network.end(minority.partition)
    termAfterPartition = leaderOf(cloud)?.raft?.term ?? 0
    journal.stats.minorityPartitions++
  }
  expectRecovery(() => checkLeader(cloud))
  if (minority !== undefined && expectsStableLeader)
    recordIfRecoverable(cloud, journal, checkLeaderStable(cloud, termAfterPartition))
  const termBeforeStalls = leaderOf(cloud)?.raft?.term ?? 0
  sendDisruptiveVotes(cloud, random)
  const stallsDurationMs = scheduleStalls(cloud)
  advance(cloud, journal, stallsDurationMs)
  if (expectsStableLeader)
    recordIfRecoverable(cloud, journal, checkLeaderStable(cloud, termBeforeStalls))
  if (canRecover(cloud)) journal.stats.livenessChecks++
}

/** Checks `canRecover` again: after a membership change, a majority of the voters may have lost disks. */
const recordIfRecoverable = (cloud: Cloud, journal: Journal, problem: string | undefined): void => {
  if (problem !== undefined && canRecover(cloud)) journal.recordLiveness(problem, cloud.nowMs)
}

const highestTerm = ({ nodes }: Cloud): number =>
  Math.max(...nodes.map(({ raft }) => raft?.term ?? 0))

/** The sum of all applied indexes. Without crashes it never decreases, so it measures progress. */
const sumAppliedIndexes = (cloud: Cloud): number =>
  cloud.nodes.reduce((sum, { stateMachine }) => sum + stateMachine.appliedIndex, 0)

/** Advances simulated time by `ms`, stopping early at a violation. */
const advance = (cloud: Cloud, journal: Journal, ms: number): void => {
  const untilMs = cloud.nowMs + ms
  const { timers } = cloud
  while (timers.nextMs <= untilMs && journal.violation === undefined) {
    cloud.nowMs = timers.nextMs
    const task = timers.pop()
    task()
  }
  if (journal.violation === undefined) cloud.nowMs = untilMs
}

/**
 * Records an exception as a violation. An `InvariantViolation` names its rule, `BudgetExceeded` is recorded
 * under its own name, and any other exception as "Thrown".
 */
const recordException = (cloud: Cloud, journal: Journal, cause: unknown): void => {
  const message = cause instanceof Error ? cause.message : String(cause)
  if (cause instanceof BudgetExceeded)
    return journal.recordViolation(cause.name, message, cloud.nowMs)
  const name = cloud.currentNode?.name ?? "an unknown node"
  const isInvariantViolation = cause instanceof InvariantViolation
  const rule = isInvariantViolation ? message.slice(0, message.indexOf(":")) : "Thrown"
  const trace = isInvariantViolation || !(cause instanceof Error) ? "" : `\n${cause.stack}`
  journal.recordViolation(rule, `${name} stopped: ${message}${trace}`, cloud.nowMs)
}
