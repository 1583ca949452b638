/**
 * Stores snapshots in the state stream (a second JetStream stream beside the log's), and compacts the log.
 *
 * A snapshot is stored as one message per chunk. It exists once the manifest, a message that is updated by
 * compare-and-set, lists it. Messages are purged only after the manifest has stopped referring to them, so a
 * node may die at any step.
 */
import { LogIndex, LogTime, SnapshotRef, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { attempt, retry } from "./connection.ts"
import { makeRegister, type Streams } from "./streams.ts"

/** The index and time of an entry. A reader can start after it. */
const Position = Schema.Struct({ index: LogIndex, time: LogTime })
export type Position = typeof Position.Type

const StoredSnapshot = Schema.Struct({ ...SnapshotRef.fields, ...Position.fields })
type StoredSnapshot = typeof StoredSnapshot.Type

/** The last two snapshots, newest first, and the last entry that was compacted. Stored as JSON. */
const Manifest = Schema.Struct({ snapshots: Schema.Array(StoredSnapshot), compacted: Position })
export type Manifest = typeof Manifest.Type

/** All chunks but the last have this size. It is part of the stored format: `download` seeks by it. */
const chunkBytes = 256 * 1024
const startOfNextChunk = (at: number) => at - (at % chunkBytes) + chunkBytes

export type Snapshots = ReturnType<typeof make>

export const make = (streams: Streams) => {
  const { download, purgeExcept, upload } = makeChunks(streams)
  const { get, compareAndSet } = makeRegister(streams, "manifest", Manifest, {
    snapshots: [],
    compacted: { index: LogIndex.make(0), time: LogTime.make(0) }
  })
  /** If another node updates the manifest first, runs `change` again. Returns the new manifest. */
  const update = (change: (manifest: Manifest) => Manifest) =>
    Effect.flatMap(get, ({ revision, value }) => {
      const changed = change(value)
      return Effect.as(compareAndSet(revision, changed), changed)
    }).pipe(retry)

  return {
    upload,
    download,
    manifest: Effect.map(get, ({ value }) => value),
    update,
    /** Adds an uploaded snapshot to the manifest, unless one at least as new exists. Returns the newest. */
    commit: (snapshot: StoredSnapshot) =>
      update((manifest) =>
        manifest.snapshots.some(({ index }) => index >= snapshot.index)
          ? manifest
          : { ...manifest, snapshots: [snapshot, ...manifest.snapshots].slice(0, 2) }
      ).pipe(
        // If the purge fails, the next commit repeats it.
        Effect.tap(({ snapshots }) => Effect.ignore(purgeExcept(snapshots))),
        Effect.map(({ snapshots }) => snapshots[0]!)
      ),
    /**
     * Compacts the log up to the newest snapshot at or before `through`. It stops at a snapshot, because a
     * reader needs the time of the last compacted entry.
     */
    trim: Effect.fnUntraced(function* (through: LogIndex) {
      const { compacted } = yield* update(({ compacted, snapshots }) => ({
        snapshots,
        compacted:
          snapshots.find(({ index }) => index <= through && index > compacted.index) ?? compacted
      }))
      const { api, log, offset } = streams
      // JetStream purges the messages before `seq`. An entry's index is its sequence number plus `offset`.
      const firstKept = compacted.index - offset + 1
      if (firstKept > 1) yield* retry(attempt(() => api.purge(log.name, { seq: firstKept })))
    })
  }
}

const makeChunks = ({ api, client, prefix, state: stateStream }: Streams) => {
  const subjectOf = (id: string, chunk: number | "*") => `${prefix}.state.chunk.${id}.${chunk}`
  const purge = (id: string) => api.purge(stateStream.name, { filter: subjectOf(id, "*") })
  return {
    upload: Effect.fnUntraced(function* (
      { index, time }: Position,
      nonce: string,
      data: Stream.Stream<Uint8Array>
    ) {
      const id = `${index}-${nonce}`
      let sentBytes = 0
      let unsent = Buffer.alloc(0)
      const sendWhileAtLeast = Effect.fnUntraced(function* (minBytes: number) {
        while (unsent.length >= minBytes) {
          const chunk = unsent.subarray(0, chunkBytes)
          yield* retry(attempt(() => client.publish(subjectOf(id, sentBytes / chunkBytes), chunk)))
          sentBytes += chunk.length
          unsent = unsent.subarray(chunkBytes)
        }
      })
      yield* Stream.runForEach(data, (piece) => {
        unsent = Buffer.concat([unsent, piece])
        return sendWhileAtLeast(chunkBytes)
      }).pipe(
        Effect.andThen(sendWhileAtLeast(1)),
        // The chunks may fill the account's quota, which the log shares (JS9).
        Effect.onError(() => Effect.ignore(attempt(() => purge(id))))
      )
      return { id, index, time, bytes: sentBytes } satisfies StoredSnapshot
    }),

    download: ({ bytes, id }: SnapshotRef, fromByte = 0) =>
      Stream.iterate(fromByte, startOfNextChunk).pipe(
        Stream.takeWhile((at) => at < bytes),
        Stream.mapEffect(
          Effect.fnUntraced(function* (at) {
            const query = { last_by_subj: subjectOf(id, Math.floor(at / chunkBytes)) }
            const message = yield* retry(attempt(() => api.getMessage(stateStream.name, query)))
            if (message === null) return yield* new Unavailable({ reason: "SnapshotGone" })
            return message.data.subarray(at % chunkBytes)
          })
        )
      ),

    /**
     * Purges replaced and abandoned snapshots. Spares those with a higher index than the newest, `kept[0]`,
     * because their upload may still be running. An id begins with its snapshot's index.
     */
    purgeExcept: (kept: ReadonlyArray<StoredSnapshot>) =>
      attempt(async () => {
        const info = await api.info(stateStream.name, { subjects_filter: subjectOf("*", "*") })
        const ids = new Set(
          Object.keys(info.state.subjects ?? {}).map((subject) => subject.split(".").at(-2)!)
        )
        for (const id of ids)
          if (Number.parseInt(id, 10) <= kept[0]!.index && !kept.some((one) => one.id === id))
            await purge(id)
      })
  }
}
