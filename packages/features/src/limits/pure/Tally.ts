/**
 * The calls of one key that one process has admitted, and the rule of the sliding window over them (RT1).
 *
 * The latest calls have an entry each. Older ones share an entry with their neighbours in time, and count for as
 * long as the last of them. So a tally is small whatever the limit, and errs only towards refusing.
 */

/** A stored format. `id` names the call of a mutation, and is empty for any other. */
export type Entry = readonly [atMs: number, count: number, id: string]
/** From the oldest entry to the newest. */
export type Tally = ReadonlyArray<Entry>

export interface Call {
  readonly calls: number
  readonly perMs: number
  readonly id: string
}

const exactEntries = 16
/** Older calls share an entry if they fall into the same of this many parts of the period. */
const slots = 32
/** For this long the database keeps the outcome of an idempotency key, so that its handler cannot run again. */
const retryMs = 600_000

/** An entry from the future, after a clock was set back, must not count for ever. */
const isCurrent = ([atMs]: Entry, nowMs: number, periodMs: number) =>
  Math.abs(nowMs - atMs) < periodMs

/** Whether `call` is the retry of one that has been admitted (RT3). */
export const has = (entries: ReadonlyArray<Entry>, { id }: Call, nowMs: number): boolean =>
  id !== "" && entries.some((entry) => entry[2] === id && isCurrent(entry, nowMs, retryMs))

/** The time until `call` is within its limit, or 0 if it is now. `entries` are those of all processes. */
export const waitMs = (
  entries: ReadonlyArray<Entry>,
  { calls, perMs }: Call,
  nowMs: number
): number => {
  // Most keys are far from their limit, and need no sorting.
  if (entries.reduce((sum, entry) => sum + entry[1], 0) < calls) return 0
  const current = entries.filter((entry) => isCurrent(entry, nowMs, perMs))
  let sum = 0
  for (const [atMs, count] of current.toSorted(([one], [other]) => other - one)) {
    sum += count
    if (sum >= calls) return Math.ceil(atMs + perMs - nowMs)
  }
  return 0
}

export const add = (tally: Tally, { id, perMs }: Call, nowMs: number): Tally => {
  const next = tally.filter((entry) => isCurrent(entry, nowMs, perMs))
  next.push([nowMs, 1, id])
  const at = next.length - exactEntries - 2
  if (at < 0) return next
  const [[olderMs, older], [newerMs, newer]] = [next[at]!, next[at + 1]!]
  const slotOf = (ms: number) => Math.floor((ms * slots) / perMs)
  if (slotOf(newerMs) <= slotOf(olderMs))
    next.splice(at, 2, [Math.max(olderMs, newerMs), older + newer, ""])
  return next
}
