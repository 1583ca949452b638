/**
 * Draws the faults of a run from a random subset of the fault kinds, with random weights (Groce et al.,
 * "Swarm testing", 2012). A run that has only delays finds different bugs from a run with every fault at
 * once.
 *
 * `Fault.ts` describes the faults. In the lists below, an entry that appears twice is drawn more often.
 */
import { Random } from "../../src/random/Random.ts"
import type { CrashPoint, Fault } from "./Fault.ts"

/** `at` is when the fault begins, in simulated ms. */
type FaultGenerator = (random: Random, at: number, names: Names) => Fault | ReadonlyArray<Fault>

/** Node names. `all` includes the spare nodes, which may join later. */
interface Names {
  readonly all: ReadonlyArray<string>
  readonly initialVoters: ReadonlyArray<string>
}

/** Prefers the initial voters, because a spare is often not running. */
const pickNode = (random: Random, { all, initialVoters }: Names): string =>
  random.pick(random.chance(0.7) ? initialVoters : all)

const crashPoints: ReadonlyArray<CrashPoint> = [
  "now",
  "now",
  "beforeWrite",
  "beforeSync",
  "beforeSync",
  "afterSync",
  "betweenSends",
  "beforeAnswer"
]

const partition: FaultGenerator = (random, at, { all }) => ({
  kind: "partition",
  at,
  forMs: random.integer(300, 8_000),
  shape: random.pick(["split", "split", "oneWay"] as const),
  nodes: random.sample(all, 1 + random.below(all.length - 1))
})

const isolation: FaultGenerator = (random, at, { initialVoters }) => ({
  kind: "partition",
  at,
  forMs: random.integer(300, 8_000),
  shape: random.pick(["split", "oneWay"] as const),
  nodes: [random.pick(initialVoters)]
})

const ring: FaultGenerator = (random, at, { all }) => ({
  kind: "partition",
  at,
  forMs: random.integer(300, 5_000),
  shape: "ring",
  nodes: random.sample(all, all.length)
})

const storm: FaultGenerator = (random, at) => ({
  kind: "storm",
  at,
  forMs: random.integer(200, 5_000),
  lossRatio: random.pick([0, 0.1, 0.4, 0.8]),
  duplicateRatio: random.pick([0, 0.3]),
  extraMs: random.pick([0, 100, 1_500])
})

const slowLink: FaultGenerator = (random, at, { all }) => {
  const [from, to] = random.sample(all, 2)
  return {
    kind: "slowLink",
    at,
    forMs: random.integer(1_000, 10_000),
    from: from!,
    to: to!,
    extraMs: random.integer(100, 2_500)
  }
}

const crash =
  ({ losesDisk }: { readonly losesDisk: boolean }): FaultGenerator =>
  (random, at, names) => ({
    kind: "crash",
    at,
    node: pickNode(random, names),
    point: random.pick(crashPoints),
    downMs: random.integer(10, random.pick([100, 1_000, 6_000])),
    keepRatio: random.pick([0, 0, 0.3, 0.6, 1]),
    isTorn: random.chance(0.5),
    losesDisk
  })

/** A power loss on all nodes or on a majority. Only synced data is guaranteed to survive. */
const powerOutage: FaultGenerator = (random, at, { all }) => {
  const majority = Math.floor(all.length / 2) + 1
  const count = random.chance(0.5) ? all.length : majority
  return random.sample(all, count).map((node) => ({
    kind: "crash",
    at,
    node,
    point: "now",
    downMs: random.integer(10, 3_000),
    keepRatio: random.pick([0, 0, 0.5]),
    isTorn: random.chance(0.5),
    losesDisk: false
  }))
}

const pause: FaultGenerator = (random, at, names) => ({
  kind: "pause",
  at,
  forMs: random.integer(50, random.pick([500, 4_000])),
  node: pickNode(random, names)
})

const slowDisk: FaultGenerator = (random, at, names) => ({
  kind: "slowDisk",
  at,
  forMs: random.integer(500, 8_000),
  node: pickNode(random, names),
  syncMs: random.pick([30, 300, 2_500])
})

const slowApply: FaultGenerator = (random, at, names) => ({
  kind: "slowApply",
  at,
  forMs: random.integer(500, 8_000),
  node: pickNode(random, names),
  applyMs: random.pick([100, 1_000, 4_000])
})

const injectedEvent =
  (kind: "transfer" | "campaign" | "forgetLeader" | "unreachable"): FaultGenerator =>
  (random, at, names) => ({
    kind,
    at,
    node: pickNode(random, names),
    peer: pickNode(random, names)
  })

const snapshot: FaultGenerator = (random, at, names) => ({
  kind: "snapshot",
  at,
  node: pickNode(random, names),
  keep: random.pick([0, 0, 3, 30])
})

const flood: FaultGenerator = (random, at) => ({
  kind: "flood",
  at,
  entries: random.pick([3, 20, 60])
})

const membership: FaultGenerator = (random, at, { all }) => ({
  kind: random.pick([
    "add",
    "promote",
    "promote",
    "demote",
    "remove",
    "replace",
    "replace",
    "jointReplace",
    "jointDemote"
  ] as const),
  at,
  node: random.pick(all),
  peer: random.pick(all)
})

const generators: ReadonlyArray<FaultGenerator> = [
  partition,
  isolation,
  ring,
  storm,
  slowLink,
  crash({ losesDisk: false }),
  crash({ losesDisk: false }),
  crash({ losesDisk: true }),
  powerOutage,
  pause,
  slowDisk,
  slowApply,
  injectedEvent("transfer"),
  injectedEvent("campaign"),
  injectedEvent("forgetLeader"),
  injectedEvent("unreachable"),
  snapshot,
  flood,
  membership,
  membership
]

/** Draws faults that begin before `durationMs`. */
export const drawFaults = (
  seed: number,
  names: Names,
  durationMs: number
): ReadonlyArray<Fault> => {
  const random = new Random(seed, "faults")
  // A weight of 0 leaves the generator out of this run.
  const weights = generators.map(() => (random.chance(0.5) ? random.next() : 0))
  const total = weights.reduce((sum, weight) => sum + weight, 0)
  const meanIntervalMs = random.pick([150, 400, 1_000, 2_500])
  const faults: Array<Fault> = []
  if (total === 0) return faults
  let drawCount = 0
  for (let at = random.next() * 1_000; at < durationMs; at += 2 * meanIntervalMs * random.next()) {
    let roll = random.next() * total
    const index = weights.findIndex((weight) => (roll -= weight) < 0)
    // `index` is -1 only after a rounding error.
    const generate = generators[Math.max(index, 0)]!
    // Each draw has its own random stream, so the numbers that it consumes do not affect the next draw.
    const drawRandom = new Random(seed, `faults/${drawCount++}`)
    faults.push(...[generate(drawRandom, Math.round(at), names)].flat())
  }
  return faults
}
