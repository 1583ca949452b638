/** Draws all that happens in one seed: the runs, what their callers do and when, the deploy, and the faults. */
import { Random, type Sim } from "@distri/simulation"
import { Schema } from "effect"
import { drawTree, type Tree } from "./trees.ts"

export const nodes = ["n1", "n2", "n3"]
export const leaseMs = 2000

const plainKinds = ["activity", "write", "block", "sleep", "job"] as const
const kinds = [...plainKinds, "signal", "child", "pair", "race", "deadline"] as const

/**
 * - `write`: a transactional activity, with a compensation. `block`: the same with `transact`.
 * - `job`: its worker writes with `transact`.
 * - `pair`: an activity and a sleep, side by side.
 * - `race`: an activity against a sleep. `deadline`: a signal against a sleep.
 */
const stepFields = { kind: Schema.Literals(kinds), workMs: Schema.Int, sleepMs: Schema.Int }
const PlainStep = Schema.Struct(stepFields)
export const Step = Schema.Struct({ ...stepFields, ofChild: Schema.Array(PlainStep) })
export type Step = typeof Step.Type

/** What a run does. One that `waits` ends only if it is cancelled. */
export const Script = Schema.Struct({
  id: Schema.String,
  steps: Schema.Array(Step),
  ending: Schema.Literals(["succeeds", "fails", "waits"])
})
export type Script = typeof Script.Type

export interface PlannedRun {
  readonly script: Script
  readonly start: "mutation" | "discard" | "await"
  readonly startAt: number
  /** A signal may come before the start. */
  readonly signals: ReadonlyArray<{ readonly step: string; readonly at: number }>
  readonly cancelAt: number | undefined
}

/** A job of the queue with keys. `turn` counts those of its key. */
export const Errand = Schema.Struct({ key: Schema.String, turn: Schema.Int, workMs: Schema.Int })
export type Errand = typeof Errand.Type

export interface PlannedTree {
  readonly tree: Tree
  readonly startAt: number
  readonly cancelAt: number | undefined
}

export interface Plan {
  readonly runs: ReadonlyArray<PlannedRun>
  readonly trees: ReadonlyArray<PlannedTree>
  /** They are offered one after the other, each after its delay. */
  readonly errands: ReadonlyArray<{ readonly errand: Errand; readonly delayMs: number }>
  readonly faults: ReadonlyArray<Sim.Fault>
}

export const stepName = ({ id }: Script, index: number) => `${id}.${index}`

export const childOf = (name: string, { ofChild }: Step): Script => ({
  id: name,
  steps: ofChild.map((step) => ({ ...step, ofChild: [] })),
  ending: "succeeds"
})

const [firstMs, lastMs] = [1000, 5500]
const runCount = 8

const drawStep = (random: Random, kind: Step["kind"]) => ({
  kind,
  workMs: random.pick([0, 0, 50, 300, 900, 2500]),
  sleepMs: random.integer(1, 1500)
})

const drawRun = (random: Random, id: string, moment: () => number): PlannedRun => {
  const steps = Array.from({ length: random.integer(2, 5) }, (): Step => {
    const kind = random.pick([...kinds, "write", "block", "signal"] as const)
    const ofChild = kind === "child" ? random.sample(plainKinds, 2) : []
    return { ...drawStep(random, kind), ofChild: ofChild.map((each) => drawStep(random, each)) }
  })
  const ending = random.pick(["succeeds", "succeeds", "succeeds", "fails", "waits"] as const)
  const script = { id, steps, ending }
  const startAt = Math.max(firstMs, moment() - random.pick([0, 200, 1000, 2000]))
  const isCancelled = ending === "waits" || random.chance(0.15)
  return {
    script,
    start: random.pick(["mutation", "discard", "await"] as const),
    startAt,
    signals: steps.flatMap(({ kind }, index) =>
      kind === "signal" || kind === "deadline"
        ? [{ step: stepName(script, index), at: moment() }]
        : []
    ),
    cancelAt: isCancelled ? Math.max(moment(), startAt + random.integer(0, 1000)) : undefined
  }
}

const drawErrands = (random: Random): Plan["errands"] =>
  Array.from({ length: 6 }, (_, index) => ({
    errand: { key: `k${index % 2}`, turn: index >> 1, workMs: random.pick([0, 300, 900]) },
    delayMs: index === 0 ? random.integer(firstMs, 4000) : random.pick([0, 0, 500])
  }))

const drawTrees = (random: Random): Plan["trees"] =>
  Array.from({ length: 3 }, (_, index) => {
    const startAt = random.integer(firstMs, lastMs - 1000)
    const cancelAt = random.chance(0.2) ? startAt + random.integer(0, 1000) : undefined
    return { tree: drawTree(random, `t${index}`), startAt, cancelAt }
  })

export const drawStop = (
  random: Random,
  node: string,
  at: number,
  crashChance: number
): Sim.Fault => {
  const stop = { at, node, downMs: random.integer(50, 400) }
  return random.chance(crashChance)
    ? { kind: "crash", ...stop, afterTasks: 0, isSilent: random.chance(0.3), losesDisk: false }
    : { kind: "restart", ...stop }
}

/** Most last long enough to end a lease. */
export const drawDisturbance = (random: Random, at: number): Sim.Fault => {
  const [from, to] = random.sample(nodes, 2) as [string, string]
  const forMs = random.integer(300, 2.5 * leaseMs)
  return random.pick<Sim.Fault>([
    { kind: "partition", at, forMs, shape: "split", nodes: [from] },
    { kind: "partition", at, forMs, shape: "oneWay", nodes: [from] },
    { kind: "pause", at, forMs, node: from },
    { kind: "pause", at, forMs, node: from },
    { kind: "slowLink", at, forMs, from, to, extraMs: 400 },
    { kind: "reset", at, from, to, isHalf: random.chance(0.5) }
  ])
}

export const planOf = (seed: number): Plan => {
  const random = new Random(seed, "workflows")
  const deployed = seed % 5 < 3 ? random.sample(nodes, nodes.length) : []
  const deploy = deployed.map((node, index) => drawStop(random, node, 2000 + index * 1000, 0.3))
  const moment = () => random.integer(firstMs, lastMs)
  const crashes = Array.from({ length: random.integer(0, deployed.length > 0 ? 2 : 3) }, () =>
    drawStop(random, random.pick(nodes), moment(), 1)
  )
  const disturbances = Array.from({ length: random.integer(deployed.length > 0 ? 0 : 1, 3) }, () =>
    drawDisturbance(random, moment())
  )
  return {
    runs: Array.from({ length: runCount }, (_, index) => drawRun(random, `r${index}`, moment)),
    trees: drawTrees(new Random(seed, "trees")),
    errands: drawErrands(random),
    faults: [...deploy, ...crashes, ...disturbances]
  }
}
