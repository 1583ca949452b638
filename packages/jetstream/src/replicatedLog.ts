/** Combines the writer, the reader and the snapshots into a `ReplicatedLog`. */
import { type LogIndex, ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Arr from "effect/Array"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { type NatsError, retryAtStart } from "./connection.ts"
import type { LogState } from "./logState.ts"
import * as Reader from "./reader.ts"
import { failWithIssue } from "./settings.ts"
import * as Snapshots from "./snapshots.ts"
import type { Streams } from "./streams.ts"
import * as Writer from "./writer.ts"

export const make = Effect.fnUntraced(function* (
  streams: Streams,
  state: LogState,
  { leads, members }: Pick<ReplicatedLog["Service"], "leads" | "members">
) {
  const { cluster, id: logId, settings } = streams
  const random = yield* SecureRandom.SecureRandom
  const snapshots = Snapshots.make(streams)
  yield* requireCompleteCopy(streams, snapshots)
  const writer = yield* Writer.make(streams, state)
  yield* Effect.addFinalizer(() => Effect.sync(() => (state.isClosed = true)))
  const readEntries = Reader.make(streams, snapshots, state)
  let lastDelivered: Snapshots.Position | undefined

  const toUnavailable = (error: NatsError | Unavailable) => {
    if (error._tag !== "NatsError") return error
    return error.isFull ? new Unavailable({ reason: "StorageFull" }) : state.makeUnavailableError()
  }
  /** Runs `self` only if the log is running, and reports a NATS error as `Unavailable`. */
  const orUnavailable = <A>(self: Effect.Effect<A, NatsError | Unavailable>) =>
    Effect.andThen(state.ensureRunning, Effect.mapError(self, toUnavailable))
  const latestSnapshot = orUnavailable(
    Effect.map(snapshots.manifest, (manifest) => Arr.head(manifest.snapshots))
  )

  const writeSnapshot = Effect.fnUntraced(
    function* (at: LogIndex, data: Stream.Stream<Uint8Array>) {
      // A snapshot is usually taken at the last delivered entry, which then need not be read again.
      const knownPosition = lastDelivered?.index === at ? lastDelivered : undefined
      if (!(yield* leads)) return yield* new Unavailable({ reason: "NotWriter" })
      const existing = Option.getOrUndefined(yield* latestSnapshot)
      if (existing !== undefined && existing.index >= at) return existing
      const position =
        knownPosition ??
        Option.getOrThrow(
          yield* Effect.mapError(Stream.runHead(readEntries(at)), state.makeUnavailableError)
        )
      const uploaded = yield* snapshots.upload(position, yield* random.ulid, data)
      state.snapshotLacksRoom = false
      return yield* snapshots.commit(uploaded)
    },
    Effect.tapErrorTag("NatsError", ({ isFull, message }) => {
      state.snapshotLacksRoom ||= isFull
      const remedy = `; delete documents, or raise the account's max_file and any max_bytes of the stream ${streams.state.name}. Once the log is three quarters full, it takes only writes that delete`
      return Effect.logWarning(`NATS did not store a snapshot: ${message}${isFull ? remedy : ""}`)
    }),
    orUnavailable
  )

  return ReplicatedLog.of({
    ...writer,
    info: { engine: "JetStream", cluster, durability: settings.syncAlways ? "disk" : "os" },
    identity: Effect.as(state.ensureRunning, logId),
    identityNow: () => (state.isClosed ? undefined : logId),
    entries: (from) =>
      Stream.mapArray(readEntries(from), (entries) => {
        lastDelivered = entries.at(-1)
        return entries
      }),
    snapshots: {
      latest: latestSnapshot,
      write: writeSnapshot,
      read: (ref, offset) => Stream.mapError(snapshots.download(ref, offset), toUnavailable)
    },
    trim: (through) => orUnavailable(snapshots.trim(through)),
    // Waits until the latch opens, and closes it again for the next wait.
    full: Effect.asVoid(state.needsCompaction.whenOpen(state.needsCompaction.close)),
    leads,
    members
  })
})

/**
 * Fails if `distri engine copy` into these streams is incomplete. A copied log starts after the index
 * `offset`, so a snapshot must cover the entries up to it. The copy records that snapshot in the manifest as
 * its last step (JS6).
 */
const requireCompleteCopy = (
  { log: logStream, offset, settings, state: stateStream }: Streams,
  { manifest }: Snapshots.Snapshots
) =>
  Effect.flatMap(manifest, ({ compacted }) =>
    compacted.index >= offset
      ? Effect.void
      : failWithIssue(
          `the copy into the stream ${logStream.name} is incomplete; wait for "distri engine copy", or if it was killed, delete the streams ${logStream.name} and ${stateStream.name} and run it again`
        )
  ).pipe(retryAtStart(settings))
