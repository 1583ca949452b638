/**
 * Refuses new work once the collections hold `bytesMax` together (WF7). They have no size limit in the
 * database, because accepted work must be able to finish.
 */
import { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import { ClusterStorageFull } from "../ClusterError.ts"
import { prefix } from "./collections.ts"

/** `isFollowUp`: the work belongs to a run or a cron job that was accepted earlier. */
export type CheckQuota = (isFollowUp: boolean) => Effect.Effect<void, ClusterStorageFull>

/** Runs that fill the store free it only by ending, so their steps may exceed `bytesMax` by this factor. */
const followUpRatio = 1.5

export const storedBytes = Effect.map(
  Database.use(({ collections }) => collections),
  (all) => all.reduce((sum, { bytes, name }) => (name.startsWith(prefix) ? sum + bytes : sum), 0)
)

export const makeCheckQuota = Effect.fnUntraced(function* (bytesMax: number, isDeleting = false) {
  const measure = Effect.provideService(storedBytes, Database, yield* Database)
  const warnAtRatio = isDeleting ? 0.8 : 0.5
  /** 1 after the warning, 2 after the error. Each is logged again only after the store has shrunk. */
  let level = 0
  const check: CheckQuota = Effect.fnUntraced(function* (isFollowUp) {
    const bytes = yield* measure
    const ratio = bytes / bytesMax
    if (ratio < 0.9) level = Math.min(level, ratio < 0.9 * warnAtRatio ? 0 : 1)
    if (ratio >= warnAtRatio && level < 1) {
      level = 1
      yield* Effect.logWarning(
        `messages and queues take ${bytes} of ${bytesMax} bytes, and new ones are refused at that limit; ${isDeleting ? "shorten" : "set"} keepFinished of ClusterDistri.layer, which deletes finished work, or raise bytesMax`
      )
    }
    if (ratio < (isFollowUp ? followUpRatio : 1)) return
    const error = new ClusterStorageFull({ bytes, bytesMax })
    // Logged here, because a workflow retries after this error without logging it.
    if (level < 2) yield* Effect.logError(error.message)
    level = 2
    return yield* error
  })
  return check
})
