/** The defect of a start whose key a run with another payload has (WF76). */
import * as Effect from "effect/Effect"

export const dieOfSharedKey = (workflow: string, executionId: string, isAwaited = false) =>
  Effect.die(
    new Error(
      `the run ${executionId} of ${workflow} has this key and another payload, so ${isAwaited ? "its result is not for this caller" : "nothing was started"}; all users share the keys of a workflow, so put the tenant into its idempotencyKey, and keep the time out of its payload`
    )
  )

export interface AddedRun {
  readonly id: string
  readonly workflow: string
  readonly payload?: string | undefined
}

/** For two starts with one key, of which the first has yet to commit. */
export const checkSamePayload = (first: AddedRun, second: Pick<AddedRun, "payload">) =>
  first.payload === second.payload ? Effect.void : dieOfSharedKey(first.workflow, first.id)
