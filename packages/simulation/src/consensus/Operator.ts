/**
 * Simulates a human operator who changes the cluster's membership. It works on one plan at a time, proposing
 * steps to the current leader until the plan is complete or times out. Members that lost their disks are
 * replaced first. It skips changes that would leave no quorum of voters that still have their disks, because
 * no protocol survives that.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { ConfChange, ConfChangeStep } from "@distri/raft/membership/ConfChange"
import type { Configuration } from "@distri/raft/membership/Configuration"
import { Random } from "../random/Random.ts"
import type { Cloud } from "./Cloud.ts"
import type { Membership } from "./Fault.ts"
import type { Process } from "./Process.ts"
import { hasQuorum, leaderOf } from "./quorums.ts"

type Role = "voter" | "learner" | "none"

/** The target role of one node, or of two nodes that change together by joint consensus, with a deadline. */
interface Plan {
  readonly goals: ReadonlyArray<{ readonly node: Process; readonly role: Role }>
  readonly untilMs: number
}

const pollEveryMs = 100
const planTimeoutMs = 8_000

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

  add(fault: Membership): void {
    const node = this.cloud.named(fault.node)
    const peer = this.cloud.named(fault.peer)
    if (node === undefined || peer === undefined) return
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
        this.addPlan([[peer, "learner"]])
        this.addPlan([[node, "none"]])
        return this.addPlan([[peer, "voter"]])
      case "jointReplace":
        return this.addPlan([
          [node, "none"],
          [peer, "voter"]
        ])
      case "jointDemote":
        return this.addPlan([
          [node, "learner"],
          [peer, "voter"]
        ])
    }
  }

  /** Drops all plans. Changes that are already in the log still complete. */
  heal(): void {
    this.plans = []
    this.isLivenessPhase = true
  }

  private addPlan(goals: ReadonlyArray<readonly [Process, Role]>): void {
    this.plans.push({
      goals: goals.map(([node, role]) => ({ node, role })),
      untilMs: this.cloud.nowMs + planTimeoutMs * (this.plans.length + 1)
    })
  }

  private scheduleNext(): void {
    this.cloud.heap.set(this.cloud.nowMs + pollEveryMs, () => {
      this.proposeNextChange()
      this.scheduleNext()
    })
  }

  private proposeNextChange(): void {
    const leader = leaderOf(this.cloud)
    if (leader === undefined) return
    const { configuration } = leader.raft!
    if (configuration.votersOutgoing.length > 0) {
      // Leave the joint configuration. With `autoLeave` the leader does so itself; sometimes propose it
      // anyway.
      if (!configuration.autoLeave || this.random.chance(0.1)) this.propose(leader, "Auto", [])
      return
    }
    const lost = this.memberWithLostDisk(configuration)
    if (lost !== undefined) return this.replaceMember(leader, configuration, lost)
    const plan = this.plans[0]
    if (plan === undefined || this.isLivenessPhase) return
    const steps = plan.goals.flatMap(({ node, role }) => stepTo(configuration, node.id, role))
    if (steps.length === 0 || this.cloud.nowMs > plan.untilMs) this.plans.shift()
    else this.proposeSteps(leader, plan, steps)
  }

  private proposeSteps(leader: Process, plan: Plan, steps: ReadonlyArray<ConfChangeStep>): void {
    for (const { node } of plan.goals) provision(node)
    const { configuration } = leader.raft!
    if (!this.isSurvivable(configuration, steps) || this.shouldAwaitCatchUp(leader, steps)) return
    const isJoint = steps.length > 1 || this.random.chance(0.1)
    const transition = isJoint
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
   * A node that lost its disk has a new id. Removes the old id `lost`. If that was a voter, plans to add the
   * new id as a learner and promote it.
   */
  private replaceMember(leader: Process, configuration: Configuration, lost: IncarnationId): void {
    const node = this.cloud.named(lost.split("/")[0]!)!
    if (configuration.voters.includes(lost)) this.planRejoin(node)
    this.propose(leader, "Auto", [{ kind: "Remove", node: lost }])
  }

  private planRejoin(node: Process): void {
    const isPlanned = this.plans.some(({ goals }) => goals.some((goal) => goal.node === node))
    if (isPlanned || this.isLivenessPhase) return
    this.addPlan([[node, "learner"]])
    this.addPlan([[node, "voter"]])
  }

  private memberWithLostDisk(configuration: Configuration): IncarnationId | undefined {
    const { voters, learners } = configuration
    return [...voters, ...learners].find((id) => this.cloud.node(id) === undefined)
  }

  /** Whether a quorum remains after `steps`. Crashed voters count, unless they lost their disks. */
  private isSurvivable(
    configuration: Configuration,
    steps: ReadonlyArray<ConfChangeStep>
  ): boolean {
    const removed = steps.filter(({ kind }) => kind !== "AddVoter").map(({ node }) => node)
    const added = steps.filter(({ kind }) => kind === "AddVoter").map(({ node }) => node)
    const kept = configuration.voters.filter((id) => !removed.includes(id))
    const voters = [...kept, ...added]
    const hasDisk = (id: IncarnationId) => this.cloud.node(id) !== undefined
    return voters.length > 0 && hasQuorum({ ...configuration, voters }, hasDisk)
  }

  /** Whether to postpone promoting a learner that lags far behind. One call in ten ignores the lag. */
  private shouldAwaitCatchUp(leader: Process, steps: ReadonlyArray<ConfChangeStep>): boolean {
    const { progress, log } = leader.raft!
    const waitsForCatchUp = this.random.chance(0.9)
    return (
      waitsForCatchUp &&
      steps.some(({ kind, node }) => {
        const match = progress.find(({ id }) => id === node)?.match ?? log.lastIndex
        return kind === "AddVoter" && match + 20 < log.lastIndex
      })
    )
  }
}

/** The step that gives `id` its target role, or no step if it has that role. */
const stepTo = (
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
