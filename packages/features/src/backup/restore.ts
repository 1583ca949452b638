/** Turns the backup file of a starting node into the initial state of a new log. */
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Stream from "effect/Stream"
import * as Backup from "./Backup.ts"
import { initialStateIdOf } from "@distri/log/membership/initialState"
import { Disk } from "@distri/log/storage/Disk"
import { LogStorage } from "@distri/log/storage/LogStorage"
import * as Sha256 from "@distri/rpc/base/sha256"
import { markIn } from "./claim.ts"
import type { Restored } from "./restoreCheck.ts"
import { originOf } from "./staleEvidence.ts"

/**
 * Verifies the backup that the option `restore` names, or else the one in the data folder. Returns undefined
 * if there is nothing to restore.
 *
 * Like any other invalid option, an unusable backup is a defect that stops the start.
 */
export const initialState = Effect.fnUntraced(function* (restorePath: string | undefined) {
  const { backupFile, begun: recoveredLog } = yield* LogStorage
  if (recoveredLog === undefined) {
    const path = restorePath ?? backupFile
    return path === undefined ? undefined : yield* verifyBackup(path)
  }
  if (restorePath === undefined) return undefined
  // The folder already has a log. The option is then allowed only if that log began with the same backup.
  const restoredBackupId = initialStateIdOf(recoveredLog.log)
  // An unusable file counts as the same backup: it may have been deleted after the restore.
  const backupId = yield* verifyBackup(restorePath).pipe(
    Effect.map(({ id }) => id),
    Effect.orElseSucceed(() => restoredBackupId)
  )
  if (restoredBackupId !== undefined && backupId === restoredBackupId) return undefined
  return yield* new Backup.BackupError({
    issue: `the data folder holds a cloud that was not restored from ${restorePath}; to restore, give every node an empty folder; to keep the folder's data, leave out restore (DISTRI_RESTORE)`
  })
}, Effect.orDie)

const verifyBackup = Effect.fnUntraced(function* (path: string) {
  if (path.startsWith("s3:"))
    return yield* new Backup.BackupError({
      issue: `restore (DISTRI_RESTORE) takes a file; leave it out, and run "distri restore ${path} --data FOLDER" before the node starts`
    })
  const disk = yield* Effect.serviceOption(Disk)
  if (disk._tag === "None")
    return yield* new Backup.BackupError({
      issue: `${path} cannot be read, since this program has no disk; provide DistriNode.layer`
    })
  yield* Effect.logInfo(`verifying the backup ${path}`)
  const snapshot = streamFile(disk.value, path)
  const fileHash = Sha256.make()
  let bytes = 0
  const hashAndCount = (chunk: Uint8Array) =>
    Effect.sync(() => {
      fileHash.update(chunk)
      bytes += chunk.length
    })
  const {
    digest: stateDigest,
    state,
    time,
    version
  } = yield* Backup.read(Stream.tap(snapshot, hashAndCount), path)
  // Index 1 is the empty snapshot that every log starts with.
  if (version <= 1)
    return yield* new Backup.BackupError({
      issue: `${path} is from a node that had no data yet; use the backup of another node`
    })
  const { incarnation, snapshots } = yield* LogStorage
  // The node that creates the log runs `store` below, which reads the file again and expects the same bytes.
  const expected = { bytes, digest: Hex.encode(fileHash.digest()) }
  return {
    id: stateDigest,
    index: version,
    time,
    store: Effect.orDie(snapshots.write(`${version}-${incarnation}`, snapshot, expected)),
    commands: Backup.expireAllSessions(state),
    mark: markIn(state),
    origin: originOf(state)
  } satisfies Restored
})

const chunkBytes = 256 * 1024

const streamFile = (disk: Disk["Service"], path: string) =>
  Stream.unwrap(
    Effect.map(disk.open(path, "read"), (file) =>
      Stream.iterate(0, (offset) => offset + chunkBytes).pipe(
        Stream.mapEffect((offset) => file.readAt(offset, chunkBytes)),
        Stream.takeWhile((chunk) => chunk.length > 0)
      )
    )
  )
