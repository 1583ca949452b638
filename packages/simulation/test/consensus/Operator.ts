/**
 * Simulates a human operator who changes the cluster's membership. It works on one plan at a time, proposing
 * steps to the current leader until the plan is complete or times out. Members that lost their disks are
 * removed first. It holds back a plan that would leave no quorum of voters that still have their disks,
 * because no protocol survives that.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { ConfChange, ConfChangeStep } from "@distri/raft/membership/ConfChange"
import type { Configuration } from "@distri/raft/membership/Configuration"
import { Random } from "../../src/random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import type { MembershipChange } from "./Fault.ts"
import type { Process } from "./Process.ts"
import { hasQuorum, leaderOf } from "./quorums.ts"

type Role = "voter" | "learner" | "none"

/** The target role of one node, or of two nodes that change together by joint consensus, with a deadline. */
interface Plan {
  readonly targets: ReadonlyArray<{ readonly node: Process; readonly role: Role }>
  readonly deadlineMs: number
}

const pollIntervalMs = 100
const planTimeoutMs = 8_000
/** A learner counts as caught up if it lags by at most this many entries. */
const catchUpLagMax = 20

export class Operator {
  private readonly cloud: Cloud
  private readonly random: Random
  private plans: Array<Plan> = []
  /**
   * True once all faults have ended. Then no plan runs, but members that lost their disks are still removed.
   */
  private isLivenessPhase = false

  constructor(cloud: Cloud) {
    this.cloud = cloud
    this.random = new Random(cloud.seed, "operator")
    this.scheduleNext()
  }

  /** Queues the plans for `fault`. `MembershipChange` explains its kinds. */
  add(fault: MembershipChange): void {
    const node = this.cloud.nodeByName(fault.node)
    const successor = this.cloud.nodeByName(fault.peer)
    if (node === undefined || successor === undefined) return
    switch (fault.kind) {
      case "add":
      case "demote":
        return this.addPlan([[node, "learner"]])
      case "promote":
        this.addPlan([[node, "learner"]])
        return this.addPlan([[node, "voter"]])
      case "remove":
        return this.addPlan([[node, "none"]])
      case "replace":
        this.addPlan([[successor, "learner"]])
        this.addPlan([[node, "none"]])
        return this.addPlan([[successor, "voter"]])
      case "jointReplace":
        return this.addPlan([
          [node, "none"],
          [successor, "voter"]
        ])
      case "jointDemote":
        return this.addPlan([
          [node, "learner"],
          [successor, "voter"]
        ])
    }
  }

  /** Starts the liveness phase, and drops all plans. Changes that are already in the log still complete. */
  heal(): void {
    this.plans = []
    this.isLivenessPhase = true
  }

  private addPlan(targets: ReadonlyArray<readonly [Process, Role]>): void {
    this.plans.push({
      targets: targets.map(([node, role]) => ({ node, role })),
      // Each plan ahead in the queue may use its whole timeout.
      deadlineMs: this.cloud.nowMs + planTimeoutMs * (this.plans.length + 1)
    })
  }

  private scheduleNext(): void {
    this.cloud.timers.schedule(this.cloud.nowMs + pollIntervalMs, () => {
      this.proposeNextChange()
      this.scheduleNext()
    })
  }

  private proposeNextChange(): void {
    const leader = leaderOf(this.cloud)
    if (leader === undefined) return
    const { configuration } = leader.raft!
    if (configuration.votersOutgoing.length > 0) {
      // A change without steps ends this joint configuration. With `autoLeave` the leader proposes that
      // change itself, but the operator sometimes does so as well.
      if (!configuration.autoLeave || this.random.chance(0.1)) this.propose(leader, "Auto", [])
      return
    }
    const lostId = this.memberWithLostDisk(configuration)
    if (lostId !== undefined) return this.removeLostMember(leader, configuration, lostId)
    const plan = this.plans[0]
    if (plan === undefined || this.isLivenessPhase) return
    const steps = plan.targets.flatMap(({ node, role }) =>
      stepsToRole(configuration, node.id, role)
    )
    const isComplete = steps.length === 0
    if (isComplete || this.cloud.nowMs > plan.deadlineMs) this.plans.shift()
    else this.proposeSteps(leader, plan, steps)
  }

