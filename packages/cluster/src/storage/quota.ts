/**
 * Measures how full the store is, and refuses new work once the collections hold `bytesMax` together (WF7). They
 * have no size limit in the database, because accepted work must be able to finish.
 */
import { Database } from "@distri/database/node/Database"
import * as Effect from "effect/Effect"
import { ClusterStorageFull } from "../errors/ClusterError.ts"
import { prefix } from "./collections.ts"
import { CurrentJob } from "./currentWork.ts"

/** `isFollowUp`: the work belongs to a run or a cron job that was accepted earlier. So does all that a job adds. */
export type CheckQuota = (isFollowUp: boolean) => Effect.Effect<void, ClusterStorageFull>

export interface Space {
  readonly bytes: number
  /** The used part of `bytesMax`, or of the room that other data leaves in the database, whichever is more. */
  readonly fill: number
}

/** Runs and jobs that fill the store free it only by ending, so what they add may exceed `bytesMax` by this factor. */
const followUpRatio = 1.5
/** With a smaller part of the database, workflows and queues are not what fills it. */
const shareMin = 0.1

/** Makes an effect that measures this node's replica. */
export const makeMeasure = Effect.fnUntraced(function* (bytesMax: number) {
  const { collections, host, usage } = yield* Database
  const measure = Effect.map(collections, (all): Space => {
    const own = all.filter(({ name }) => name.startsWith(prefix))
    const bytes = own.reduce((sum, each) => sum + each.bytes, 0)
    const documents = own.reduce((sum, each) => sum + each.documents, 0)
    const whole = usage!()
    const share = Math.max(bytes / whole.bytes, documents / whole.documents)
    const taken = share * whole.utilization
    const ofRoom = share >= shareMin ? taken / (taken + Math.max(0, 1 - whole.utilization)) : 0
    return { bytes, fill: Math.max(bytes / bytesMax, ofRoom) }
  })
  // Each step and each offer asks, and many of them see one state.
  const byState = new WeakMap<object, Space>()
  return Effect.suspend(() => {
    const state = host!.current()
    const known = byState.get(state)
    return known
      ? Effect.succeed(known)
      : Effect.map(measure, (space) => (byState.set(state, space), space))
  })
})

const warningOf = ({ bytes, fill }: Space, bytesMax: number, isDeleting: boolean) => {
  const cure = `retry or delete failed work, ${isDeleting ? "shorten" : "set"} keepFinished of ClusterDistri.layer, which deletes finished work`
  return fill > bytes / bytesMax
    ? `workflows, messages and queues take ${bytes} bytes, which is ${Math.floor(100 * fill)} % of the room that other data leaves them, and at 100 % all writes that add data are refused; delete other data, ${cure}, or raise databaseLimits or the memory of each node`
    : `workflows, messages and queues take ${bytes} of ${bytesMax} bytes, and new ones are refused at that limit; ${cure}, or raise bytesMax`
}

export const makeCheckQuota = Effect.fnUntraced(function* (bytesMax: number, isDeleting = false) {
  const measure = yield* makeMeasure(bytesMax)
  // Above 0.6 runs shrink, so 0.8 means that this no longer suffices.
  const levels = isDeleting ? [0.8] : [0.5, 0.8]
  /** The highest level that was logged, 1 after the error. It is logged again only after the store has shrunk. */
  let logged = 0
  const check: CheckQuota = Effect.fnUntraced(function* (isFollowUp) {
    const space = yield* measure
    const { bytes, fill } = space
    const level = levels.findLast((each) => fill >= each) ?? 0
    if (fill < 0.9 * logged) logged = level
    if (level > logged) {
      logged = level
      yield* Effect.logWarning(warningOf(space, bytesMax, isDeleting))
    }
    const isAccepted = isFollowUp || (yield* CurrentJob) !== undefined
    if (bytes < bytesMax * (isAccepted ? followUpRatio : 1)) return
    const error = new ClusterStorageFull({ bytes, bytesMax })
    // Logged here, because a workflow retries after this error without logging it.
    if (logged < 1) yield* Effect.logError(error.message)
    logged = 1
    return yield* error
  })
  return check
})
