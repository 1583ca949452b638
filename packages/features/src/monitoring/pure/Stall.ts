/**
 * Finds the cause of a *stall*: a time for which a node's thread has served nothing (OB16).
 *
 * That a handler had the thread does not make it the cause, since a pause, a garbage collection or another process
 * strikes whichever code runs. So it is named only for computing that no other code can have done.
 */
import type { ThreadTimes } from "@distri/rpc/base/Load"
import type { Stretch } from "@distri/rpc/admission/pure/TimeAccount"

export const causes = ["handler", "gc", "paused", "starved", "waiting", "otherCode"] as const

export interface Stall {
  readonly cause: (typeof causes)[number]
  /** Exact for a handler, and otherwise a lower bound. */
  readonly ms: number
  /** A sentence for people. It names no user. */
  readonly reason: string
  /** Only for the cause `handler`. */
  readonly service?: string
  readonly party?: string
}

/** The time between two checks, with what the thread's times have grown by. */
export interface Window extends ThreadTimes {
  /** How much later than planned the second check came. */
  readonly lateMs: number
  /** The long ones. */
  readonly stretches: ReadonlyArray<Stretch>
}

/** Half of the shortest election timeout. */
export const stallMinMs = 500
/** A handler that has computed for less would have caused no stall on a machine that has a processor for it. */
const computedMinMs = 200

/** Undefined if the window has no stall. */
export const find = (window: Window): Stall | undefined => {
  const { activeMs, cpuMs, gcMs, lateMs, resumes, runnableMs, stretches } = window
  const ms = Math.max(lateMs, ...stretches.map((stretch) => stretch.ms))
  if (ms < stallMinMs) return undefined
  const stall = (cause: Stall["cause"], why: string): Stall => ({
    cause,
    ms,
    reason: `the event loop stalled for at least ${seconds(ms)}: ${why}`
  })
  const heaviest = heaviestOf(stretches)
  const holder = heaviest !== undefined && heaviest.ms > ms / 2 ? heaviest : undefined
  if (resumes > 0) return stall("paused", "the process was stopped by a signal")
  if (gcMs > ms / 2 && runnableMs < cpuMs)
    return stall("gc", `garbage collection took ${seconds(gcMs)}; give the node more memory`)
  if (holder !== undefined) {
    const otherWorkMs = Math.max(0, Math.max(activeMs, cpuMs + runnableMs) - holder.ms)
    const computedMs = cpuMs - Math.min(gcMs, cpuMs / 2) - otherWorkMs
    if (computedMs >= computedMinMs) return blame(holder, computedMs)
  }
  if (cpuMs + runnableMs < 0.75 * ms) {
    const call = `a synchronous call such as execSync waited${holder ? ` in ${holder.service}` : ""}`
    return stall(
      "waiting",
      `it used almost no CPU, so the process was frozen or slowed down, or ${call}`
    )
  }
  return runnableMs > cpuMs
    ? stall(
        "starved",
        `it waited ${seconds(Math.min(ms, runnableMs))} for a CPU; give the node more CPU capacity`
      )
    : stall(
        "otherCode",
        "it ran many short calls, or code outside handlers, such as a promise callback"
      )
}

const blame = (
  { count, ms, party, service }: Stretch & { count: number },
  computedMs: number
): Stall => {
  const runs = count > 1 ? ` in ${count} runs` : ""
  const shortage =
    computedMs < ms / 2 ? `, of which it ran on a CPU for about ${seconds(computedMs)}` : ""
  const reason = `${service} blocked the thread for ${seconds(ms)}${runs}${shortage}`
  return { cause: "handler", ms, reason, service, party }
}

/** Several runs in a row block the thread as one does. */
const heaviestOf = (stretches: ReadonlyArray<Stretch>) =>
  stretches
    .map((one) => {
      const alike = stretches.filter(
        ({ party, service }) => party === one.party && service === one.service
      )
      return { ...one, count: alike.length, ms: alike.reduce((sum, { ms }) => sum + ms, 0) }
    })
    .toSorted((a, b) => b.ms - a.ms)[0]

const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`
