/**
 * Computes the configuration after a membership change, or the reason why the change is invalid. A simple
 * change affects at most one voter, so that every old majority overlaps every new majority (Ongaro's
 * dissertation, §4.1). A larger change enters a joint configuration (Raft §6), in which decisions need a
 * majority of both the old voters (the outgoing half) and the new ones (the incoming half). A change without
 * steps ends the joint configuration.
 *
 * Only `applyChange` rejects a change that has no effect. The functions that it calls accept one.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import type { ConfChange, ConfChangeStep } from "./ConfChange.ts"
import { type Configuration, isJoint, sameConfiguration, sortedIds } from "./Configuration.ts"

/**
 * Why a change is invalid.
 *
 * - `AlreadyJoint`: the change enters a joint configuration, but the configuration is already joint.
 * - `NotJoint`: the change ends a joint configuration, but the configuration is not joint.
 * - `Joint`: the change is simple, but the configuration is joint.
 * - `NoVoters`: no voter would remain.
 * - `NoVotersYet`: there are no voters to form the outgoing half of a joint configuration.
 * - `SeveralVoters`: a simple change affects more than one voter.
 * - `Unchanged`: the change has no effect.
 * - `NoName`: a step has an empty id.
 *
 * @category errors
 */
export type ConfChangeError =
  | "AlreadyJoint"
  | "NotJoint"
  | "Joint"
  | "NoVoters"
  | "NoVotersYet"
  | "SeveralVoters"
  | "Unchanged"
  | "NoName"

/**
 * Applies the steps of `change` in order. If several steps name the same node, the last one wins.
 *
 * Unlike in etcd-io/raft, an `Auto` change with several steps is not joint if at most one voter changes.
 *
 * @category combinators
 */
export const applyChange = (
  configuration: Configuration,
  change: ConfChange
): Configuration | ConfChangeError => {
  if (change.changes.some((step) => step.node === "")) return "NoName"
  const next = nextConfiguration(configuration, change)
  return typeof next === "object" && sameConfiguration(configuration, next) ? "Unchanged" : next
}

const nextConfiguration = (
  configuration: Configuration,
  { changes: steps, transition }: ConfChange
) => {
  if (steps.length === 0) return leaveJoint(configuration)
  const autoLeave = transition !== "JointExplicit"
  if (transition !== "Auto") return enterJoint(configuration, autoLeave, steps)
  const next = applySimple(configuration, steps)
  return next === "SeveralVoters" ? enterJoint(configuration, autoLeave, steps) : next
}

/**
 * Applies the steps without a joint configuration. At most one voter may change, and any number of
 * learners.
 */
export const applySimple = (
  configuration: Configuration,
  steps: ReadonlyArray<ConfChangeStep>
): Configuration | ConfChangeError => {
  if (isJoint(configuration)) return "Joint"
  const next = applySteps(configuration, steps)
  if (next.voters.length === 0) return "NoVoters"
  return countDifferences(configuration.voters, next.voters) > 1 ? "SeveralVoters" : next
}

/** Keeps the current voters as the outgoing half, and applies the steps to the incoming half. */
export const enterJoint = (
  configuration: Configuration,
  autoLeave: boolean,
  steps: ReadonlyArray<ConfChangeStep>
): Configuration | ConfChangeError => {
  if (isJoint(configuration)) return "AlreadyJoint"
  if (configuration.voters.length === 0) return "NoVotersYet"
  const joint = { ...configuration, votersOutgoing: configuration.voters, autoLeave }
  const next = applySteps(joint, steps)
  return next.voters.length === 0 ? "NoVoters" : next
}

/** Drops the outgoing half, and turns `learnersNext` into learners. */
export const leaveJoint = (configuration: Configuration): Configuration | ConfChangeError => {
  if (!isJoint(configuration)) return "NotJoint"
  return {
    voters: configuration.voters,
    votersOutgoing: [],
    learners: sortedIds([...configuration.learners, ...configuration.learnersNext]),
    learnersNext: [],
    autoLeave: false
  }
}

/** Each step clears its node's role, then assigns the new one, if any. `votersOutgoing` does not change. */
const applySteps = (
  configuration: Configuration,
  steps: ReadonlyArray<ConfChangeStep>
): Configuration => {
  const voters = new Set(configuration.voters)
  const learners = new Set(configuration.learners)
  const learnersNext = new Set(configuration.learnersNext)
  for (const { kind, node } of steps) {
    voters.delete(node)
    learners.delete(node)
    learnersNext.delete(node)
    if (kind === "AddVoter") voters.add(node)
    if (kind === "AddLearner") {
      // Voters and learners never overlap, so an outgoing voter waits in `learnersNext`.
      const targetSet = configuration.votersOutgoing.includes(node) ? learnersNext : learners
      targetSet.add(node)
    }
  }
  return {
    ...configuration,
    voters: sortedIds(voters),
    learners: sortedIds(learners),
    learnersNext: sortedIds(learnersNext)
  }
}

const countDifferences = (
  left: ReadonlyArray<IncarnationId>,
  right: ReadonlyArray<IncarnationId>
): number =>
  left.filter((id) => !right.includes(id)).length + right.filter((id) => !left.includes(id)).length
