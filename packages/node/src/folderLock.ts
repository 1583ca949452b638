/**
 * Prevents two processes from using one folder (WA10, LI1), with two operating system locks. Both are
 * released when the process exits, work across containers that share the folder, and need no permissions
 * outside it.
 *
 * 1. `fcntl` on the empty file `lock`, through SQLite. This lock is always taken. POSIX drops it when
 *    the process closes any descriptor of that file, for example to copy the folder, so it is retaken every
 *    second.
 * 2. `flock` on the folder itself. It belongs to one descriptor, so it covers the time until `fcntl` is
 *    retaken. Node.js has no call for it, so the program `flock` locks an inherited descriptor and exits.
 *    Where that program is missing, only the `fcntl` lock is taken.
 */
import { DiskFailed } from "@distri/log/storage/Disk"
import * as Effect from "effect/Effect"
import * as childProcess from "node:child_process"
import * as fs from "node:fs"

const retakeInterval = "1 second"

/** Holds the `fcntl` lock until the scope closes. */
export const lockFile = Effect.fnUntraced(function* (directory: string) {
  // Loaded lazily, because older Node.js releases warn that the module is experimental.
  const sqlite = process.getBuiltinModule("node:sqlite")
  if (sqlite === undefined)
    return yield* Effect.die(
      new Error(`a data folder needs Node.js 22.19 or later, and this is ${process.version}`)
    )
  const trySqlite = <A>(run: () => A) =>
    Effect.try({ try: run, catch: (cause) => toDiskFailed(directory, cause) })
  const database = yield* Effect.acquireRelease(
    trySqlite(() => new sqlite.DatabaseSync(`${fs.realpathSync.native(directory)}/lock`)),
    (handle) => Effect.sync(() => handle.close())
  )
  const execute = (sql: string) => trySqlite(() => database.exec(sql))
  // `BEGIN EXCLUSIVE` takes the lock. On a read-only file it gets just a shared one, and only a write fails.
  // Setting `user_version` is that write. It is never committed.
  yield* execute("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE; PRAGMA user_version = 1")
  // An open query holds a shared lock, which keeps the file locked between the two statements of `retake`.
  const query = yield* Effect.acquireRelease(
    trySqlite(() => database.prepare("SELECT count(*) FROM sqlite_schema").iterate()),
    (rows) => Effect.sync(() => rows.return?.())
  )
  yield* trySqlite(() => query.next())
  // A new exclusive transaction retakes the lock. Errors are ignored: a statement can fail while another
  // process tries to take the lock.
  const retake = Effect.forEach(["ROLLBACK", "BEGIN EXCLUSIVE"], (sql) =>
    Effect.ignore(execute(sql))
  )
  yield* retake.pipe(Effect.delay(retakeInterval), Effect.forever, Effect.forkScoped)
})

/** Holds the `flock` lock until `descriptor`, an open descriptor of the folder, is closed. */
export const lockDescriptor = (directory: string, descriptor: number) =>
  Effect.try(() =>
    // The child inherits `descriptor` as its descriptor 3. With `-n` it fails instead of waiting.
    childProcess.spawnSync("flock", ["-n", "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor]
    })
  ).pipe(
    // Only a lock conflict is an error here. It is the one failure for which `flock` prints no message.
    Effect.match({
      onSuccess: ({ status, stderr }) => status === 1 && stderr.length === 0,
      onFailure: () => false
    }),
    Effect.flatMap((isInUse) =>
      isInUse
        ? Effect.fail(new DiskFailed({ operation: "lock", path: directory, reason: "InUse" }))
        : Effect.void
    )
  )

/** SQLITE_BUSY, SQLITE_READONLY and SQLITE_CANTOPEN. */
const reasonByCode: Record<number, DiskFailed["reason"]> = { 5: "InUse", 8: "Denied", 14: "Denied" }

const toDiskFailed = (directory: string, cause: unknown) => {
  const { errcode = 0 } = cause as { readonly errcode?: number }
  const reason = reasonByCode[errcode] ?? "Io"
  const path = reason === "Denied" ? `${directory}/lock` : directory
  return new DiskFailed({ operation: "lock", path, reason, cause })
}
