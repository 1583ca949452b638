/**
 * Implements the `Disk` service for one simulated process. Operations are synchronous, except where
 * `DiskHooks` delay them. The hooks may also make them fail.
 *
 * **Gotchas**
 *
 * Abandon the fibers of an ended process instead of interrupting them: their finalizers would wait forever
 * for the disk.
 */
import * as Effect from "effect/Effect"
import type { Disk, DiskFailed, DiskFile } from "@distri/log/storage/Disk"
import { type DiskHooks, type DiskOperation, failOperation, runWithHooks } from "./DiskHooks.ts"
import type { DiskImage, ProcessLifetime } from "./DiskImage.ts"
import type { SimFile } from "./SimFile.ts"
import { parentOf } from "./DirectoryEntries.ts"

/**
 * Creates the `Disk` service of one process; `image` holds the disk's contents. After `image.endProcesses()`,
 * `image.crash()` or `image.lose()`, no pending or new operation completes (SIM3).
 *
 * @category constructors
 */
export const make = (image: DiskImage, hooks: DiskHooks = {}): Disk["Service"] => {
  const simProcess = { image, hooks, lifetime: image.begin() }
  const run = <A>(
    operation: DiskOperation,
    path: string,
    body: () => Effect.Effect<A, DiskFailed>
  ) => runWithHooks(simProcess, operation, path, body)
  /** Runs an operation on the file at `path`, or fails with `NotFound`. */
  const runOnFile = <A>(
    operation: DiskOperation,
    path: string,
    body: (file: SimFile) => Effect.Effect<A, DiskFailed>
  ) =>
    run(operation, path, () => {
      const file = image.file(path)
      return file === undefined ? failOperation(operation, path, "NotFound") : body(file)
    })

  return {
    makeDirectory: (path) =>
      run("makeDirectory", path, () => Effect.sync(() => image.makeDirectory(path))),
    // In the mode `create`, the hooks run twice: before the file is created, and before it is opened.
    open: (path, mode) =>
      Effect.andThen(
        mode === "create" ? run("open", path, () => createIfMissing(image, path)) : Effect.void,
        runOnFile("open", path, (file) => Effect.succeed(open(simProcess, file, mode === "read")))
      ),
    list: (directory) =>
      run("list", directory, () =>
        image.hasDirectory(directory)
          ? Effect.succeed(image.list(directory))
          : failOperation("list", directory, "NotFound")
      ),
    rename: (from, to) =>
      runOnFile("rename", from, (file) => Effect.sync(() => image.rename(file, to))),
    remove: (path) => runOnFile("remove", path, (file) => Effect.sync(() => image.remove(file))),
    syncDirectory: (directory) =>
      run("syncDirectory", directory, () => Effect.sync(() => image.syncDirectory(directory))),
    lock: (directory) =>
      Effect.acquireRelease(
        run("lock", directory, () =>
          image.lock(directory, simProcess.lifetime)
            ? Effect.void
            : failOperation("lock", directory, "InUse")
        ),
        () => Effect.sync(() => image.unlock(directory, simProcess.lifetime))
      )
  }
}

const createIfMissing = (image: DiskImage, path: string): Effect.Effect<void, DiskFailed> => {
  if (image.file(path) !== undefined) return Effect.void
  return image.hasDirectory(parentOf(path))
    ? Effect.sync(() => image.create(path))
    : failOperation("open", path, "NotFound")
}

/**
 * Implements `DiskFile`, the handle of an open file, on a simulated disk.
 *
 * Opens `file`. The handle stays valid if the file is renamed or removed.
 */
const open = (
  process: {
    readonly image: DiskImage
    readonly hooks: DiskHooks
    readonly lifetime: ProcessLifetime
  },
  file: SimFile,
  isReadOnly: boolean
): DiskFile => {
  const writeAt: DiskFile["writeAt"] = (offset, bytes) =>
    runWithHooks(process, "writeAt", file.path, () => {
      if (isReadOnly) return failOperation("writeAt", file.path, "Denied")
      const { capacityBytes, usedBytes } = process.image
      const growthBytes = offset + bytes.length - file.size
      return growthBytes > 0 && usedBytes + growthBytes > capacityBytes
        ? failOperation("writeAt", file.path, "NoSpace")
        : Effect.sync(() => file.write(offset, bytes))
    })
  // A failed sync loses the written sectors: reads still return them, but no later sync persists them.
  const syncWithHooks = (persist: () => void, lose: () => void) =>
    Effect.suspend(() => runWithHooks(process, "sync", file.path, () => Effect.sync(persist), lose))
  return {
    size: Effect.suspend(() =>
      runWithHooks(process, "size", file.path, () => Effect.succeed(file.size))
    ),
    readAt: (offset, length) =>
      runWithHooks(process, "readAt", file.path, () => Effect.succeed(file.read(offset, length))),
    writeAt,
    sync: syncWithHooks(
      () => file.sync(),
      () => file.failSync()
    ),
    // `DiskHooks` see two operations, so that a crash can happen between the write and the sync.
    writeDurably: (offset, bytes) =>
      Effect.andThen(
        writeAt(offset, bytes),
        syncWithHooks(
          () => file.syncWrite(offset, bytes.length),
          () => file.failSyncWrite(offset, bytes.length)
        )
      )
  }
}
