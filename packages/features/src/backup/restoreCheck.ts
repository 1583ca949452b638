/**
 * Compares the backup that a new cloud starts from with the storage (CB26).
 *
 * The option `restore` outlives the data folder, and would restore the same old file after the next lost disk. A backup
 * that `distri restore --data` has put into the folder is the operator's choice, and only causes a warning.
 *
 * A storage without the backup's mark may be new, or not mounted yet (SO12). The cloud then starts, and `staleCheck.ts`
 * makes the comparison before the first upload.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { InitialState } from "@distri/log/membership/initialState"
import { Storage } from "@distri/database/protocol/storage/Storage"
import { refused } from "@distri/database/protocol/storage/StorageError"
import * as Archive from "./Archive.ts"
import { isLater } from "./pure/LiveChain.ts"
import * as Staleness from "./pure/Staleness.ts"
import { dieWithAdvice } from "../node/dieWithAdvice.ts"
import { hasMark } from "./claim.ts"
import { storageOf } from "./part.ts"
import { isSchedule, type StorageOptions } from "./options.ts"
import * as Advice from "./staleAdvice.ts"
import * as Evidence from "./staleEvidence.ts"
import { originLacks } from "./tokenSearch.ts"

export interface Restored extends InitialState {
  /** The mark of the backup's cloud, if that had a storage. */
  readonly mark: string | undefined
  readonly origin: Evidence.Origin
}

/** Only the node that bootstraps the cloud runs `prepare`, so a node that joins is not checked. */
export const withRestoreCheck = (
  options: StorageOptions,
  initial: Restored | undefined
): InitialState | undefined => {
  const { abandon, backup, data, restore } = options
  if (initial === undefined || !isSchedule(backup)) return initial
  const isMarked = hasMark(initial.mark)
  const prepare = Effect.all([isMarked, Storage.use(Archive.read), isMarked]).pipe(
    Effect.retry({ times: 2 }),
    Effect.timeoutOrElse({
      duration: restore === undefined ? "5 seconds" : "30 seconds",
      orElse: () => refused("it does not answer in time")
    }),
    Effect.matchEffect({
      onSuccess: Effect.fnUntraced(function* ([wasMarked, archive, isStillMarked]) {
        const stored = Staleness.latest(archive)
        if (stored === undefined || !(yield* originLacks(initial.origin, stored)))
          return restore === undefined || (wasMarked && isStillMarked)
            ? []
            : [Evidence.uncheckedRestoreEntry(initial.id, initial.origin)]
        const hasDiverged = !isLater(stored, initial)
        const conflict = { id: stored.cloud, hasDiverged, own: initial, stored }
        if (restore !== undefined && abandon !== conflict.id)
          return yield* dieWithAdvice(Advice.staleRestore(conflict, restore, data))
        yield* Effect.logWarning(Advice.abandoned(stored))
        return []
      }),
      onFailure: ({ issue }) =>
        restore === undefined
          ? Effect.succeed([])
          : dieWithAdvice(Advice.uncheckedRestore(restore, issue, data))
    }),
    Effect.provide(Layer.fresh(storageOf(options)))
  )
  return { ...initial, prepare }
}
