/**
 * Compares the backup that a new cloud starts from with the storage (CB26).
 *
 * The option `restore` outlives the data folder, and would restore the same old file after the next lost disk. A backup
 * that `distri restore --data` has put into the folder is the operator's choice, and only causes a warning.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { InitialState } from "../../../log/membership/initialState.ts"
import * as Archive from "../../../storage/Archive.ts"
import { isLater } from "../../../storage/pure/LiveChain.ts"
import * as Staleness from "../../../storage/pure/Staleness.ts"
import { Storage } from "../../../storage/Storage.ts"
import { refused } from "../../../storage/StorageError.ts"
import type { CloudNodeOptions } from "../../CloudNode.ts"
import { dieWithAdvice } from "../dieWithAdvice.ts"
import { withMark } from "./claim.ts"
import { storageOf } from "./layer.ts"
import { isSchedule } from "./options.ts"
import * as Advice from "./staleAdvice.ts"

export interface Restored extends InitialState {
  /** The mark of the backup's cloud, if that had a storage. */
  readonly mark: string | undefined
}

/** Only the node that bootstraps the cloud runs `store`, so a node that joins is not checked. */
export const withRestoreCheck = (options: CloudNodeOptions, initial: Restored | undefined) => {
  const { abandon, backup, data, restore } = options
  if (initial === undefined || !isSchedule(backup)) return initial
  const check = withMark(initial.mark, Storage.use(Archive.read)).pipe(
    Effect.retry({ times: 2 }),
    Effect.timeoutOrElse({
      duration: restore === undefined ? "5 seconds" : "30 seconds",
      orElse: () => refused("it does not answer in time")
    }),
    Effect.provide(Layer.fresh(storageOf(options))),
    Effect.map(Staleness.latest),
    Effect.matchEffect({
      onSuccess: (stored) => {
        if (stored === undefined || !isLater(stored, initial)) return Effect.void
        const conflict = { id: stored.cloud, own: initial, stored }
        return restore === undefined || abandon === conflict.id
          ? Effect.logWarning(Advice.abandoned(stored))
          : dieWithAdvice(Advice.staleRestore(conflict, restore, data))
      },
      onFailure: ({ issue }) =>
        restore === undefined
          ? Effect.void
          : dieWithAdvice(Advice.uncheckedRestore(restore, issue, data))
    })
  )
  return { ...initial, store: Effect.andThen(check, initial.store) }
}
