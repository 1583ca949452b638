/**
 * Bounds the runs of a mutation that keeps conflicting (FN66, FN67).
 *
 * Each conflict widens what the mutation reserves for its next run. Mutations, transactions and consumers wait for a
 * reservation, so the widest one wins against all of them. Direct writes do not wait, and no reservation outlasts
 * `leaseMaxMs`, so a mutation may still lose. It then stops, instead of blocking other writers until its timeout.
 */
import { collectionKeyOf, keysMax, leaseMaxMs } from "@distri/database/protocol/transactionRequests"

type Keys = ReadonlyArray<string>

/** From this many conflicts on, a mutation reserves all that it uses, and announces that to every node. */
export const conflictsBeforeAnnouncing = 2
const conflictsMax = 6
/** A quick mutation delays nobody for long, and may yet get between two direct writes. */
const lostMinMs = 1000
const expiriesMax = 2

/** The keys to protect after the given number of conflicts. `earlier` is the previous result. */
export const widen = (
  conflicts: number,
  { changed, earlier, read }: Record<"changed" | "earlier" | "read", Keys>
): Keys => {
  if (conflicts < conflictsBeforeAnnouncing) return fit(changed)
  if (conflicts > conflictsBeforeAnnouncing) return fit([...earlier, ...read].map(collectionKeyOf))
  // Any write of its collection may change a range.
  const lost = [...earlier, ...changed].map((key) => (isRange(key) ? collectionKeyOf(key) : key))
  return fit([...lost, ...read.filter((key) => !isRange(key))])
}

export const isRange = (key: string) => key[key.indexOf("/") + 1] === "?"

/** Lock escalation: while a reservation would have too many keys, the collection with the most replaces its keys. */
export const fit = (keys: Keys): Keys => {
  const fitted = new Set(keys)
  if (fitted.size <= keysMax) return [...fitted]
  const byCollection = new Map<string, Array<string>>()
  for (const key of fitted) {
    const collection = collectionKeyOf(key)
    if (!byCollection.has(collection)) byCollection.set(collection, [])
    byCollection.get(collection)!.push(key)
  }
  for (const [collection, own] of [...byCollection].toSorted((a, b) => b[1].length - a[1].length)) {
    if (fitted.size <= keysMax) break
    for (const key of own) fitted.delete(key)
    fitted.add(collection)
  }
  return [...fitted].slice(0, keysMax)
}

/** The turns in which a mutation has conflicted. */
export interface Losses {
  /** For how long its handler has paused in them. */
  readonly lostMs: number
  /** How many of them expired during the pause. */
  readonly expiries: number
}

export const noLosses: Losses = { lostMs: 0, expiries: 0 }

export type Verdict = "Retry" | "WarnAndRetry" | "Stop"

/** After a run that has conflicted despite its turn. `remainingMs` is the time until the call's deadline. */
export const afterLostTurn = (
  losses: Losses,
  { conflicts, pausedMs, remainingMs }: Record<"conflicts" | "pausedMs" | "remainingMs", number>
): readonly [Losses, Verdict] => {
  const hasExpired = pausedMs > leaseMaxMs
  const next = { lostMs: losses.lostMs + pausedMs, expiries: losses.expiries + Number(hasExpired) }
  const isHopeless =
    next.expiries >= expiriesMax ||
    (conflicts >= conflictsMax && next.lostMs >= lostMinMs) ||
    pausedMs > remainingMs
  if (isHopeless) return [next, "Stop"]
  return [next, hasExpired || conflicts >= conflictsMax ? "WarnAndRetry" : "Retry"]
}
