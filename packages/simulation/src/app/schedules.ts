/** Reads the stored schedules of queues. */
import type { State } from "@distri/store/state/State"
import * as Cron from "effect/Cron"
import { documentsOf } from "./exposures/documents.ts"
import type { ActiveSchedule } from "./JobWait.ts"

export const schedulesCollection = "distri--cluster-schedules"

interface StoredSchedule {
  readonly name: string
  readonly id: string
  readonly timing: { readonly cron: string; readonly zone: string } | { readonly everyMs: number }
  readonly catchUp: "once" | "all"
  readonly isPaused: boolean
  readonly at: Date
}

const periodOf = ({ at, timing }: StoredSchedule) =>
  "everyMs" in timing
    ? timing.everyMs
    : Cron.next(Cron.parseUnsafe(timing.cron, timing.zone), at).getTime() - at.getTime()

export const activeSchedules = (state: State, nowMs: number): ReadonlyArray<ActiveSchedule> =>
  documentsOf(state, schedulesCollection)
    .map(({ document }) => document as unknown as StoredSchedule)
    .filter(({ isPaused }) => !isPaused)
    .map((schedule) => ({
      queue: schedule.name,
      id: schedule.id,
      atMs: schedule.at.getTime(),
      inMs: schedule.at.getTime() - nowMs,
      catchUpMs: schedule.catchUp === "all" ? periodOf(schedule) : undefined
    }))
