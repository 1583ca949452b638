/** Implements `DiskFile`, the handle of an open file, on a simulated disk. */
import type { DiskFile } from "@distri/log/storage/Disk"
import * as Effect from "effect/Effect"
import { runWithHooks, type DiskHooks, failOperation } from "./DiskHooks.ts"
import type { DiskImage, ProcessLifetime } from "./DiskImage.ts"
import type { SimFile } from "./SimFile.ts"

/** Opens `file`. The handle stays valid if the file is renamed or removed. */
export const open = (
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
