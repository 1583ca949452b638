/**
 * Receives every event of a simulated Raft run: checks the invariants, updates the statistics and the run's
 * hash, and keeps the last events for the report. The hash covers each event's key fields and samples of the
 * nodes' states, so runs that diverge get different hashes (RA17, SIM1).
 */
import type { Message } from "@distri/raft/Message"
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

const toHex = (bits: number) => (bits >>> 0).toString(16).padStart(8, "0")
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
  /** The two 32-bit halves of the hash. */
  private hashLow = 0x811c9dc5
  private hashHigh = 0x9e3779b9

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
    return toHex(this.hashHigh) + toHex(this.hashLow)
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
    this.mix(Math.round(world.nowMs * 1_000))
    this.mix(worldEventCodes[event._tag])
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

  /** Adds 32 bits to the hash. The multipliers are those of FNV-1a and MurmurHash3. */
  private mix(bits: number): void {
    this.hashLow = Math.imul(this.hashLow ^ bits, 0x01000193)
    this.hashHigh = Math.imul(this.hashHigh ^ bits ^ (this.hashLow >>> 15), 0x85ebca6b)
  }

  private countAndHash(event: WorldEvent): void {
    const { stats } = this
    switch (event._tag) {
      case "Stepped": {
        const raft = event.node.raft!
        this.mix(event.node.nodeIndex + (raftEventCodes[event.event._tag] << 4))
        if (this.eventCount % stateHashInterval === 0) this.mixState(event.node)
        this.mix(raft.term)
        this.mix(raft.log.lastIndex + (raft.log.commit << 16))
        return
      }
      case "OutputTaken":
        if (event.output.status?.role === "leader") stats.elections++
        stats.rejections += event.output.refused.length
        this.mix(event.output.commits.length + (event.output.persist?.batch ?? 0))
        return
      case "Sent":
        this.mixMessage(event.message, event.node.nodeIndex)
        return
      case "Synced":
        this.mix(event.batch.batch)
        return
      case "Applied":
        stats.appliedEntries++
        if (event.entry.kind === "confChange") stats.confChanges++
        this.mix(event.node.stateMachine.digest)
        return
      case "SnapshotStored":
        stats.snapshots++
        this.mix(event.snapshot.index)
        return
      case "SnapshotInstalled":
        stats.snapshotInstalls++
        this.mix(event.snapshot.index)
        return
      case "Crashed":
        stats.crashes++
        this.mix(event.node.disk.lastIndex)
        return
      case "DiskLost":
        stats.disksLost++
        this.mix(event.node.nodeIndex)
        return
      case "Answered":
        if (event.operation.kind === "read") stats.reads++
        else stats.acknowledgedWrites++
        this.mix(event.operation.result ?? 0)
        return
      case "ReadIndexAssigned":
        this.mix(event.index)
        return
      case "Called":
        this.mix(event.operation.key + (event.operation.client << 8))
        return
      case "Started":
        this.mix(event.node.nodeIndex)
        return
      case "FaultInjected":
        this.mix(event.fault.at)
        return
      default:
    }
  }

  private mixMessage(message: Message, from: number): void {
    const { to, term } = message
    this.mix(messageCodes[message._tag] + (from << 8))
    for (let index = 0; index < to.length; index++) this.mix(to.charCodeAt(index))
    this.mix(term)
    if (message._tag === "App") {
      this.mix(message.prevIndex)
      this.mix(message.prevTerm)
      this.mix(message.entries.length)
      this.mix(message.commit)
    } else if (message._tag === "AppResp") this.mix(message.index)
  }

  /**
   * Hashes the whole Raft state. This is too slow for every step, but sampling is enough: differences
   * persist.
   */
  private mixState(node: SimNode): void {
    const bytes = node.encodeState() ?? noBytes
    for (let index = 0; index < bytes.length; index++) this.mix(bytes[index]!)
  }
}
