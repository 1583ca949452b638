/**
 * Draws the faults of a run from a random subset of the kinds that a plan allows, with random weights (Groce
 * et al., "Swarm testing", 2012). A run that has only delays finds different bugs from a run with every fault
 * at once.
 */
import { Random } from "../random/Random.ts"
import { type Fault, isTermination } from "./Fault.ts"

/**
 * The kinds of faults that a run may have. Each is off by default. A crash, restart or move that the cloud
 * does not promise to survive is skipped, unless `Program.canLose` decides.
 *
 * @category configuration
 */
export interface FaultPlan {
  /**
   * Two-way, one-way and ring partitions (`Partition` in `Fault.ts`), and isolated nodes. Clients may be cut
   * off too.
   */
  readonly partitions?: boolean
  /** Slow links in one direction, and periods in which all links are slow ("storms"). */
  readonly slowness?: boolean
  /** Connection resets in the middle of a message, seen by one or both sides. */
  readonly resets?: boolean
  /** Crashes of one node's process or machine. */
  readonly crashes?: boolean
  /** Simultaneous power loss on all nodes or on a majority. */
  readonly blackouts?: boolean
  /** Crashes that also erase the node's disk. Independent of `crashes`. */
  readonly lostDisks?: boolean
  /** Graceful restarts, of one node or of all nodes in turn. */
  readonly restarts?: boolean
  /** One node restarts at a new address. With `blackouts`, all nodes may also move at once. */
  readonly moves?: boolean
  /** Processes that are suspended for a while, as by SIGSTOP. */
  readonly pauses?: boolean
  /** Wall clocks that jump, forward and back. */
  readonly clocks?: boolean
  /** Disks that fill up and get room again: one node's, or all at once. Needs `hardware: Sim.disks`. */
  readonly fullDisks?: boolean
  /** Name lookups that delay each new connection of one machine, or of all, possibly past its timeout. */
  readonly slowLookups?: boolean
  /** No fault begins before this time, which lets the programs start. Default 0. */
  readonly fromMs?: number
}

/** Machine names. `all` has the nodes and the clients. */
interface MachineNames {
  readonly nodes: ReadonlyArray<string>
  readonly all: ReadonlyArray<string>
}

/** `at` is the start of the fault, in simulated ms. `Fault.ts` explains the other fields. */
type FaultGenerator = (
  random: Random,
  at: number,
  names: MachineNames
) => Fault | ReadonlyArray<Fault>

const bipartition: FaultGenerator = (random, at, { all, nodes }) => {
  const [first, ...rest] = random.sample(
    random.chance(0.7) ? nodes : all,
    1 + random.below(nodes.length)
  )
  return {
    kind: "partition",
    at,
    forMs: random.integer(300, 12_000),
    shape: random.pick(["split", "split", "oneWay"] as const),
    nodes: [first!, ...rest]
  }
}

const isolation: FaultGenerator = (random, at, { nodes }) => ({
  kind: "partition",
  at,
  forMs: random.integer(300, 12_000),
  shape: random.pick(["split", "oneWay"] as const),
  nodes: [random.pick(nodes)]
})

const ring: FaultGenerator = (random, at, { nodes }) => {
  const [first, ...rest] = random.sample(nodes, nodes.length)
  return {
    kind: "partition",
    at,
    forMs: random.integer(300, 8_000),
    shape: "ring",
    nodes: [first!, ...rest]
  }
}

const slowLink: FaultGenerator = (random, at, { all }) => {
  const [from, to] = random.sample(all, 2)
  return {
    kind: "slowLink",
    at,
    forMs: random.integer(1_000, 15_000),
    from: from!,
    to: to!,
    extraMs: random.integer(50, 3_000),
    ...(random.chance(0.4) ? { bytesPerSecond: random.integer(1_000, 50_000) } : {})
  }
}

const storm: FaultGenerator = (random, at) => ({
  kind: "storm",
  at,
  forMs: random.integer(200, 8_000),
  extraMs: random.pick([50, 300, 2_000])
})

const reset: FaultGenerator = (random, at, { all, nodes }) => {
  const node = random.pick(nodes)
  const other = random.pick(all.filter((name) => name !== node))
  const isReversed = random.chance(0.5)
  return {
    kind: "reset",
    at,
    from: isReversed ? other : node,
    to: isReversed ? node : other,
    isHalf: random.chance(0.4)
  }
}

const crash =
  ({ losesDisk }: { readonly losesDisk: boolean }): FaultGenerator =>
  (random, at, { nodes }) => ({
    kind: "crash",
    at,
    node: random.pick(nodes),
    downMs: random.integer(10, random.pick([200, 2_000, 8_000])),
    afterTasks: random.pick([0, 1, 5, 30, 200]),
    isSilent: random.chance(0.3),
    losesDisk
  })

const crashKeepingDisk = crash({ losesDisk: false })

/** A power loss on all nodes or on a majority. */
const blackout: FaultGenerator = (random, at, { nodes }) => {
  const count = random.chance(0.5) ? nodes.length : 1 + (nodes.length >> 1)
  const downMs = random.integer(10, random.pick([200, 3_000]))
  return random.sample(nodes, count).map((node) => ({
    kind: "crash",
    at,
    node,
    downMs: downMs + random.integer(0, 500),
    afterTasks: random.pick([0, 3, 20]),
    isSilent: true,
    losesDisk: false
  }))
}

