/** Notices that the key of a run comes again with another payload, as when two tenants have an order 1001 (WF76). */
import * as Effect from "effect/Effect"
import type * as Workflow from "effect/workflow/Workflow"
import { toJson } from "../storage/collections.ts"
import { hashOfPayload } from "../storage/usedKeys.ts"
import type * as Store from "./store.ts"
import { codecsOf } from "../storage/values.ts"

export const textOfPayload = Effect.fnUntraced(function* (workflow: Workflow.Any, payload: object) {
  const json = yield* codecsOf(workflow).strictPayload.encode(payload)
  return yield* toJson(`the request Workflow/${workflow._tag}.run`, json)
})

/** False if it cannot tell: 0.6.0 has shrunk the run, or this release cannot read its payload. */
export const hasOtherPayload = Effect.fnUntraced(
  function* (store: Store.Store, run: Store.Run, workflow: Workflow.Any, payload: object) {
    const stored = yield* store.textOf(run, "payload")
    const given = yield* textOfPayload(workflow, payload)
    if (stored === undefined) return run.hash !== undefined && run.hash !== hashOfPayload(given)
    if (stored === given) return false
    // An earlier release may have written the same value otherwise.
    const value = yield* codecsOf(workflow).payload.parse(stored)
    return (yield* textOfPayload(workflow, value)) !== given
  },
  Effect.orElseSucceed(() => false)
)
