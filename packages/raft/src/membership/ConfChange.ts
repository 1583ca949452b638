/** Defines a configuration change: a request to add, promote, demote or remove members. */
import type { IncarnationId } from "../IncarnationId.ts"

/** One step of a change. `AddVoter` also promotes a learner, and `AddLearner` also demotes a voter. */
export interface ConfChangeStep {
  readonly kind: "AddVoter" | "AddLearner" | "Remove"
  readonly node: IncarnationId
}

/**
 * A change of membership. `transition` selects whether it takes effect directly, or goes through a joint
 * configuration, in which decisions need a majority of both the old and the new voters:
 *
 * - `Auto`: directly if it adds or removes at most one voter, otherwise like `JointImplicit`.
 * - `JointImplicit`: enters a joint configuration, which the leader leaves automatically.
 * - `JointExplicit`: enters a joint configuration, which the caller leaves by proposing empty `changes`.
 *
 * @category models
 */
export interface ConfChange {
  readonly transition: "Auto" | "JointImplicit" | "JointExplicit"
  readonly changes: ReadonlyArray<ConfChangeStep>
}
