/**
 * Injects each fault of the Raft simulator at its scheduled time, and ends all faults for the liveness phase,
 * in which the nodes must recover.
 */
import type { Cloud } from "./Cloud.ts"
import type { Fault, Flood, InjectedEvent } from "./Fault.ts"
import { isNetworkFault, type NetworkFault } from "./Network.ts"
import type { Operator } from "./Operator.ts"
import type { Process } from "./Process.ts"

export class FaultInjector {
  private readonly cloud: Cloud
  private readonly operator: Operator
  /** The faults with a duration that have begun and not yet ended. */
  private readonly activeFaults = new Set<Fault>()
  private isHealed = false

  constructor(cloud: Cloud, operator: Operator, faults: ReadonlyArray<Fault>) {
    this.cloud = cloud
    this.operator = operator
    for (const fault of faults) cloud.timers.schedule(fault.at, () => this.begin(fault))
  }

  /** Ends all faults and restarts crashed nodes, for the liveness phase (RA18). */
  heal(): void {
    for (const fault of this.activeFaults) this.end(fault)
    this.isHealed = true
    this.cloud.isFaultPhase = false
    this.cloud.network.heal()
    this.operator.heal()
    for (const node of this.cloud.nodes) {
      node.cancelPendingCrash()
      if (node.isProvisioned) node.start()
    }
    this.cloud.emit({ _tag: "Healed" })
  }

  private begin(fault: Fault): void {
    if (this.isHealed) return
    this.cloud.emit({ _tag: "FaultInjected", fault })
    if ("forMs" in fault) {
      this.activeFaults.add(fault)
      this.cloud.timers.schedule(this.cloud.nowMs + fault.forMs, () => this.end(fault))
    }
    if (isNetworkFault(fault)) return this.cloud.network.begin(fault)
    if (fault.kind === "flood") return this.flood(fault.entries)
    const node = this.cloud.nodeByName(fault.node)
    if (node !== undefined) this.injectAtNode(node, fault)
  }

  private injectAtNode(node: Process, fault: Exclude<Fault, NetworkFault | Flood>): void {
    switch (fault.kind) {
      case "crash":
        return this.nodeToCrash(node)?.scheduleCrash(fault)
      case "pause":
        return node.pause(fault)
      case "slowDisk":
        node.timing.slowSyncMs += fault.syncMs
        return
      case "slowApply":
        node.timing.slowApplyMs += fault.applyMs
        return
      case "snapshot":
        return node.run(() => node.applier.takeSnapshot(fault.keep))
      case "transfer":
      case "campaign":
      case "forgetLeader":
      case "unreachable":
        return node.run(() => this.injectRaftEvent(node, fault))
      default:
        // A membership change, which the simulated human operator carries out.
        return this.operator.add(fault)
    }
  }

  /** The node to crash: the given node or, if it is already down, the next running node. */
  private nodeToCrash({ nodeIndex }: Process): Process | undefined {
    const { nodes } = this.cloud
    return [...nodes.slice(nodeIndex), ...nodes.slice(0, nodeIndex)].find(({ isUp }) => isUp)
  }

  /** Makes every node in the leader role propose a burst of filler entries. */
  private flood(entries: number): void {
    for (const node of this.cloud.nodes) {
      if (node.raft?.role === "leader") node.run(() => node.requests.proposeFiller(entries))
    }
  }

  private injectRaftEvent(node: Process, { kind, peer }: InjectedEvent): void {
    const peerId = this.cloud.nodeByName(peer)?.id
    if (kind === "campaign") node.step({ _tag: "CampaignRequested" })
    else if (kind === "forgetLeader") node.step({ _tag: "LeaderForgotten" })
    else if (peerId === undefined) return
    else if (kind === "transfer") node.step({ _tag: "TransferRequested", to: peerId })
    else node.step({ _tag: "PeerUnreachable", peer: peerId })
  }

  private end(fault: Fault): void {
    if (!this.activeFaults.delete(fault)) return
    if (isNetworkFault(fault)) return this.cloud.network.end(fault)
    const node = "node" in fault ? this.cloud.nodeByName(fault.node) : undefined
    if (node === undefined) return
    if (fault.kind === "pause") node.resume(fault)
    if (fault.kind === "slowDisk") node.timing.slowSyncMs -= fault.syncMs
    if (fault.kind === "slowApply") node.timing.slowApplyMs -= fault.applyMs
  }
}
