/**
 * Deliberate bugs for mutation testing. Each violates a rule of SPEC.md. A test enables one and expects the
 * storage tests to detect the violation. All are off by default, and only tests may enable them.
 *
 * - `tornTailAccepted`: recovery accepts a partly written record (WA5).
 * - `damageSkipped`: recovery treats damage as the end of the log (WA6).
 * - `noDirectorySync`: directories are never synced (WA9).
 * - `failedSyncRetried`: a failed sync is retried once (WA7).
 */
import * as Effect from "effect/Effect"
import type { Disk } from "../Disk.ts"

export interface InjectedBugs {
  readonly tornTailAccepted?: boolean
  readonly damageSkipped?: boolean
  readonly noDirectorySync?: boolean
  readonly failedSyncRetried?: boolean
}

/** Wraps `disk` with the bugs that affect disk operations. */
export const injectDiskBugs = (
  disk: Disk["Service"],
  injectedBugs: InjectedBugs
): Disk["Service"] => ({
  ...disk,
  ...(injectedBugs.noDirectorySync === true && { syncDirectory: () => Effect.void }),
  ...(injectedBugs.failedSyncRetried === true && {
    open: (path, mode) =>
      Effect.map(disk.open(path, mode), (file) => {
        // Without `writeDurably`, the log calls `writeAt` and `sync`, so the retry does not write again.
        const { writeDurably: _, ...rest } = file
        return { ...rest, sync: Effect.catchTag(file.sync, "DiskFailed", () => file.sync) }
      })
  })
})
