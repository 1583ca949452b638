/**
 * The file system operations that the log needs. Written data is durable after `sync`. A file's creation,
 * renaming or removal is durable after `syncDirectory`.
 *
 * The service is small, so that a simulated disk can lose writes, apply them partly, or fail them, as real
 * disks do.
 *
 * **Gotchas**
 *
 * Never retry a failed write or sync: the operating system may have dropped the unwritten data, and a second
 * sync could still report success.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"

/**
 * A disk operation failed.
 *
 * - `NotFound`: the file or folder does not exist.
 * - `NoSpace`: the disk is full.
 * - `InUse`: another process has locked the folder.
 * - `Denied`: the process lacks permission.
 * - `Io`: any other failure. The contents of the file are now unknown.
 *
 * @category errors
 */
export class DiskFailed extends Schema.TaggedError<DiskFailed>()("DiskFailed", {
  operation: Schema.String,
  path: Schema.String,
  reason: Schema.Literals(["NotFound", "NoSpace", "InUse", "Denied", "Io"]),
  cause: Schema.optionalKey(Schema.Defect())
}) {
  override get message() {
    const { cause, operation, path, reason } = this
    const detail = reason === "Io" && cause instanceof Error ? ` (${cause.message})` : ""
    return `the disk could not ${operation} ${path}: ${explanations[reason]}${detail}`
  }
}

const explanations = {
  NotFound: "there is no such file",
  NoSpace: "it is full; make room, then start the node again",
  InUse: "another process uses the folder; stop that one, or choose another folder",
  Denied: "permission denied; give the user of this process write access",
  Io: "I/O error; check the system log"
}

/**
 * An open file.
 *
 * @category models
 */
export interface DiskFile {
  readonly size: Effect.Effect<number, DiskFailed>
  /** Returns a copy of `length` bytes starting at `offset`, or fewer if the file ends first. */
  readonly readAt: (offset: number, length: number) => Effect.Effect<Uint8Array, DiskFailed>
  /** Writes all of `bytes`, or fails. Writing past the end extends the file. */
  readonly writeAt: (offset: number, bytes: Uint8Array) => Effect.Effect<void, DiskFailed>
  /** Makes all earlier writes to the file durable. */
  readonly sync: Effect.Effect<void, DiskFailed>
  /** Writes and syncs in one step. Call it through the function `writeDurably` below. */
  readonly writeDurably?: (offset: number, bytes: Uint8Array) => Effect.Effect<void, DiskFailed>
}

/** `file.writeDurably`, or `writeAt` and then `sync`. */
export const writeDurably = (
  file: DiskFile,
  offset: number,
  bytes: Uint8Array
): Effect.Effect<void, DiskFailed> =>
  file.writeDurably?.(offset, bytes) ?? Effect.andThen(file.writeAt(offset, bytes), file.sync)

/**
 * Access to the file system. Paths use `/` as the separator.
 *
 * @category services
 */
export class Disk extends Context.Service<
  Disk,
  {
    /** Creates the folder and any missing parents, durably. */
    readonly makeDirectory: (path: string) => Effect.Effect<void, DiskFailed>
    /**
     * Opens a file until the scope closes. `write` allows reading too, and `create` also creates the file if
     * it is missing. No mode truncates the file.
     */
    readonly open: (
      path: string,
      mode: "read" | "write" | "create"
    ) => Effect.Effect<DiskFile, DiskFailed, Scope.Scope>
    /** Returns the file names in a folder, sorted by UTF-16 code unit. */
    readonly list: (directory: string) => Effect.Effect<ReadonlyArray<string>, DiskFailed>
    /** Replaces the file `to` if it exists. */
    readonly rename: (from: string, to: string) => Effect.Effect<void, DiskFailed>
    readonly remove: (path: string) => Effect.Effect<void, DiskFailed>
    /** Files created, renamed and removed in the folder are durable when this returns. */
    readonly syncDirectory: (directory: string) => Effect.Effect<void, DiskFailed>
    /** Locks the folder against other processes until the scope closes, or this process exits or crashes. */
    readonly lock: (directory: string) => Effect.Effect<void, DiskFailed, Scope.Scope>
  }
>()("@distri/core/log/storage/Disk") {}