  private proposeSteps(leader: Process, plan: Plan, steps: ReadonlyArray<ConfChangeStep>): void {
    for (const { node } of plan.targets) provision(node)
    const { configuration } = leader.raft!
    if (!this.keepsQuorum(configuration, steps) || this.shouldAwaitCatchUp(leader, steps)) return
    const usesRandomTransition = steps.length > 1 || this.random.chance(0.1)
    const transition = usesRandomTransition
      ? this.random.pick(["Auto", "JointImplicit", "JointExplicit"] as const)
      : "Auto"
    this.propose(leader, transition, steps)
    // Sometimes propose a second change immediately, which Raft must reject or defer.
    if (this.random.chance(0.1)) this.propose(leader, "Auto", steps)
  }

  private propose(
    leader: Process,
    transition: ConfChange["transition"],
    changes: ReadonlyArray<ConfChangeStep>
  ): void {
    const change: ConfChange = { transition, changes }
    leader.run(() =>
      leader.step({
        _tag: "ConfChangeProposed",
        token: this.cloud.nextToken(),
        change,
        timeMs: leader.clockMs()
      })
    )
  }

  /**
   * Removes `lostId`, the old id of a node that lost its disk. If that was a voter, plans to add the node's
   * new id as a learner and promote it.
   */
  private removeLostMember(
    leader: Process,
    configuration: Configuration,
    lostId: IncarnationId
  ): void {
    // An id has the form "name/incarnation".
    const nodeName = lostId.split("/")[0]!
    const node = this.cloud.nodeByName(nodeName)!
    if (configuration.voters.includes(lostId)) this.planRejoin(node)
    this.propose(leader, "Auto", [{ kind: "Remove", node: lostId }])
  }

  private planRejoin(node: Process): void {
    const isPlanned = this.plans.some(({ targets }) =>
      targets.some((target) => target.node === node)
    )
    if (isPlanned || this.isLivenessPhase) return
    this.addPlan([[node, "learner"]])
    this.addPlan([[node, "voter"]])
  }

  private memberWithLostDisk(configuration: Configuration): IncarnationId | undefined {
    const { voters, learners } = configuration
    return [...voters, ...learners].find((id) => !this.hasDisk(id))
  }

  /** A node that loses its disk gets a new id, so the cloud no longer finds it by the old one. */
  private hasDisk(id: IncarnationId): boolean {
    return this.cloud.node(id) !== undefined
  }

  /** Whether a quorum remains after `steps`. Crashed voters count, unless they lost their disks. */
  private keepsQuorum(configuration: Configuration, steps: ReadonlyArray<ConfChangeStep>): boolean {
    const nonVoters = steps.filter(({ kind }) => kind !== "AddVoter").map(({ node }) => node)
    const newVoters = steps.filter(({ kind }) => kind === "AddVoter").map(({ node }) => node)
    const remainingVoters = configuration.voters.filter((id) => !nonVoters.includes(id))
    const voters = [...remainingVoters, ...newVoters]
    return voters.length > 0 && hasQuorum({ ...configuration, voters }, (id) => this.hasDisk(id))
  }

  /** Whether to postpone promoting a learner that lags far behind. One call in ten ignores the lag. */
  private shouldAwaitCatchUp(leader: Process, steps: ReadonlyArray<ConfChangeStep>): boolean {
    const { progress, log } = leader.raft!
    const checksLag = this.random.chance(0.9)
    return (
      checksLag &&
      steps.some(({ kind, node }) => {
        // A node that is not a member yet has no progress, and is not waited for.
        const match = progress.find(({ id }) => id === node)?.match ?? log.lastIndex
        return kind === "AddVoter" && match + catchUpLagMax < log.lastIndex
      })
    )
  }
}

/** The step that gives `id` its target role, or no step if it has that role. */
const stepsToRole = (
  configuration: Configuration,
  id: IncarnationId,
  role: Role
): ReadonlyArray<ConfChangeStep> => {
  const isVoter = configuration.voters.includes(id)
  const isLearner = configuration.learners.includes(id)
  const currentRole: Role = isVoter ? "voter" : isLearner ? "learner" : "none"
  if (currentRole === role) return []
  const kind = role === "voter" ? "AddVoter" : role === "learner" ? "AddLearner" : "Remove"
  return [{ kind, node: id }]
}

/** Starts a spare node (one that was not an initial voter) the first time it is needed. */
const provision = (node: Process): void => {
  if (node.isProvisioned) return
  node.isProvisioned = true
  node.start()
}
