/**
 * Tells for which keys a mutation or a consumer has to take a turn (`turns.ts`).
 *
 * A node remembers for a second which reads have caused a conflict: their keys are hot. Only a mutation that
 * reads or writes a hot key pays for the queue. Who has a second conflict tells all nodes, because their mutations
 * may keep winning without one, and would never take a turn (FN62).
 */
import * as Effect from "effect/Effect"
import { runRead } from "@distri/store/apply/conflicts"
import { dryRun } from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { FunctionHost } from "../../database/node/FunctionHost.ts"
import { capped, Turn } from "../../database/caller/internal/transaction/turns.ts"
import { collectionKeyOf } from "../../database/protocol/internal/transaction/protocol.ts"
import type { Transaction } from "../transaction/Transaction.ts"
import type { RecordedRead, RecordedWrite } from "../transaction/batch.ts"

const hotMs = 1000
const hotKeysMax = 10_000
const conflictsBeforeTelling = 1
/** After this many conflicts a mutation reserves whole collections, which stops the writes into its ranges. */
const conflictsBeforeEscalation = 3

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
  const queue = { reserve: host.reserve, newName, leaseMinMs: 1000, scope }
  // A read that may have seen a write of its own run cannot be repeated without that.
  const hasChanged = (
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
  const changedReads = ({ reads, writes }: Transaction) => {
    const positions = writes.map(({ operation }, at) => [operation.collection, at] as const)
    const firstWrites = new Map(positions.toReversed())
    return Effect.filter(reads, (read) => hasChanged(read, firstWrites))
  }

  return {
    newTurn: () => new Turn(queue),
    /** Whether any key is hot. None is for a call that has its place already. */
    concern: (turn: Turn) => !turn.isTaken && nowMs() < allColdAtMs,
    isHot,
    markHot,
    readBy: ({ reads }: Transaction) => reads.map(keyOfRead).filter(isHot),
    writtenBy: ({ writes }: Transaction) => writes.map(keyOfWrite).filter(isHot),
    /** Writes wait without a place of their own, or a stream of them would starve their readers (FN4). */
    beforeWrites: (turn: Turn, { writes }: Transaction) =>
      turn.awaitOthers(
        writes.map(keyOfWrite).filter((key) => isHot(key) || isHot(collectionKeyOf(key)))
      ),
    /** A serial run never conflicts, so it learns of the transactions that it could starve only by their reservations. */
    mustYield: (turn: Turn, { writes }: Transaction) =>
      !turn.isTaken && host.isReserved(() => writes.map(keyOfWrite)),
    awaitReserved: (turn: Turn, { writes }: Transaction) =>
      turn.awaitOthers(writes.map(keyOfWrite)),
    /** Returns the keys of the reads that have changed, which are hot from now on. */
    afterConflict: (turn: Turn, tx: Transaction) =>
      Effect.map(changedReads(tx), (changed) => {
        const exact = changed.map(keyOfRead)
        turn.conflicts += 1
        const keys = turn.conflicts > conflictsBeforeEscalation ? exact.map(collectionKeyOf) : exact
        markHot(keys)
        if (turn.conflicts > conflictsBeforeTelling && keys.length > 0)
          host.showToAll({ transaction: marksHot + newId(), keys: capped(keys), leaseMs: 0 })
        return keys
      })
  }
})

/** Reads of different ranges have different keys, so they do not wait for each other. */
export const keyOfRead = ({ collection, filter }: Read) =>
  typeof filter["_id"] === "string" && filter["_id"].length <= 128
    ? `${collection}/${filter["_id"]}`
    : `${collection}/?${Fingerprint.of(JSON.stringify(filter))}`

const keyOfWrite = ({ operation }: RecordedWrite) =>
  `${operation.collection}/${"id" in operation ? operation.id : "?"}`
