/** The rules of `leaderTask.ts`: when an item may have its next step, and how long a task rests. Times are monotonic. */

/** An item that has failed, or has asked for a later step. */
export interface Delay {
  readonly untilMs: number
  /** In a row. */
  readonly failures: number
}

export type Agenda = ReadonlyMap<string, Delay>

export interface Backoff {
  readonly firstMs: number
  readonly maxMs: number
}

export const defaultBackoff: Backoff = { firstMs: 100, maxMs: 30_000 }
/** An election or a conflict says nothing about the item, and the work must go on soon after it. */
export const transientBackoff: Backoff = { firstMs: 100, maxMs: 500 }

export const afterFailure = (last: Delay | undefined, backoff: Backoff, nowMs: number): Delay => {
  const failures = last?.failures ?? 0
  const waitMs = Math.min(backoff.firstMs * 2 ** failures, backoff.maxMs)
  return { untilMs: nowMs + waitMs, failures: failures + 1 }
}

export const delayed = (agenda: Agenda, nowMs: number): ReadonlySet<string> =>
  keysWhere(agenda, ({ untilMs }) => untilMs > nowMs)

/** The items that have long been due without a step, and so no longer exist. */
export const gone = (agenda: Agenda, nowMs: number): ReadonlySet<string> =>
  keysWhere(agenda, ({ untilMs }) => untilMs + 10 * 60_000 < nowMs)

/** The first time after `afterMs` at which a delay ends, or `Infinity`. */
export const nextDueMs = (agenda: Agenda, afterMs: number): number => {
  let dueMs = Infinity
  for (const { untilMs } of agenda.values()) if (untilMs > afterMs) dueMs = Math.min(dueMs, untilMs)
  return dueMs
}

const restPerWork = 3
/** A longer step has mostly waited. */
const restMaxMs = 500

/**
 * When the rest for `workMs` ends. It begins after the rests of the node's other tasks, which end at `spentUntilMs`.
 * So more tasks take turns, and do not take more time (LT4).
 */
export const restUntilMs = (spentUntilMs: number, workMs: number, nowMs: number): number =>
  Math.max(spentUntilMs, nowMs) + Math.min(Math.max(restPerWork * workMs, 1), restMaxMs)

const keysWhere = (agenda: Agenda, test: (delay: Delay) => boolean) =>
  new Set(Array.from(agenda.keys()).filter((key) => test(agenda.get(key)!)))
