/**
 * Keeps a transactional activity that suspends from committing its writes twice (WF4). Effect runs such an
 * activity again from its start.
 *
 * Before a sleep, the writes are put off until the activity ends. Before any other wait they have to commit,
 * since they may be what ends it. Their hashes are stored, and the same writes are left out later.
 */
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import { type Request, Requests } from "../storage/collections.ts"
import { workflowPrefix } from "../storage/effectInternals.ts"
import { envelopeOf, hashOfWrites } from "../storage/envelopes.ts"
import type { Outcome } from "../workflows/outcomes.ts"
import { CurrentTransaction } from "../storage/transaction.ts"
import { describe } from "./envelopes.ts"

/** The timer, child or signal that the activity waits for. Each has a key, so it is stored once anyway. */
const isOfEngine = (operation: SingleOperation): boolean =>
  operation._tag === "AddDocument" &&
  operation.collection === Requests.collection &&
  (operation.document as Request).entityType.startsWith(workflowPrefix)

/** Takes the writes that must not commit now out of the transaction. Returns the fields to set in `request`. */
export const settle = Effect.fnUntraced(function* (request: Request, outcome: () => Outcome) {
  const { hasSlept, isOpen, operations } = yield* CurrentTransaction
  if (!isOpen || operations.every(isOfEngine) || !request.entityType.startsWith(workflowPrefix))
    return {}
  const { cause, state } = outcome()
  if (state !== "suspended" && request.committed === undefined) return {}

  const earlier = [...(request.committed ?? [])]
  const committed = [...earlier]
  const isPutOff = state === "suspended" && hasSlept === true
  const kept = operations.filter((operation) => {
    if (isOfEngine(operation)) return true
    const hash = hashOfWrites([operation])
    const at = earlier.indexOf(hash)
    if (at >= 0) earlier.splice(at, 1)
    else if (!isPutOff) committed.push(hash)
    return at < 0 && !isPutOff
  })
  operations.splice(0, Infinity, ...kept)

  if (state === "suspended" && cause === undefined) {
    const { name } = envelopeOf(request).payload as { readonly name: string }
    yield* Effect.logError(
      `in ${describe(request)}, the transactional activity "${name}" ${isPutOff ? "sleeps durably" : "suspends"}, and so runs again from its start; move the sleep, deferred or child workflow out of it, between two activities`
    )
  }
  return { committed: committed.slice(-1000) }
})
