/** The defect of a start whose key a run with another payload has (WF76). */
import * as Effect from "effect/Effect"
import { hashOf } from "./envelopes.ts"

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
  readonly hash?: string | undefined
}

type Payload = Pick<AddedRun, "hash" | "payload">

/** Short, because each shrunk run has one. A stored format. */
export const hashOfPayload = (text: string): string => hashOf(text).slice(0, 12)

/** Undefined if 0.6.0 has left the run without both. */
export const hashIn = ({ hash, payload }: Payload): string | undefined =>
  payload === undefined ? hash : hashOfPayload(payload)

/** For a start in a transaction, whose key `first` has. */
export const checkSamePayload = (first: AddedRun, second: Payload) =>
  (hashIn(first) ?? hashIn(second)) === hashIn(second)
    ? Effect.void
    : dieOfSharedKey(first.workflow, first.id)
