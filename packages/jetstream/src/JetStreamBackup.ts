/** Backs up and restores a database on JetStream, without a node. `distri engine copy` uses this. */
import * as Backup from "@distri/features/backup/Backup"
import { Database } from "@distri/database/node/Database"
import { Halt } from "@distri/rpc/base/Halt"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import * as Connection from "./connection.ts"
import { LogState } from "./logState.ts"
import * as Log from "./replicatedLog.ts"
import { failWithIssue, resolve } from "./settings.ts"
import * as Snapshots from "./snapshots.ts"
import * as Streams from "./streams.ts"
import { JetStreamError, type JetStreamOptions } from "./JetStreamOptions.ts"

/** Opens the log stream and the state stream. If neither exists and `ifMissing` is given, creates them. */
const openStreams = Effect.fnUntraced(function* (
  options: JetStreamOptions,
  ifMissing?: Streams.Identity
) {
  const settings = yield* resolve(options)
  const connection = yield* Connection.open(settings, "distri backup")
  return yield* Streams.open(connection, ifMissing).pipe(Connection.retryAtStart(settings))
})

/**
 * Streams a backup with every write that was acknowledged before the call.
 *
 * @category constructors
 */
export const take = (
  options: JetStreamOptions
): Stream.Stream<Uint8Array, JetStreamError, SecureRandom.SecureRandom> =>
  Effect.gen(function* () {
    // Runs a temporary database that only reads the log: it never acts as the leader.
    const neverLeader = { leads: Effect.succeed(false), members: Stream.never }
    const streams = yield* openStreams(options)
    yield* Streams.checkFetch(streams).pipe(Connection.retryAtStart(streams.settings))
    const log = Log.make(streams, new LogState(), neverLeader)
    const context = yield* Layer.build(
      Layer.fresh(Layer.provide(Database.layer(), [Layer.effect(ReplicatedLog, log), Halt.layer]))
    )
    const { backup, barrier } = Context.get(context, Database)
    // Wait on a barrier first, because `backup` could time out while a large database is loading.
    yield* Effect.retry(barrier, {
      while: ({ reason }) => reason === "NoLeader",
      schedule: Schedule.spaced("1 second"),
      times: 20
    })
    return backup
  }).pipe(
    Stream.unwrap,
    Stream.mapError(({ message }) => new JetStreamError({ issue: message }))
  )

/**
 * Creates a log that starts from `backup`, in a stream that does not exist yet. Uploads the backup as the
 * log's first snapshot, and reads it back to compare its version and digest, before any node can use it.
 * After a failure, deletes the new streams.
 *
 * @category constructors
 */
export const restore: (
  options: JetStreamOptions,
  backup: Backup.Backup
) => Effect.Effect<void, JetStreamError, SecureRandom.SecureRandom> = Effect.fnUntraced(function* (
  options,
  backup
) {
  const newLogId = yield* (yield* SecureRandom.SecureRandom).ulid
  const streams = yield* openStreams(
    options,
    Streams.newIdentity(newLogId, backup.cluster, backup.version)
  )
  const { api, log: logStream, state: stateStream } = streams
  // `openStreams` uses the new id only if it creates the streams.
  if (streams.id !== newLogId)
    return yield* failWithIssue(
      `the stream ${logStream.name} already holds a database, so nothing was copied; name another stream, or delete ${logStream.name} and ${stateStream.name}`
    )
  yield* install(streams, backup).pipe(
    Effect.onError(() =>
      Effect.forEach([stateStream, logStream], ({ name }) =>
        Effect.ignore(Connection.attempt(() => api.delete(name)))
      )
    ),
    Effect.catch((error) =>
      failWithIssue(`the copy into the stream ${logStream.name} failed: ${error.message}`)
    )
  )
}, Effect.scoped)

/** Uploads and verifies the snapshot, and only then lists it in the manifest, which makes it visible. */
const install = Effect.fnUntraced(function* (
  streams: Streams.Streams,
  { bytes, digest, state, version }: Backup.Backup
) {
  const { client, id: logId, prefix } = streams
  const snapshots = Snapshots.make(streams)
  const snapshot = yield* snapshots.upload(state, logId, bytes)
  const stored = yield* Backup.read(snapshots.download(snapshot), "the stored snapshot")
  if (stored.version !== version || stored.digest !== digest)
    return yield* failWithIssue(
      `it has digest ${stored.digest} at version ${stored.version}, instead of ${digest} at ${version}`
    )
  // The log's first entries end the sessions of the original cloud (BK4).
  for (const command of Backup.expireAllSessions(state))
    yield* Connection.retry(
      Connection.attempt(() => client.publish(`${prefix}.log.command`, command))
    )
  yield* snapshots.update(() => ({ snapshots: [snapshot], compacted: snapshot }))
})
