/** Tells of the changes of jobs that this node applies, so that nothing has to poll. */
import { Database } from "@distri/database/node/Database"
import type { Change } from "@distri/store/watch/Change"
import * as Effect from "effect/Effect"
import { Jobs } from "../storage/collections.ts"

export interface Follower {
  /** A read of the replica already has this change. */
  readonly onChange: (change: Change) => void
  /** The replica was restored from a snapshot, so any document may have changed. */
  readonly onMissed: () => void
  /** All changes up to `version` have been told. A fiber that has waited for a write can run before this. */
  readonly onVersion?: (version: number) => void
}

/** Calls `follower` until the scope closes. It must not run a fiber. */
export const follow = Effect.fnUntraced(function* (
  collections: ReadonlyArray<string>,
  follower: Follower
) {
  const host = (yield* Database).host!
  let unpublished: Array<Change> = []
  let hasMissed = false
  let isClosed = false
  yield* Effect.addFinalizer(() => Effect.sync(() => void (isClosed = true)))
  host.onChanges({
    push: (_, changes) => {
      if (isClosed) return
      for (const change of changes)
        if (collections.includes(change.collection) && change.kind !== "dropped")
          unpublished.push(change)
    },
    reset: () => void (hasMissed = !isClosed)
  })
  host.onState(({ index }) => {
    if (unpublished.length > 0) {
      for (const change of unpublished) follower.onChange(change)
      unpublished = []
    }
    if (hasMissed) follower.onMissed()
    hasMissed = false
    follower.onVersion?.(index)
  })
})

export const followJobs = (follower: Follower) => follow([Jobs.collection], follower)
