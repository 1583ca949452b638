/** Hooks that inject delays and failures into the operations of a simulated disk. */
import { type Disk, DiskFailed, type DiskFile } from "@distri/log/storage/Disk"
import * as Effect from "effect/Effect"
import type { ProcessLifetime } from "./DiskImage.ts"

/**
 * The name of a disk or file operation.
 *
 * @category models
 */
export type DiskOperation = keyof Disk["Service"] | keyof DiskFile

/**
 * Callbacks that delay or fail the disk operations of one process.
 *
 * @category models
 */
export interface DiskHooks {
  /**
   * Runs before the operation. To simulate a crash here, call `DiskImage.crash` or `DiskImage.endProcesses`,
   * and return `Effect.never`.
   */
  readonly delay?: (operation: DiskOperation, path: string) => Effect.Effect<void>
  /**
   * Returns a reason to fail the operation. A failed sync loses the unsynced data; a failed write writes
   * nothing.
   */
  readonly fault?: (operation: DiskOperation, path: string) => DiskFailed["reason"] | undefined
}

/**
 * Runs one operation through the hooks. If the process has ended, the operation never completes (SIM3). If
 * `hooks.fault` fails it, `onFault` runs instead of `body`: a sync uses it to lose the unsynced data.
 */
export const runWithHooks = <A>(
  { hooks, lifetime }: { readonly hooks: DiskHooks; readonly lifetime: ProcessLifetime },
  operation: DiskOperation,
  path: string,
  body: () => Effect.Effect<A, DiskFailed>,
  onFault?: () => void
): Effect.Effect<A, DiskFailed> =>
  Effect.andThen(hooks.delay?.(operation, path) ?? Effect.void, () => {
    if (lifetime.isOver) return Effect.never
    const reason = hooks.fault?.(operation, path)
    if (reason === undefined) return body()
    onFault?.()
    return failOperation(operation, path, reason)
  })

export const failOperation = (
  operation: DiskOperation,
  path: string,
  reason: DiskFailed["reason"]
) => Effect.fail(new DiskFailed({ operation, path, reason }))
