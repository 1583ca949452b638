/** Decides what a due schedule does: which occurrence is next, and whether it becomes a job (WF111, WF112). */

/** The planned times of a schedule, in ms since 1970. */
export interface Times {
  /** The first that is later than `ms`. */
  readonly after: (ms: number) => number
  /** The last that is not later than `ms`. */
  readonly latest: (ms: number) => number
  /** The local time at `ms`, if the times are at certain hours of a zone. */
  readonly localOf?: (ms: number) => number | undefined
}

/** The times are multiples of `everyMs` from `offsetMs`, so they never drift. */
export const interval = (everyMs: number, offsetMs: number): Times => {
  const latest = (ms: number) => Math.floor((ms - offsetMs) / everyMs) * everyMs + offsetMs
  return { latest, after: (ms) => latest(ms) + everyMs }
}

export interface Due {
  /** Invariant: `dueMs <= nowMs`. */
  readonly dueMs: number
  /** The local time of `dueMs` when it was planned. */
  readonly localMs?: number | undefined
  readonly nowMs: number
  readonly overlap: "skip" | "allow"
  readonly catchUp: "once" | "all"
  /** Whether the job of the previous occurrence has yet to end. */
  readonly isPreviousOpen: boolean
}

export interface Step {
  /** The planned time of the job to add. Undefined if the occurrence is skipped. */
  readonly plannedMs: number | undefined
  readonly nextMs: number
}

export const step = (
  times: Times,
  { catchUp, dueMs, isPreviousOpen, localMs, nowMs, overlap }: Due
): Step => {
  // Other zone rules may put that local time later. It is still the same occurrence.
  const shiftMs = localMs === undefined ? 0 : localMs - (times.localOf?.(dueMs) ?? localMs)
  const followingMs = times.after(dueMs + Math.max(0, shiftMs))
  // The latest of several missed occurrences stands for them all.
  const isMerged = followingMs <= nowMs && catchUp === "once"
  const plannedMs = isMerged ? Math.max(followingMs, times.latest(nowMs)) : dueMs
  return {
    plannedMs: isPreviousOpen && overlap === "skip" ? undefined : plannedMs,
    nextMs: isMerged ? times.after(nowMs) : followingMs
  }
}
