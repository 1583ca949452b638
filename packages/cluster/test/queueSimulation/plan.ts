/** Draws all that happens in one seed: the limits, the jobs, a pause, and the faults. */
import { Random, type Sim } from "@distri/simulation"
import { Schema } from "effect"
import { drawDisturbance, drawStop, nodes } from "../simulation/plan.ts"

export const Task = Schema.Struct({
  id: Schema.String,
  group: Schema.String,
  priority: Schema.Literals([1, 3, 5]),
  workMs: Schema.Int,
  /** What its first attempt does. */
  first: Schema.Literals(["succeeds", "fails", "holds back"]),
  hasKey: Schema.Boolean
})
export type Task = typeof Task.Type

export interface Limits {
  readonly running: number | undefined
  readonly rate: ReadonlyArray<{ readonly jobs: number; readonly per: number }>
}

/** Only this group is paused and held back, so it may miss turns. */
export const stoppedGroup = "stopped"

const drawLimits = (random: Random, scale: number): Limits => ({
  running: random.chance(0.6) ? random.integer(scale, 2 * scale) : undefined,
  rate: [
    { jobs: random.integer(2 * scale, 3 * scale), per: 1000 },
    { jobs: 5 * scale, per: 2500 }
  ].filter(() => random.chance(0.5))
})

const drawTasks = (random: Random, group: string, name: string, count: number) =>
  Array.from({ length: count }, (_, at): Task => {
    const mishap = group === stoppedGroup ? "holds back" : "fails"
    return {
      id: `${group}-${name}${at}`,
      group,
      priority: random.pick([3, 3, 3, 3, 1, 5] as const),
      workMs: random.pick([0, 40, 200, 200, 600, 600, 600, 3000]),
      first: random.chance(0.15) ? mishap : "succeeds",
      hasKey: random.chance(0.1)
    }
  })

/** A claim that is sent during a spike returns late, and the next one in time. */
const drawLatencySpikes = (random: Random) =>
  [2000, 4000, 6000, 8000, 10_000].flatMap((fromMs) => {
    const at = fromMs + random.integer(0, 500)
    return nodes.flatMap((from) =>
      nodes
        .filter((to) => to !== from)
        .map((to): Sim.Fault => ({ kind: "slowLink", at, forMs: 600, from, to, extraMs: 300 }))
    )
  })

export const planOf = (seed: number) => {
  const random = new Random(seed, "queues")
  const moment = () => random.integer(1000, 6000)
  const offers = [
    { atMs: 1000, tasks: drawTasks(random, "bulk", "", 18) },
    ...["a", "b", "c", stoppedGroup].map((group) => ({
      atMs: moment(),
      tasks: drawTasks(random, group, "", random.integer(1, 4))
    }))
  ]
  const clockJump: Sim.Fault = {
    kind: "clockJump",
    at: random.integer(500, 2000),
    node: random.pick(nodes),
    byMs: random.pick([-3000, -400, 400, 3000])
  }
  const faults = [
    ...Array.from({ length: random.integer(0, 2) }, () =>
      drawStop(random, random.pick(nodes), moment(), 0.8)
    ),
    ...Array.from({ length: random.integer(1, 3) }, () => drawDisturbance(random, moment())),
    ...(random.chance(0.4) ? [clockJump] : [])
  ]
  const plan = {
    limits: drawLimits(random, 2),
    // With limits, a group may miss turns. So half of the seeds have none.
    groupLimits: seed % 2 === 0 ? drawLimits(random, 1) : undefined,
    concurrency: random.pick([1, 2, 8]),
    offers,
    pause: { atMs: moment(), forMs: 1500, tasks: drawTasks(random, stoppedGroup, "paused", 2) },
    faults
  }
  if (seed % 6 !== 5) return plan
  // Only the rate holds the backlog, so one late start exceeds it.
  const limits: Limits = { running: undefined, rate: [{ jobs: 3, per: 1000 }] }
  return { ...plan, limits, concurrency: 8, faults: [...faults, ...drawLatencySpikes(random)] }
}

export type Plan = ReturnType<typeof planOf>
