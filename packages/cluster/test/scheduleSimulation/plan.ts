/** Draws all that happens in one seed: the date, the upserts, the debounced offers, the deploy and the faults. */
import { Random, type Sim } from "@distri/simulation"
import { epochMs } from "../../../simulation/src/kernel/simClock.ts"
import type { Queue } from "../../src/index.ts"
import { drawDisturbance, drawStop, nodes } from "../simulation/plan.ts"

export const debounce = { wait: 400, maxWait: 1200 }
/** The callers stop after this time. */
const busyMs = 10_000
/** How far the clock of a node may be off. */
export const skewMs = 300

const zone = "Europe/Berlin"
/** When Berlin's clocks go forward and back in 2026. */
const [springMs, autumnMs] = [1_774_746_000_000, 1_792_890_000_000]
const all = { overlap: "allow", catchUp: "all" } as const

export interface PlannedSchedule {
  /** Each upsert picks one. */
  readonly options: ReadonlyArray<Queue.ScheduleOptions>
  /** Its times are this far apart, if it has only one timing. */
  readonly stepMs?: number
  /** It has no time in the hour from here. */
  readonly endMs?: number
  readonly workMs: number
}

const schedulesAround = (changeMs: number): Readonly<Record<string, PlannedSchedule>> => ({
  interval: { options: [{ every: 1000, ...all }], stepMs: 1000, workMs: 100 },
  hourly: { options: [{ cron: "*/2 * * * * *", zone, ...all }], stepMs: 2000, workMs: 0 },
  // In spring, 3:00 follows 1:59. In autumn, the hour from 2:00 comes twice, and counts once.
  night:
    changeMs === springMs
      ? { options: [{ cron: "* * 1,3 * * *", zone, ...all }], stepMs: 1000, workMs: 0 }
      : {
          options: [{ cron: "* * 2 * * *", zone, ...all }],
          stepMs: 1000,
          endMs: changeMs,
          workMs: 0
        },
  slow: { options: [{ every: 1000 }], stepMs: 1000, workMs: 1300 },
  edited: { options: [{ every: 1000 }, { cron: "* * * * * *", zone }], workMs: 0 }
})

export const planOf = (seed: number) => {
  const random = new Random(seed, "schedules")
  const moment = () => random.integer(2000, busyMs - 2000)
  const changeMs = seed % 2 === 0 ? springMs : autumnMs
  const shiftMs = changeMs - epochMs - random.integer(7000, busyMs)
  const schedules = schedulesAround(changeMs)
  const deployAt = Object.fromEntries(
    nodes.map((node) => [node, seed % 3 === 0 ? moment() : Infinity])
  )
  const faults = [
    ...nodes.map((node): Sim.Fault => ({
      kind: "clockJump",
      at: 0,
      node,
      byMs: shiftMs + random.pick([0, 0, -skewMs, skewMs])
    })),
    ...nodes
      .filter((node) => deployAt[node]! < Infinity)
      .map((node) => drawStop(random, node, deployAt[node]!, 0)),
    ...Array.from({ length: random.integer(1, 3) }, () =>
      drawStop(random, random.pick(nodes), moment(), 0.9)
    ),
    ...Array.from({ length: random.integer(1, 2) }, () => drawDisturbance(random, moment()))
  ]
  const upserts = Array.from({ length: 60 }, () => {
    const id = random.pick(Object.keys(schedules))
    const variant = random.integer(0, schedules[id]!.options.length - 1)
    return { atMs: random.integer(0, busyMs), id, variant, value: random.integer(0, 2) }
  })
  /** For each id, the pause before each offer, and how long the run for that offer takes. */
  const edits = ["a", "b"].map((id) => ({
    id,
    offers: Array.from({ length: 20 }, () => ({
      pauseMs: random.pick([0, 200, 300, 300, 300, 900]),
      workMs: random.pick([0, 300, 1000, 1000]),
      fails: random.chance(0.15)
    }))
  }))
  return { schedules, deployAt, faults, upserts, edits }
}

export type Plan = ReturnType<typeof planOf>