const restart: FaultGenerator = (random, at, { nodes }) => ({
  kind: "restart",
  at,
  node: random.pick(nodes),
  downMs: random.integer(0, random.pick([100, 4_000]))
})

const rollingRestart: FaultGenerator = (random, at, { nodes }) => {
  const intervalMs = random.integer(1_000, 5_000)
  return nodes.map((node, index) => ({
    kind: "restart",
    at: at + index * intervalMs,
    node,
    downMs: random.integer(0, 1_000)
  }))
}

const move: FaultGenerator = (random, at, { nodes }) => ({
  kind: "move",
  at,
  nodes: [random.pick(nodes)],
  by: random.integer(1, 2 * nodes.length - 1),
  downMs: random.integer(0, random.pick([100, 4_000])),
  isKilled: random.chance(0.3)
})

/** Moves all nodes at once, to unused addresses or to each other's former addresses. */
const moveAll: FaultGenerator = (random, at, { nodes }) => {
  const [first, ...rest] = nodes
  return {
    kind: "move",
    at,
    nodes: [first!, ...rest],
    by: random.integer(1, 2 * nodes.length - 1),
    downMs: random.integer(10, random.pick([200, 3_000])),
    isKilled: true
  }
}

const pause: FaultGenerator = (random, at, { all, nodes }) => ({
  kind: "pause",
  at,
  forMs: random.integer(50, random.pick([500, 4_000, 15_000])),
  node: random.pick(random.chance(0.8) ? nodes : all)
})

const clockJump: FaultGenerator = (random, at, { all }) => ({
  kind: "clockJump",
  at,
  node: random.pick(all),
  byMs: (random.chance(0.5) ? 1 : -1) * random.integer(1, random.pick([100, 10_000, 4_000_000]))
})

/** Equal disks with equal data fill up together, and get room one after another. */
const fullDisks: FaultGenerator = (random, at, { nodes }) =>
  (random.chance(0.3) ? nodes : [random.pick(nodes)]).map((node) => ({
    kind: "fullDisk",
    at,
    forMs: random.integer(1_000, random.pick([10_000, 50_000])),
    node
  }))

const slowLookups: FaultGenerator = (random, at, { all }) => {
  const forMs = random.integer(1_000, 20_000)
  const extraMs = random.pick([200, 2_000, 10_000])
  const machines = random.chance(0.3) ? all : [random.pick(all)]
  return machines.map((node) => ({ kind: "slowLookups", at, forMs, node, extraMs }))
}

/**
 * A generator that is listed several times is drawn more often. A ring of up to 3 nodes cuts no link, and a
 * single machine has no link to slow down or reset.
 */
const allowedGenerators = (
  plan: FaultPlan,
  { all, nodes }: MachineNames
): ReadonlyArray<FaultGenerator> => [
  ...(plan.partitions === true
    ? [bipartition, isolation, ...(nodes.length > 3 ? [ring] : [])]
    : []),
  ...(plan.slowness === true ? [...(all.length > 1 ? [slowLink] : []), storm] : []),
  ...(plan.resets === true && all.length > 1 ? [reset, reset] : []),
  ...(plan.crashes === true ? [crashKeepingDisk, crashKeepingDisk] : []),
  ...(plan.blackouts === true ? [blackout, blackout, blackout] : []),
  ...(plan.lostDisks === true ? [crash({ losesDisk: true })] : []),
  ...(plan.restarts === true ? [restart, rollingRestart] : []),
  ...(plan.pauses === true ? [pause] : []),
  ...(plan.clocks === true ? [clockJump] : []),
  ...(plan.moves === true ? [move, ...(plan.blackouts === true ? [moveAll] : [])] : []),
  ...(plan.fullDisks === true ? [fullDisks] : []),
  ...(plan.slowLookups === true ? [slowLookups] : [])
]

/** Draws faults between `plan.fromMs` and `durationMs`. The same arguments give the same list. */
export const drawFaults = (
  seed: number,
  plan: FaultPlan,
  names: MachineNames,
  durationMs: number
): ReadonlyArray<Fault> => {
  const random = new Random(seed, "faults")
  const generators = allowedGenerators(plan, names)
  if (generators.length === 0) return []
  let weights: ReadonlyArray<number>
  let totalWeight: number
  // Each generator takes part in this run with probability 0.6. Repeats until at least one does.
  do {
    weights = generators.map(() => (random.chance(0.6) ? random.next() : 0))
    totalWeight = weights.reduce((sum, weight) => sum + weight, 0)
  } while (totalWeight === 0)
  const meanIntervalMs = random.pick([500, 1_500, 4_000])
  const faults: Array<Fault> = []
  let drawCount = 0
  const { fromMs = 0 } = plan
  for (
    let at = fromMs + random.next() * 1_000;
    at < durationMs;
    at += 2 * meanIntervalMs * random.next()
  ) {
    let roll = random.next() * totalWeight
    const drawnIndex = weights.findIndex((weight) => (roll -= weight) < 0)
    // Rounding errors can make `findIndex` return -1.
    const generate = generators[Math.max(drawnIndex, 0)]!
    // Each fault has its own random stream, so the numbers that it consumes do not affect the next fault.
    const faultRandom = new Random(seed, `faults/${drawCount++}`)
    faults.push(...[generate(faultRandom, Math.round(at), names)].flat())
  }
  return faults.map((fault) => (isTermination(fault) ? { ...fault, ifSurvivable: true } : fault))
}
