/**
 * Tells for which keys a mutation or a consumer has to take a turn (`turns.ts`).
 *
 * A node remembers for a second which reads have caused a conflict: their keys are hot. Only a mutation that
 * reads or writes a hot key pays for the queue. A mutation with a second conflict tells all nodes, because their
 * mutations may keep winning without one, and would never take a turn (FN62).
 */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import { runRead } from "@distri/store/apply/conflicts"
import { dryRun } from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { Turn } from "@distri/database/caller/direct/turns"
import { collectionKeyOf, leaseMaxMs } from "@distri/database/protocol/transactionRequests"
import { type Covered, coveredBy, overlapsWith } from "@distri/database/node/direct/reservations"
import type { Transaction } from "../transaction/Transaction.ts"
import type { RecordedRead } from "../transaction/batch.ts"
import * as Contention from "./pure/Contention.ts"

const hotMs = 1000
const hotKeysMax = 10_000

export type HotKeys = Effect.Success<ReturnType<typeof make>>

export type Kind = "mutation" | "consumer"

/** Begins the name of a reservation whose keys are hot on the node that gets it. Part of the wire. */
const marksHot = "consumer/"

export const make = Effect.fnUntraced(function* (
  host: FunctionHost,
  nowMs: () => number,
  newId: () => string,
  kind: Kind = "mutation"
) {
  const scope = yield* Effect.scope
  const hotUntil = new Map<string, number>()
  let allColdAtMs = -Infinity
  const isHot = (key: string) => (hotUntil.get(key) ?? -Infinity) > nowMs()
  const markHot = (keys: ReadonlyArray<string>) => {
    if (hotUntil.size > hotKeysMax) hotUntil.clear()
    allColdAtMs = nowMs() + hotMs
    for (const key of keys) hotUntil.set(key, allColdAtMs)
  }
  // The conflicts of a consumer happen on any node, so the leader's mutations learn of them by its reservations.
  if (kind === "mutation")
    host.onReserve(({ keys, transaction }) => {
      if (keys.length > 0 && transaction?.startsWith(marksHot)) markHot(keys)
    })
  const newName = Effect.sync(kind === "mutation" ? newId : () => marksHot + newId())
  const announcements = announcementsOn(host)
  const announcer = { announce: announcements.announce, isAnnounced }
  const queue = { reserve: host.reserve, newName, leaseMinMs: 1000, scope, announcer }

  return {
    newTurn: () => new Turn(queue),
    /** Whether any key is hot. None is for a call that has its place already. */
    concern: (turn: Turn) => !turn.isTaken && nowMs() < allColdAtMs,
    isHot,
    markHot,
    readBy: ({ reads }: Transaction) => reads.map(keyOfRead).filter(isHot),
    /** The keys of the searches of `tx` for which a transaction has a turn. */
    reservedSearches: ({ readLog }: Transaction) =>
      readLog.queries
        .filter(({ filter }) => typeof filter["_id"] !== "string")
        .map(keyOfRead)
        .filter((key) => host.isReserved(() => [key])),
    writtenBy: (tx: Transaction) => writtenKeys(tx).filter(isHot),
    /** A node that is not the leader knows only some reservations, so a write of a hot key asks the queue (FN4). */
    beforeWrites: (turn: Turn, tx: Transaction) =>
      turn.awaitOthers(writtenKeys(tx).filter((key) => isHot(key) || isHot(collectionKeyOf(key)))),
    /** Whether committing `tx` now would make another transaction lose its turn. */
    mustYield: (turn: Turn, tx: Transaction) => {
      const written = () => writtenKeys(tx)
      return (!turn.isTaken && host.isReserved(written)) || announcements.blocks(written, turn.keys)
    },
    /** Waits for the holders of the written keys. Later holders wait for the commit, or they would lose to it. */
    yieldTo: (turn: Turn, writers: ReadonlyArray<Transaction>) => {
      const written = writers.flatMap(writtenKeys)
      if (turn.isExclusive) return turn.take(Contention.fit([...turn.keys, ...written]))
      // After a second wait, the keys evidently differ from run to run.
      return turn.share(Contention.fit(turn.isTaken ? written.map(collectionKeyOf) : written))
    },
    /** The turn arrives before a follower hears of the last holder's commit. */
    thenCatchUp: (wait: Effect.Effect<void>) =>
      host.isFollower?.() === false ? wait : Effect.andThen(wait, Effect.ignore(host.latest)),
    /** Returns the keys to reserve, or none if no read has changed. The changed keys are hot from now on. */
    afterConflict: (turn: Turn, tx: Transaction) =>
      Effect.map(changedReads(tx), (reads): ReadonlyArray<string> => {
        turn.conflicts += 1
        if (reads.length === 0) return []
        const changed = reads.map(keyOfRead)
        const used = { changed, earlier: turn.contested, read: tx.reads.map(keyOfRead) }
        turn.contested = Contention.widen(turn.conflicts, used)
        markHot(changed)
        if (!isAnnounced(turn)) return turn.contested
        return Contention.fit([...turn.contested, ...writtenKeys(tx)])
      })
  }
})

/** A read that may have seen a write of its own run cannot be repeated without that. */
const hasChanged = (
  host: FunctionHost,
  { hash, position, ...read }: RecordedRead,
  firstWrites: Map<string, number>
) =>
  position > (firstWrites.get(read.collection) ?? Infinity)
    ? Effect.succeed(true)
    : Effect.match(
        Effect.suspend(() => {
          const draft = dryRun(host.current())
          return host.run(() => runRead(draft, read))
        }),
        {
          onSuccess: (result) => result._tag !== "ReadResult" || result.hash !== hash,
          onFailure: () => true
        }
      )

const changedReads = ({ host, reads, writes }: Transaction) => {
  const positions = writes.map(({ operation }, at) => [operation.collection, at] as const)
  const firstWrites = new Map(positions.toReversed())
  return Effect.filter(reads, (read) => hasChanged(host, read, firstWrites))
}

const isAnnounced = ({ conflicts }: Turn) => conflicts >= Contention.conflictsBeforeAnnouncing

/** Reads of different ranges have different keys, so they do not wait for each other. */
export const keyOfRead = ({ collection, filter }: Read) =>
  typeof filter["_id"] === "string"
    ? keyOfDocument(collection, filter["_id"])
    : `${collection}/?${Fingerprint.of(JSON.stringify(filter))}`

/** The length of a key is limited. Documents that share one only wait for each other. */
const keyOfDocument = (collection: string, id: string) => `${collection}/${id.slice(0, 128)}`

/** A write by id counts even if it has changed nothing, because the commit applies it again. */
const writtenKeys = ({ changes, writes }: Transaction): ReadonlyArray<string> => {
  const keys = new Set<string>()
  for (const each of [...writes.map(({ operation }) => operation), ...changes])
    if ("id" in each) keys.add(keyOfDocument(each.collection, each.id))
  return [...keys]
}

/** Begins the name of an announcement. Part of the wire. */
const prefix = "announced/"
/** Ends the announcement of a holder that has disappeared. Covers a wait in the queue, or a lease. */
const lifetimeMs = 2 * leaseMaxMs
const announcementsMax = 2000

/**
 * Tells every node about the reservations of mutations that keep conflicting (FN62).
 *
 * Only the leader has the queue, and asking it before each commit would cost a round trip. With these copies, any
 * node knows which of its commits have to ask. An announcement is a reservation without a lease, under a name of its
 * own.
 *
 * The mutations and consumers of a node share these.
 */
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
