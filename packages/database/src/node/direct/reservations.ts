/**
 * A first-come, first-served queue for transactions that had a conflict. Without it, fast transactions would
 * starve a slow one, and n transactions on one document would take n² attempts.
 *
 * A reservation is an advisory lock on keys, each a document (`collection/id`) or a whole collection
 * (`collection/`). The commit alone decides whether a transaction is serializable. A reservation waits only
 * for earlier ones with overlapping keys, so there is no deadlock.
 *
 * The writers that have waited for a holder have shared reservations. They run together, and the next holder waits for
 * their commits. A holder that needs another turn goes to the end, so they wait for only one of its turns.
 * A transaction without a reservation waits for all turns, or it would commit during the next one, again and again.
 */
import * as Effect from "effect/Effect"
import * as FiberMap from "effect/FiberMap"
import * as Latch from "effect/Latch"
import {
  collectionKeyOf,
  type Reservation,
  sharedPrefix
} from "../../protocol/transactionRequests.ts"

export interface Covered {
  readonly keys: ReadonlySet<string>
  /** The keys of the collections that `keys` belong to. */
  readonly collectionKeys: ReadonlySet<string>
}

/** A reservation that waits or has been granted. */
interface Entry extends Covered {
  readonly id: number
  readonly released: Latch.Latch
  /** Shared by the consecutive turns of a transaction. Opens when the last one is released. */
  readonly finished: Latch.Latch
}

/** When this many reservations of one kind are queued, further transactions retry without one. */
const entriesMax = 2000

/**
 * `reserve` completes when the reservation is granted, which then lasts for
 * `leaseMs`. Empty `keys` release the reservation. A request without `transaction` only waits. One with a
 * `transaction` and no lease would hold nothing, and takes no place.
 */
export const make = Effect.gen(function* () {
  /** By transaction, in the order of arrival. */
  const [exclusive, shared] = [new Map<string, Entry>(), new Map<string, Entry>()]
  const leaseTimers = yield* FiberMap.make<number>()
  let lastId = 0
  const entriesOf = (name: string) => (name.startsWith(sharedPrefix) ? shared : exclusive)

  const release = (name: string, entry: Entry | undefined) =>
    Effect.suspend(() => {
      if (entry === undefined) return Effect.void
      const entries = entriesOf(name)
      if (entries.get(name) === entry) entries.delete(name)
      const hasNextTurn = entries.get(name)?.finished === entry.finished
      return Effect.andThen(entry.released.open, hasNextTurn ? Effect.void : entry.finished.open)
    })
  const end = (name: string, entry: Entry | undefined) =>
    entry
      ? Effect.andThen(FiberMap.remove(leaseTimers, entry.id), release(name, entry))
      : Effect.void

  const enqueue = ({ keys, leaseMs, transaction: name }: Required<Reservation>) => {
    const entries = entriesOf(name)
    const previous = entries.get(name)
    entries.delete(name)
    if (keys.length === 0 || leaseMs === 0 || entries.size >= entriesMax) return end(name, previous)
    const queues = entries === shared ? [exclusive] : [shared, exclusive]
    const awaiting = awaitAll(keys, queues, "released")
    const finished = previous?.finished ?? Latch.makeUnsafe()
    const entry = { ...coveredBy(keys), id: ++lastId, released: Latch.makeUnsafe(), finished }
    // Before its previous turn ends, so that no writer finds the keys free in between.
    entries.set(name, entry)
    const granting = Effect.andThen(end(name, previous), awaiting)
    const leasing = FiberMap.run(leaseTimers, entry.id, Effect.delay(release(name, entry), leaseMs))
    return Effect.onInterrupt(Effect.andThen(granting, leasing), () => release(name, entry))
  }

  const reserve = ({ keys, leaseMs, transaction }: Reservation): Effect.Effect<void> =>
    Effect.suspend(() =>
      transaction === undefined
        ? awaitAll(keys, [exclusive], leaseMs === 0 ? "finished" : "released")
        : Effect.asVoid(enqueue({ keys, leaseMs, transaction }))
    )
  const isReserved = (keys: () => ReadonlyArray<string>) =>
    exclusive.size > 0 && Array.from(exclusive.values()).some(overlapsWith(keys()))
  return { reserve, isReserved }
})

/** Waits for the entries that overlap `keys` now. Starts with the latest, so that a release wakes only its successor. */
const awaitAll = (
  keys: ReadonlyArray<string>,
  queues: ReadonlyArray<Map<string, Entry>>,
  until: "released" | "finished"
) => {
  const earlier = queues.flatMap((each) => Array.from(each.values())).filter(overlapsWith(keys))
  const next: Effect.Effect<void> = Effect.suspend(() => {
    while (earlier.at(-1)?.[until].isOpen()) earlier.pop()
    return earlier.length === 0 ? Effect.void : Effect.andThen(earlier.pop()![until].await, next)
  })
  return next
}

export const coveredBy = (keys: ReadonlyArray<string>): Covered => ({
  keys: new Set(keys),
  collectionKeys: new Set(keys.map(collectionKeyOf))
})

/** Two keys overlap if they are equal, or if one is the whole collection that the other belongs to. */
export const overlapsWith = (keys: ReadonlyArray<string>) => {
  const collectionKeys = keys.map(collectionKeyOf)
  return (entry: Covered) =>
    keys.some(
      (key, at) =>
        entry.keys.has(key) || entry.collectionKeys.has(key) || entry.keys.has(collectionKeys[at]!)
    )
}
