/**
 * Tells every node about the reservations of mutations that keep conflicting (FN62).
 *
 * Only the leader has the queue, and asking it before each commit would cost a round trip. With these copies, any
 * node knows which of its commits have to ask. An announcement is a reservation without a lease, under a name of its
 * own.
 */
import { memoize } from "effect/Function"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { type Covered, coveredBy, overlapsWith } from "@distri/database/node/direct/reservations"
import { leaseMaxMs } from "@distri/database/protocol/transactionRequests"

/** Begins the name of an announcement. Part of the wire. */
const prefix = "announced/"
/** Ends the announcement of a holder that has disappeared. Covers a wait in the queue, or a lease. */
const lifetimeMs = 2 * leaseMaxMs
const announcementsMax = 2000

/** The mutations and consumers of a node share these. */
export const announcementsOn = memoize((host: FunctionHost) => {
  const { nowMs } = host.timeshare
  const byName = new Map<string, Covered & { readonly untilMs: number }>()
  host.onReserve(({ keys, transaction }) => {
    if (!transaction?.startsWith(prefix)) return
    byName.delete(transaction)
    if (keys.length > 0 && byName.size < announcementsMax)
      byName.set(transaction, { ...coveredBy(keys), untilMs: nowMs() + lifetimeMs })
  })
  return {
    /** Empty `keys` withdraw the announcement. */
    announce: (name: string, keys: ReadonlyArray<string>) =>
      host.showToAll({ transaction: prefix + name, keys, leaseMs: 0 }),
    /** Whether a reservation covers a `written` key. The queue already orders those that overlap the `held` keys. */
    blocks: (written: () => ReadonlyArray<string>, held: ReadonlyArray<string>): boolean => {
      if (byName.size === 0) return false
      const [isWritten, isOrdered, atMs] = [overlapsWith(written()), overlapsWith(held), nowMs()]
      for (const [name, each] of byName)
        if (each.untilMs < atMs) byName.delete(name)
        else if (isWritten(each) && !isOrdered(each)) return true
      return false
    }
  }
})
