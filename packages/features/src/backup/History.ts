/** Reads who has owned a storage, and its backups in the order of that history (BK18). */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"
import * as Ownership from "./pure/Ownership.ts"
import * as StoredBackups from "./pure/StoredBackups.ts"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import { isNotFound, type StorageError } from "@distri/database/protocol/storage/StorageError"

export interface History {
  /** Undefined if the record is missing or damaged. */
  readonly ownership: Ownership.Ownership | undefined
  /** The newest first. */
  readonly backups: ReadonlyArray<StoredBackups.StoredBackup>
}

const rereadMs = 3_600_000

/** Returns the effect that reads the history. It reads each backup's header hourly, to notice an archived one (CB28). */
export const reader = (storage: Storage["Service"]): Effect.Effect<History, StorageError> => {
  let known = new Map<string, StoredBackups.Position | undefined>()
  let readAtMs = -Infinity
  const withPosition = (backup: StoredBackups.StoredBackup, isDue: boolean) => {
    const cached = { ...backup, position: known.get(backup.name) }
    if (cached.position && !isDue) return Effect.succeed(cached)
    return Effect.map(readPosition(storage, backup), (read) =>
      cached.position && read.isUnavailable ? cached : read
    )
  }
  return Effect.gen(function* () {
    const listed = StoredBackups.among(yield* Stream.runCollect(storage.list(StoredBackups.folder)))
    const nowMs = yield* monotonicMs
    const isDue = nowMs - readAtMs >= rereadMs
    const all = yield* Effect.forEach(listed, (each) => withPosition(each, isDue), {
      concurrency: 8
    })
    if (isDue) readAtMs = nowMs
    known = new Map(all.map(({ name, position }) => [name, position]))
    const ownership = yield* Effect.catchTag(
      readOwnership(storage),
      "SchemaError",
      () => Effect.undefined
    )
    return { ownership, backups: StoredBackups.inHistory(all, Ownership.succession(ownership)) }
  })
}

export const readOwnership = (storage: Storage["Service"]) =>
  Stream.mkString(Stream.decodeText(storage.get(Ownership.key))).pipe(
    Effect.flatMap(Schema.decodeEffect(Schema.fromJsonString(Ownership.Ownership))),
    Effect.catchTag("StorageError", (error) =>
      isNotFound(error) ? Effect.undefined : Effect.fail(error)
    )
  )

const headerMaxBytes = 64 * 1024

/** One backup that is damaged, or that the provider has archived, must not stop those after it. */
const readPosition = (
  storage: Storage["Service"],
  backup: StoredBackups.StoredBackup
): Effect.Effect<StoredBackups.StoredBackup> => {
  if (backup.size === 0) return Effect.succeed(backup)
  const range = { start: 0, end: Math.min(backup.size, headerMaxBytes) }
  return Effect.match(
    Stream.mkUint8Array(storage.get(StoredBackups.keysOf(backup.name).bytes, range)),
    {
      onSuccess: (start) => ({ ...backup, position: Snapshot.headerOf(start) }),
      onFailure: ({ issue, reason }) =>
        // A rotation may have deleted it since the listing.
        reason === "NotFound"
          ? backup
          : { ...backup, issue, isUnavailable: reason === "Unavailable" }
    }
  )
}
