/**
 * Keeps a second process out of a folder (WA10, LI1), by two locks of the operating system. Both end with
 * the process, hold across containers that share the folder, and need no rights outside it.
 *
 * 1. `fcntl` on the empty file `lock`, through SQLite. Every release takes this one. The system drops it when
 *    the process closes any descriptor of that file, as a copy of the folder does, so it is renewed.
 * 2. `flock` on the folder itself. It belongs to one descriptor, so it covers the time until the renewal.
 *    Node.js has no call for it: the program `flock` sets it on a descriptor that it inherits, and ends.
 *    Where that program is missing, the first lock stands alone.
 */
import { DiskFailed } from "@distri/core/log/storage/Disk"
import * as Effect from "effect/Effect"
import * as childProcess from "node:child_process"
import * as fs from "node:fs"

const renewEvery = "1 second"

export const lockFile = Effect.fnUntraced(function* (directory: string) {
  // Loaded when it is needed: older releases of Node.js warn that it is new.
  const sqlite = process.getBuiltinModule("node:sqlite")
  if (sqlite === undefined)
    return yield* Effect.die(
      new Error(`a node with data needs Node.js 22.19 or later, and this is ${process.version}`)
    )
  const attempt = <A>(run: () => A) =>
    Effect.try({ try: run, catch: (cause) => failure(directory, cause) })
  const database = yield* Effect.acquireRelease(
    attempt(() => new sqlite.DatabaseSync(`${fs.realpathSync.native(directory)}/lock`)),
    (opened) => Effect.sync(() => opened.close())
  )
  const execute = (sql: string) => attempt(() => database.exec(sql))
  // SQLite shares a file that it may only read, and says so at the first write. This one stays in memory.
  yield* execute("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE; PRAGMA user_version = 1")
  // A query that stays open holds a shared lock, so the file is not free between two transactions.
  const query = yield* Effect.acquireRelease(
    attempt(() => database.prepare("SELECT count(*) FROM sqlite_schema").iterate()),
    (rows) => Effect.sync(() => rows.return?.())
  )
  yield* attempt(() => query.next())
  // A step fails while another process tries the lock.
  const renew = Effect.forEach(["ROLLBACK", "BEGIN EXCLUSIVE"], (sql) =>
    Effect.ignore(execute(sql))
  )
  yield* renew.pipe(Effect.delay(renewEvery), Effect.forever, Effect.forkScoped)
})

/** Holds until `descriptor`, which is of the folder, is closed. */
export const lockDescriptor = (directory: string, descriptor: number) =>
  Effect.try(() =>
    childProcess.spawnSync("flock", ["-n", "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor]
    })
  ).pipe(
    // It explains every failure but this one.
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

/** What SQLite says of a file that it may not write, or that another process has. */
const reasons: Record<number, DiskFailed["reason"]> = { 5: "InUse", 8: "Denied", 14: "Denied" }

const failure = (directory: string, cause: unknown) => {
  const { errcode = 0 } = cause as { readonly errcode?: number }
  const reason = reasons[errcode] ?? "Io"
  const path = reason === "Denied" ? `${directory}/lock` : directory
  return new DiskFailed({ operation: "lock", path, reason, cause })
}
