/**
 * A schedule generates the options of a Raft simulation from its seed. `swarm` mixes random kinds of faults.
 * The other schedules repeat one scenario, to find races that `swarm` rarely hits. `Fault.ts` explains the
 * fields of the faults.
 */
import type { Fault } from "./Fault.ts"
import type { RunOptions } from "./Report.ts"
import { Random } from "../../src/random/Random.ts"

export type Schedule = (seed: number) => RunOptions

const clusterSizes = [3, 5, 7] as const

/** Leaves the faults to `Swarm.ts`, which draws them from the seed. */
export const swarm: Schedule = (seed) => ({ seed, nodes: clusterSizes[seed % 3]! })

const nodeNames = (nodeCount: number): ReadonlyArray<string> =>
  Array.from({ length: nodeCount }, (_, index) => `n${index + 1}`)

/**
 * Frequent competing elections, with crashes and fast restarts. This exposes bugs that vote twice after a
 * restart, reuse a term, or overwrite committed entries of earlier terms. Pre-vote and check-quorum are off,
 * so a live leader does not prevent an election.
 */
export const duels: Schedule = (seed) => {
  const random = new Random(seed, "duels")
  const nodeCount = random.pick([3, 3, 5] as const)
  const names = nodeNames(nodeCount)
  const meanIntervalMs = random.pick([20, 60, 150])
  const durationMs = 400 * meanIntervalMs
  const faults: Array<Fault> = []
  for (let at = 500; at < durationMs; at += 2 * meanIntervalMs * random.next()) {
    faults.push(drawDuelFault(random, Math.round(at), names))
  }
  const config = { preVote: false, checkQuorum: false }
  return { schedule: "duels", seed, nodes: nodeCount, durationMs, faults, config }
}

const drawDuelFault = (random: Random, at: number, names: ReadonlyArray<string>): Fault => {
  const node = random.pick(names)
  const roll = random.next()
  // A `campaign` ignores `peer`, but its type requires one.
  if (roll < 0.6) return { kind: "campaign", at, node, peer: node }
  if (roll < 0.85) {
    return {
      kind: "crash",
      at,
      node,
      point: random.pick(["now", "beforeWrite", "beforeSync", "afterSync", "betweenSends"]),
      downMs: random.integer(5, random.pick([20, 200])),
      keepRatio: random.pick([0, 0, 0.5, 1]),
      isTorn: random.chance(0.5),
      losesDisk: false
    }
  }
  if (roll < 0.95) {
    const nodes = random.sample(names, 1 + random.below(names.length - 1))
    return { kind: "partition", at, forMs: random.integer(50, 600), shape: "split", nodes }
  }
  const syncMs = random.pick([20, 100])
  return { kind: "slowDisk", at, forMs: random.integer(100, 600), node, syncMs }
}

/**
 * Repeatedly cuts off one or two random nodes. If the leader is among them, it still receives client
 * requests while the other nodes elect a new one.
 */
export const isolations: Schedule = (seed) => {
  const random = new Random(seed, "isolations")
  const nodeCount = random.pick([3, 3, 5] as const)
  const names = nodeNames(nodeCount)
  const durationMs = 40_000
  const faults: Array<Fault> = []
  for (let at = 1_500; at < durationMs; at += random.integer(1_000, 6_000)) {
    faults.push({
      kind: "partition",
      at,
      forMs: random.integer(1_500, 5_000),
      shape: random.pick(["split", "split", "oneWay"]),
      nodes: random.sample(names, random.chance(0.7) ? 1 : 2)
    })
  }
  const config = { preVote: random.chance(0.5), checkQuorum: random.chance(0.5) }
  return { schedule: "isolations", seed, nodes: nodeCount, durationMs, faults, config }
}

/** Keyed by the values of the option `--schedule` of `pnpm simulate raft`. */
export const schedules = { swarm, duels, isolations } as const

export type ScheduleName = keyof typeof schedules

export const isSchedule = (name: string): name is ScheduleName => Object.hasOwn(schedules, name)
