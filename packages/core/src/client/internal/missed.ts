/**
 * An attempt of a call that brought no answer, and what its end means: for the next attempt, for the
 * caller, and for what placement thinks of the node.
 */
import type { Outcome as Placed } from "../../nodes/Placement.ts"
import type { NodeId } from "../../rpc/UpdateInfo.ts"
import type { Refusal } from "../../rpc/RpcError.ts"
import { type CallError, UnknownOutcome } from "../CallError.ts"
import type { Outcome } from "../pure/RetryPolicy.ts"

export class Missed {
  readonly node: NodeId | undefined
  readonly outcome: Outcome
  /** What the caller gets if nothing is left to try. */
  readonly error: CallError

  constructor(node: NodeId | undefined, outcome: Outcome, error: CallError) {
    this.node = node
    this.outcome = outcome
    this.error = error
  }
}

/** Names the call in an error. */
export interface Named {
  readonly service: string
  readonly idempotencyKey?: string
}

/** What a refusal says about the call. A `Refusal` is its final answer. */
export const refused = (node: NodeId, call: Named, refusal: Refusal): Missed | Refusal => {
  switch (refusal._tag) {
    case "NotReady":
      return refusal.started === true
        ? new Missed(node, { _tag: "Unknown" }, new UnknownOutcome({ ...call, node }))
        : new Missed(node, { _tag: "TurnedAway" }, refusal)
    case "Draining":
      return new Missed(node, { _tag: "TurnedAway" }, refusal)
    case "Overloaded":
      return new Missed(node, { _tag: "Overloaded", retryAfterMs: refusal.retryAfterMs }, refusal)
    case "VersionMismatch":
    case "ServiceNotFound":
      return new Missed(node, { _tag: "Unfit" }, refusal)
    default:
      return refusal
  }
}

/** What a lost connection says about the call. */
export const lost = (node: NodeId, call: Named, started: boolean): Missed =>
  new Missed(node, { _tag: started ? "Lost" : "NotSent" }, new UnknownOutcome({ ...call, node }))

/** What placement learns of the node. */
export const verdict = (missed: Missed | Refusal): Placed => {
  if (!(missed instanceof Missed)) {
    const broke = missed._tag === "ServiceFailed" || missed._tag === "DeadlineExceeded"
    return { _tag: broke ? "Failed" : "Refused" }
  }
  const { outcome } = missed
  if (outcome._tag === "Overloaded") return outcome
  const broke = ["Lost", "Unknown", "NotSent"].includes(outcome._tag)
  return { _tag: broke ? "Failed" : "Refused" }
}
