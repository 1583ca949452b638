/**
 * Injects each fault into the machines and the network of a simulated program, at its scheduled time. Ends
 * all faults for the liveness phase, in which the nodes must recover.
 */
import type * as Context from "effect/Context"
import type { SimKernel } from "../kernel/SimKernel.ts"
import type { SimNet } from "../net/SimNet.ts"
import { isCut } from "../fault/isCut.ts"
import type { Fault, Move, Partition, SlowLink, Storm } from "./Fault.ts"
import { isTermination, machinesOf } from "./Fault.ts"
import type { Journal } from "./Journal.ts"
import type { Machine } from "./Machine.ts"
import type { AnyOptions } from "./Options.ts"
import type { AddressPool } from "./AddressPool.ts"
import { isSurvivable } from "./survival.ts"

type TemporaryFault = Extract<Fault, { readonly forMs: number }>

/** The machine name under which the journal records an event of the whole run. */
const noMachine = ""

export class FaultInjector {
  /** The faults that `canLose` forbade, or that the cloud did not promise to survive. */
  readonly skipped: Array<Fault> = []
  private readonly net: SimNet
  private readonly journal: Journal
  private readonly machines: ReadonlyMap<string, Machine>
  private readonly addressPool: AddressPool
  private readonly canLose: AnyOptions["canLose"]
  private readonly activeFaults = new Set<TemporaryFault>()
  /** When each fault that has begun ended, or `Infinity`. */
  private readonly endedAtMs = new Map<Fault, number>()
  private isHealed = false
  /** How many node crashes, restarts and moves were injected so far. Only `canLose` uses it. */
  private terminationCount = 0

  constructor(
    net: SimNet,
    journal: Journal,
    machines: ReadonlyMap<string, Machine>,
    addressPool: AddressPool,
    faults: ReadonlyArray<Fault>,
    canLose?: AnyOptions["canLose"]
  ) {
    this.net = net
    this.journal = journal
    this.machines = machines
    this.addressPool = addressPool
    this.canLose = canLose
    for (const fault of faults) {
      this.kernel.setTimer(net.process, fault.at, () => this.begin(fault))
    }
  }

  private get kernel(): SimKernel {
    return this.net.kernel
  }

  /** Ends all faults and restarts the machines that are down. */
  heal(): void {
    for (const fault of this.activeFaults) this.end(fault)
    this.isHealed = true
    this.journal.add(noMachine, "all faults are over")
    this.kernel.enter(() => {
      for (const machine of this.machines.values()) machine.heal()
    })
  }

  /** See `World.healthyForMs` in `Check.ts`. */
  healthyForMs(names: ReadonlyArray<string>): number {
    const { nowMs } = this.kernel
    const upSinceMs = names.map((name) => {
      const machine = this.machines.get(name)
      return machine?.process === undefined || machine.isTerminating ? nowMs : machine.startedAtMs
    })
    const endsMs = Array.from(this.endedAtMs, ([fault, ms]) => (impairs(fault, names) ? ms : 0))
    return Math.max(0, nowMs - Math.max(0, ...upSinceMs, ...endsMs))
  }

  /** The services of each node that is built and not about to stop, by name. */
  running(): ReadonlyMap<string, Context.Context<any>> {
    const servicesByNode = new Map<string, Context.Context<any>>()
    for (const { name, services, isTerminating } of this.machines.values()) {
      if (services !== undefined && !isTerminating) servicesByNode.set(name, services)
    }
    return servicesByNode
  }

  private begin(fault: Fault): void {
    if (this.isHealed) return
    if (this.isVetoed(fault)) return void this.skipped.push(fault)
    this.journal.add(noMachine, `fault ${describeFault(fault)}`)
    this.endedAtMs.set(fault, "forMs" in fault ? Infinity : this.kernel.nowMs)
    if ("forMs" in fault) {
      this.activeFaults.add(fault)
      this.kernel.setTimer(this.net.process, fault.forMs, () => this.end(fault))
    }
    switch (fault.kind) {
      case "partition":
      case "slowLink":
      case "storm":
      case "fullDisk":
      case "slowLookups":
        return this.apply(fault, 1)
      case "reset":
        return this.resetConnections(fault.from, fault.to, fault.isHalf)
      case "crash":
        this.terminationCount += 1
        return this.machine(fault.node).crash(fault)
      case "restart":
        this.terminationCount += 1
        return this.machine(fault.node).stop(fault.downMs)
      case "move":
        return this.move(fault)
      case "pause":
        return this.machine(fault.node).pause(fault)
      case "clockJump":
        return this.machine(fault.node).shiftWallClock(fault.byMs)
    }
  }

