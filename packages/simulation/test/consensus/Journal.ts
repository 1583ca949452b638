/**
 * Receives every event of a simulated Raft run: checks the invariants, updates the statistics and the run's
 * hash, and keeps the last events for the report. The hash covers each event's key fields and samples of the
 * nodes' states, so runs that diverge get different hashes (RA17, SIM1).
 */
import type { Message } from "@distri/raft/Message"
import { EventHash } from "../../src/kernel/EventHash.ts"
import type { Violation, RunStats } from "./Report.ts"
import { raftEventCodes, messageCodes, worldEventCodes } from "./tags.ts"
import type { Check, Invariant, SimNode, World, WorldEvent } from "./Invariant.ts"

interface RuleCheck {
  readonly rule: string
  readonly check: Check
}

/** An event with its simulated time. */
export interface TimedEvent {
  readonly atMs: number
  readonly event: WorldEvent
}

/** Thrown when a run exceeds `eventsMax`. */
export class BudgetExceeded extends Error {
  override readonly name = "BudgetExceeded"
}

const recentEventsMax = 50
/** If `eventCount` is a multiple of this at a `Stepped` event, the journal hashes the node's whole state. */
const stateHashInterval = 1_000

const noChecks: ReadonlyArray<RuleCheck> = []
const noBytes = new Uint8Array()

export class Journal {
  eventCount = 0
  /** The first violation. */
  violation: Violation | undefined = undefined
  readonly stats = {
    elections: 0,
    appliedEntries: 0,
    acknowledgedWrites: 0,
    reads: 0,
    rejections: 0,
    snapshots: 0,
    snapshotInstalls: 0,
    crashes: 0,
    disksLost: 0,
    confChanges: 0,
    // `Simulation.ts` counts these three.
    livenessChecks: 0,
    minorityPartitions: 0,
    lateElections: 0
  } satisfies Partial<Record<keyof RunStats, number>>
  private readonly eventsMax: number
  private readonly checksByTag: Record<string, Array<RuleCheck>> = {}
  /** The recent events and their times, in parallel ring buffers. */
  private readonly eventRing: Array<WorldEvent> = []
  private readonly timeRing: Array<number> = []
  private readonly eventHash = new EventHash()

  constructor(invariants: ReadonlyArray<Invariant>, eventsMax: number) {
    this.eventsMax = eventsMax
    for (const { rule, on, make } of invariants) {
      const ruleCheck: RuleCheck = { rule, check: make() }
      for (const tag of on) {
        const checks = this.checksByTag[tag]
        if (checks === undefined) this.checksByTag[tag] = [ruleCheck]
        else checks.push(ruleCheck)
      }
    }
  }

  get hash(): string {
    return this.eventHash.value
  }

  /** The last events, oldest first. */
  get recentEvents(): ReadonlyArray<TimedEvent> {
    const first = Math.max(0, this.eventCount - recentEventsMax)
    return Array.from({ length: this.eventCount - first }, (_, index) => {
      const position = (first + index) % recentEventsMax
      return { atMs: this.timeRing[position]!, event: this.eventRing[position]! }
    })
  }

  add(world: World, event: WorldEvent): void {
    // Only the first violation matters; later ones may be its consequences.
    if (this.violation !== undefined) return
    const position = this.eventCount++ % recentEventsMax
    this.eventRing[position] = event
    this.timeRing[position] = world.nowMs
    this.eventHash.mix(Math.round(world.nowMs * 1_000))
    this.eventHash.mix(worldEventCodes[event._tag])
    this.countAndHash(event)
    if (event._tag === "Ended") for (const node of world.nodes) this.mixState(node)
    const checks = this.checksByTag[event._tag] ?? noChecks
    for (let index = 0; index < checks.length; index++) {
      const { rule, check } = checks[index]!
      const detail = check(world, event)
      if (detail !== undefined) return this.recordViolation(rule, detail, world.nowMs)
    }
    if (this.eventCount > this.eventsMax) throw new BudgetExceeded(`${this.eventCount} events`)
  }

  /** Records `problem`, if defined, as a liveness violation (RA18). */
  recordLiveness(problem: string | undefined, atMs: number): void {
    if (problem !== undefined) this.recordViolation("RA18", problem, atMs)
  }

  recordViolation(rule: string, detail: string, atMs: number): void {
    this.violation ??= { rule, detail, atMs: Math.round(atMs) }
  }

  private countAndHash(event: WorldEvent): void {
    const { stats } = this
    switch (event._tag) {
      case "Stepped": {
        const raft = event.node.raft!
        this.eventHash.mix(event.node.nodeIndex + (raftEventCodes[event.event._tag] << 4))
        if (this.eventCount % stateHashInterval === 0) this.mixState(event.node)
        this.eventHash.mix(raft.term)
        this.eventHash.mix(raft.log.lastIndex + (raft.log.commit << 16))
        return
      }
      case "OutputTaken":
        if (event.output.status?.role === "leader") stats.elections++
        stats.rejections += event.output.refused.length
        this.eventHash.mix(event.output.commits.length + (event.output.persist?.batch ?? 0))
        return
      case "Sent":
        this.mixMessage(event.message, event.node.nodeIndex)
        return
      case "Synced":
        this.eventHash.mix(event.batch.batch)
        return
      case "Applied":
        stats.appliedEntries++
        if (event.entry.kind === "confChange") stats.confChanges++
        this.eventHash.mix(event.node.stateMachine.digest)
        return
      case "SnapshotStored":
        stats.snapshots++
        this.eventHash.mix(event.snapshot.index)
        return
      case "SnapshotInstalled":
        stats.snapshotInstalls++
        this.eventHash.mix(event.snapshot.index)
        return
      case "Crashed":
        stats.crashes++
        this.eventHash.mix(event.node.disk.lastIndex)
        return
      case "DiskLost":
        stats.disksLost++
        this.eventHash.mix(event.node.nodeIndex)
        return
      case "Answered":
        if (event.operation.kind === "read") stats.reads++
        else stats.acknowledgedWrites++
        this.eventHash.mix(event.operation.result ?? 0)
        return
      case "ReadIndexAssigned":
        this.eventHash.mix(event.index)
        return
      case "Called":
        this.eventHash.mix(event.operation.key + (event.operation.client << 8))
        return
      case "Started":
        this.eventHash.mix(event.node.nodeIndex)
        return
      case "FaultInjected":
        this.eventHash.mix(event.fault.at)
        return
      default:
    }
  }

  private mixMessage(message: Message, from: number): void {
    const { to, term } = message
    this.eventHash.mix(messageCodes[message._tag] + (from << 8))
    for (let index = 0; index < to.length; index++) this.eventHash.mix(to.charCodeAt(index))
    this.eventHash.mix(term)
    if (message._tag === "App") {
      this.eventHash.mix(message.prevIndex)
      this.eventHash.mix(message.prevTerm)
      this.eventHash.mix(message.entries.length)
      this.eventHash.mix(message.commit)
    } else if (message._tag === "AppResp") this.eventHash.mix(message.index)
  }

  /**
   * Hashes the whole Raft state. This is too slow for every step, but sampling is enough: differences
   * persist.
   */
  private mixState(node: SimNode): void {
    const bytes = node.encodeState() ?? noBytes
    for (let index = 0; index < bytes.length; index++) this.eventHash.mix(bytes[index]!)
  }
}
