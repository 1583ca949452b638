/**
 * Implements `LogStorage` without persistence: each start is empty and has a new incarnation (a random id,
 * under which Raft treats the node as a new member). The Raft state already holds the entries in memory, so
 * this module stores only snapshots.
 *
 * An acknowledged entry survives as long as fewer than half of the voters are lost at once.
 */
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as Sha256 from "@distri/rpc/base/sha256"
import { type Corrupt, Unavailable } from "../protocol/ReplicatedLog.ts"
import { verifySnapshot } from "./verifySnapshot.ts"
import { LogStorage, type StoredSnapshot } from "./LogStorage.ts"
import {
  withPending,
  snapshotsToDelete,
  withReferenced,
  type SnapshotRetention
} from "./pure/SnapshotRetention.ts"

export interface Options {
  /**
   * The size limit of one snapshot. Default 1 GiB. Memory holds the two latest snapshots of the log, and
   * those that are being written or received, or that the log does not refer to yet.
   */
  readonly snapshotMaxBytes?: number | undefined
}

export const layer = (
  options: Options = {}
): Layer.Layer<LogStorage, never, SecureRandom.SecureRandom> =>
  Layer.effect(LogStorage, make(options))

export const make = Effect.fnUntraced(function* (options: Options = {}) {
  const random = yield* SecureRandom.SecureRandom
  const snapshots = makeSnapshots(options.snapshotMaxBytes ?? 1024 * 1024 * 1024)
  return LogStorage.of({
    durability: "memory",
    incarnation: Hex.encode(yield* random.randomBytes(8)),
    begun: undefined,
    begin: (_log, { snapshot }) => Effect.sync(() => snapshots.retain(snapshot.reference)),
    write: (batches) =>
      Effect.sync(() => {
        for (const { snapshot } of batches) {
          if (snapshot !== undefined) snapshots.retain(snapshot.reference)
        }
      }),
    compact: ({ reference }) => Effect.sync(() => snapshots.retain(reference)),
    isFull: () => false,
    snapshots: { write: snapshots.write, read: snapshots.read }
  })
})

interface MemorySnapshot {
  readonly stored: StoredSnapshot
  /** The data, in the chunks in which it was written. */
  readonly chunks: ReadonlyArray<Uint8Array>
}

/** Stores snapshots of up to `maxBytes` each, by reference (their name). */
const makeSnapshots = (maxBytes: number) => {
  const snapshots = new Map<string, MemorySnapshot>()
  let retention: SnapshotRetention = { referenced: [], pending: [] }
  const updateRetention = (next: SnapshotRetention) => {
    for (const reference of snapshotsToDelete(retention, next)) snapshots.delete(reference)
    retention = next
  }

  return {
    /** Retains the log's new snapshot and the previous one. A snapshot without data has the reference "". */
    retain: (reference: string) => {
      const [previous] = retention.referenced
      if (reference === previous || reference === "") return
      updateRetention(
        withReferenced(retention, previous === undefined ? [reference] : [reference, previous])
      )
    },

    write: Effect.fnUntraced(function* <E>(
      reference: string,
      data: Stream.Stream<Uint8Array, E>,
      expected?: Pick<StoredSnapshot, "bytes" | "digest">
    ) {
      // A snapshot that the log refers to is never overwritten.
      const existing = retention.referenced.includes(reference)
        ? snapshots.get(reference)
        : undefined
      if (existing !== undefined) {
        yield* verifySnapshot(existing.stored, expected)
        return existing.stored
      }
      const chunks: Array<Uint8Array> = []
      const hash = Sha256.make()
      let bytes = 0
      yield* Stream.runForEach(data, (chunk) => {
        bytes += chunk.length
        if (bytes > maxBytes) return Effect.fail(new Unavailable({ reason: "StorageFull" }))
        hash.update(chunk)
        chunks.push(new Uint8Array(chunk))
        return Effect.void
      })
      const stored: StoredSnapshot = { reference, bytes, digest: Hex.encode(hash.digest()) }
      yield* verifySnapshot(stored, expected)
      // The rest is synchronous, so the snapshot appears atomically (RL11).
      snapshots.set(reference, { stored, chunks })
      updateRetention(withPending(retention, reference))
      return stored
    }),

    read: (reference: string, offset = 0): Stream.Stream<Uint8Array, Unavailable | Corrupt> =>
      Stream.suspend(() => {
        const found = snapshots.get(reference)
        return found === undefined
          ? Stream.fail(new Unavailable({ reason: "SnapshotGone" }))
          : Stream.fromIterable(chunksFrom(found.chunks, offset))
      })
  }
}

/** The chunks without the first `offset` bytes. */
export function* chunksFrom(
  chunks: ReadonlyArray<Uint8Array>,
  offset: number
): Generator<Uint8Array> {
  let chunkStart = 0
  for (const chunk of chunks) {
    if (chunkStart + chunk.length > offset) yield chunk.subarray(Math.max(0, offset - chunkStart))
    chunkStart += chunk.length
  }
}