  private isVetoed(fault: Fault): boolean {
    if (!isTermination(fault)) return false
    const { canLose, machines, terminationCount } = this
    if (canLose === undefined)
      return fault.ifSurvivable === true && !isSurvivable(fault, [...machines.values()])
    return !machinesOf(fault).every((node) => canLose(node, this.running(), terminationCount))
  }

  private end(fault: TemporaryFault): void {
    if (!this.activeFaults.delete(fault)) return
    this.endedAtMs.set(fault, this.kernel.nowMs)
    if (fault.kind === "pause") this.machine(fault.node).resume(fault)
    else this.apply(fault, -1)
  }

  /** Adds the effect of a fault (`sign` 1), or removes it (-1). */
  private apply(fault: Exclude<TemporaryFault, { readonly kind: "pause" }>, sign: 1 | -1): void {
    if (fault.kind === "fullDisk") return this.machine(fault.node).fillDisk(sign)
    if (fault.kind !== "slowLookups") return this.applyToLinks(fault, sign)
    const { host } = this.machine(fault.node)
    host.lookupMs = (host.lookupMs ?? 0) + sign * fault.extraMs
  }

  /** Restarts nodes at other addresses. Does nothing if one is down or stopping, or an address is in use. */
  private move({ by: offset, downMs, isKilled, nodes }: Move): void {
    const machines = nodes.map((node) => this.machine(node))
    if (machines.some(({ isTerminating, process }) => isTerminating || process === undefined))
      return
    const hosts = new Map(machines.map(({ host, name }) => [name, host]))
    const hasMoved = this.addressPool.move(hosts, offset, isKilled)
    if (!hasMoved) return
    this.terminationCount += nodes.length
    for (const machine of machines) {
      if (isKilled) machine.crash({ afterTasks: 0, downMs, isSilent: true, losesDisk: false })
      else machine.stop(downMs)
    }
  }

  private machine(name: string): Machine {
    return this.machines.get(name)!
  }

  private applyToLinks(fault: Partition | SlowLink | Storm, sign: 1 | -1): void {
    const { nowMs } = this.kernel
    const names = [...this.machines.keys()]
    if (fault.kind === "slowLink") {
      const link = this.net.link(fault.from, fault.to)
      link.extraMs += sign * fault.extraMs
      if (fault.bytesPerSecond !== undefined)
        link.limitBandwidth(this.lowestBytesPerMs(fault), nowMs)
      return
    }
    for (const from of names) {
      for (const to of names) {
        const link = this.net.link(from, to)
        if (fault.kind === "storm") link.extraMs += sign * fault.extraMs
        else if (isCut(fault, from, to)) {
          if (sign > 0) link.cut(nowMs)
          else link.restore(nowMs)
        }
      }
    }
  }

  /** The bandwidth that the active faults allow on a link. */
  private lowestBytesPerMs({ from, to }: SlowLink): number {
    let lowest = Infinity
    for (const fault of this.activeFaults)
      if (fault.kind === "slowLink" && fault.from === from && fault.to === to)
        lowest = Math.min(lowest, fault.bytesPerSecond ?? Infinity)
    return lowest / 1_000
  }

  /** With `isHalf`, only `from` sees the reset, which leaves the connections half-open. */
  private resetConnections(from: string, to: string, isHalf: boolean): void {
    for (const connection of this.net.connectionsBetween(from, to)) {
      const { client, server } = connection
      if (isHalf) connection.dropSilently(client.host.name === from ? client : server)
      else connection.reset()
    }
  }
}

/** Whether `fault` slows or breaks one of the machines `names`, or a link between two of them. */
const impairs = (fault: Fault, names: ReadonlyArray<string>): boolean => {
  switch (fault.kind) {
    case "partition":
      return names.some((from) => names.some((to) => isCut(fault, from, to)))
    case "slowLink":
    case "reset":
      return names.includes(fault.from) && names.includes(fault.to)
    case "storm":
      return true
    case "pause":
    case "fullDisk":
    case "slowLookups":
      return names.includes(fault.node)
    default:
      // A restart shows in the start time of the process, and a wrong clock must impair nothing.
      return false
  }
}

/** What happens, without the condition for it. The text goes into the hash of a run. */
export const describeFault = ({ at, kind, ...rest }: Fault): string =>
  `${kind} at ${at} ms ${JSON.stringify({ ...rest, ifSurvivable: undefined })}`
