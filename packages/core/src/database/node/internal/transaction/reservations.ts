/**
 * A first-come, first-served queue for transactions that had a conflict. Without it, fast transactions would
 * starve a slow one, and n transactions on one document would take n² attempts.
 *
 * A reservation is an advisory lock on keys, each a document (`collection/id`) or a whole collection
 * (`collection/`). The commit alone decides whether a transaction is serializable. A reservation waits only
 * for earlier ones with overlapping keys, so there is no deadlock.
 */
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import * as Latch from "effect/Latch"
import {
  collectionKeyOf,
  type Reservation
} from "../../../protocol/internal/transaction/protocol.ts"

/** A reservation that waits or has been granted. */
interface Entry {
  /** Counts up in the order of arrival. */
  readonly position: number
  readonly released: Latch.Latch
  readonly keys: ReadonlySet<string>
  /** The keys of the collections that `keys` belong to. */
  readonly collectionKeys: ReadonlySet<string>
}

/** When the queue is this long, further transactions retry without a reservation. */
const entriesMax = 2000

/**
 * `reserve` completes when the reservation is granted, which then lasts for
 * `leaseMs`. Empty `keys` release the reservation. A request without `transaction` only waits. One with a
 * `transaction` and no lease would hold nothing, and takes no place.
 */
export const make = Effect.gen(function* () {
  /** By transaction, in the order of arrival. */
  const entries = new Map<string, Entry>()
  const leaseTimers = yield* FiberMap.make<string>()
  let arrivals = 0

  const release = (transaction: string) =>
    Effect.suspend(() => {
      const entry = entries.get(transaction)
      entries.delete(transaction)
      return Effect.asVoid(entry?.released.open ?? Effect.void)
    })

  /**
   * Waits for all earlier, overlapping reservations. Starts with the latest, so that a release wakes only its
   * successor.
   */
  const awaitEarlier = (position: number, keys: ReadonlyArray<string>): Effect.Effect<void> =>
    Effect.suspend(() => {
      const overlaps = overlapsWith(keys)
      const predecessor = Array.from(entries.values()).findLast(
        (entry) => entry.position < position && overlaps(entry)
      )
      return predecessor === undefined
        ? Effect.void
        : Effect.andThen(predecessor.released.await, awaitEarlier(position, keys))
    })

  /** A transaction that reserves again keeps its position. */
  const enqueue = Effect.fnUntraced(
    function* ({ keys, leaseMs, transaction }: Required<Reservation>) {
      yield* FiberMap.remove(leaseTimers, transaction)
      const existing = entries.get(transaction)
      if (keys.length === 0 || (existing === undefined && entries.size >= entriesMax))
        return yield* release(transaction)
      const { position, released } = existing ?? {
        position: arrivals++,
        released: Latch.makeUnsafe()
      }
      entries.set(transaction, {
        position,
        released,
        keys: new Set(keys),
        collectionKeys: new Set(keys.map(collectionKeyOf))
      })
      yield* awaitEarlier(position, keys)
      yield* FiberMap.run(leaseTimers, transaction, Effect.delay(release(transaction), leaseMs))
    },
    (wait, { transaction }) => Effect.onInterrupt(wait, () => release(transaction))
  )

  const reserve = ({ keys, leaseMs, transaction }: Reservation): Effect.Effect<void> =>
    transaction === undefined
      ? Effect.suspend(() => awaitEarlier(arrivals, keys))
      : leaseMs === 0
        ? release(transaction)
        : enqueue({ keys, leaseMs, transaction })
  const isReserved = (keys: () => ReadonlyArray<string>) =>
    entries.size > 0 && Array.from(entries.values()).some(overlapsWith(keys()))
  return { reserve, isReserved }
})

/** Two keys overlap if they are equal, or if one is the whole collection that the other belongs to. */
const overlapsWith = (keys: ReadonlyArray<string>) => {
  const collectionKeys = keys.map(collectionKeyOf)
  return (entry: Entry) =>
    keys.some(
      (key, at) =>
        entry.keys.has(key) || entry.collectionKeys.has(key) || entry.keys.has(collectionKeys[at]!)
    )
}
