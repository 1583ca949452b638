/**
 * A node's side of transactions: keeps their snapshots, runs their previews (dry runs), and grants
 * reservations (advisory locks that order their retries).
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { preview } from "@distri/store/apply/preview"
import { conflict } from "@distri/store/command/retries"
import type { Run } from "@distri/log/protocol/ExternalDocuments"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as Pacer from "../../caller/pacer.ts"
import type { Reads } from "../reads/reads.ts"
import { reject } from "../../protocol/refusals.ts"
import * as SnapshotCursors from "../reads/snapshotCursors.ts"
import { keysOf, type Reservation, type PreviewHost } from "../../protocol/transactionRequests.ts"

/**
 * Makes the cache of the transactions' snapshots. The node is not notified when a transaction ends, so a full
 * cache evicts its least recently used snapshot, even one that was just read (`evictAfterMs`). It also evicts
 * a snapshot once more than `staleBytesMax` of documents were replaced or deleted. A transaction that has
 * lost its snapshot gets a `conflict`, and is retried.
 */
export const makeSnapshots = (staleBytesMax: number) =>
  SnapshotCursors.make(staleBytesMax, { statesMax: 1024, evictAfterMs: -Infinity })

/** `home` is this node's address. Each reply includes it, to name the node that keeps the snapshot. */
export const make = Effect.fnUntraced(function* (
  { observe, stateFor }: Pick<Reads, "observe" | "stateFor">,
  snapshots: SnapshotCursors.SnapshotCursors,
  home: string,
  reserve: PreviewHost["reserve"],
  onReserve: (reservation: Reservation) => void
): Effect.fn.Return<PreviewHost, never, ReplicatedLog> {
  const runWork: Run = ((yield* ReplicatedLog).documents ?? (yield* Pacer.make)).run
  return {
    reserve: (reservation) =>
      Effect.andThen(
        Effect.sync(() => onReserve(reservation)),
        reserve(reservation)
      ),
    preview: Effect.fnUntraced(function* (request, timeout) {
      const { isReserved, read, snapshot, write = noWrite } = request
      // Takes no lock: only waits for the reservations of other transactions.
      if (isReserved !== true) yield* reserve({ keys: keysOf(request), leaseMs: 0 })
      const nowMs = yield* Clock.currentTimeMillis
      const state =
        snapshot === undefined ? yield* stateFor({ timeout }) : snapshots.get(snapshot.id, nowMs)
      if (state === undefined) return yield* Effect.fromResult(reject(conflict))
      // The id includes the time, because a cloud that lost its data starts a new log and reuses indexes.
      const id = `${state.index}@${state.time}`
      // A preview without a read is the last of its attempt, so it needs no snapshot afterwards.
      if (read !== undefined) snapshots.open(id, state, nowMs)
      const currentDateMs = Math.max(state.time, Math.floor(nowMs))
      const run = () => preview(state, currentDateMs, write, read)
      const outcome = yield* runWork(() =>
        read === undefined
          ? run()
          : observe(read.count === true ? "count" : "find", state, read, run)
      ).pipe(
        Effect.catchIf(
          ({ reason }) => reason === "SnapshotGone",
          () => Effect.succeed(conflict)
        )
      )
      if (outcome._tag !== "Preview") return yield* Effect.fromResult(reject(outcome))
      return { ...outcome, snapshot: { home, id } }
    })
  }
})

const noWrite = { _tag: "Batch", operations: [] } as const
