/**
 * Receives every event of a run: checks the invariants, updates the statistics and the hash, and keeps the
 * last events for the report. The hash covers each event's key fields and the node's resulting state, so runs
 * that diverge get different hashes (RA17, SIM1).
 */
import type { Message } from "@distri/raft/Message"
import type { Broken, RunStats } from "./Report.ts"
import { eventTags, messageTags, worldTags } from "./tags.ts"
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

const keptEvents = 50
/** A `Stepped` event whose number is a multiple of this also hashes the node's whole Raft state. */
const hashStateEvery = 1_000

const toHex = (bits: number) => (bits >>> 0).toString(16).padStart(8, "0")
const noChecks: ReadonlyArray<RuleCheck> = []
const noBytes = new Uint8Array()

export class Journal {
  events = 0
  /** The first violation. */
  broken: Broken | undefined = undefined
  readonly stats = {
    elections: 0,
    commits: 0,
    acknowledged: 0,
    reads: 0,
    refused: 0,
    snapshots: 0,
    installs: 0,
    crashes: 0,
    disksLost: 0,
    confChanges: 0,
    healed: 0,
    minoritiesCut: 0,
    lateElections: 0
  } satisfies Partial<Record<keyof RunStats, number>>
  private readonly eventsMax: number
  private readonly checksByTag: Record<string, Array<RuleCheck>> = {}
  private readonly ring: Array<WorldEvent> = []
  private readonly ringMs: Array<number> = []
  /** The two 32-bit halves of the hash. */
  private low = 0x811c9dc5
  private high = 0x9e3779b9

  constructor(invariants: ReadonlyArray<Invariant>, eventsMax: number) {
    this.eventsMax = eventsMax
    for (const { rule, on, make } of invariants) {
      const ruleCheck: RuleCheck = { rule, check: make() }
      for (const tag of on) {
        const others = this.checksByTag[tag]
        if (others === undefined) this.checksByTag[tag] = [ruleCheck]
        else others.push(ruleCheck)
      }
    }
  }

  get hash(): string {
    return toHex(this.high) + toHex(this.low)
  }

  /** The last events, oldest first. */
  get last(): ReadonlyArray<TimedEvent> {
    const first = Math.max(0, this.events - keptEvents)
    return Array.from({ length: this.events - first }, (_, at) => {
      const position = (first + at) % keptEvents
      return { atMs: this.ringMs[position]!, event: this.ring[position]! }
    })
  }

  add(world: World, event: WorldEvent): void {
    // Only the first violation matters; later ones may be its consequences.
    if (this.broken !== undefined) return
    const position = this.events++ % keptEvents
    this.ring[position] = event
    this.ringMs[position] = world.nowMs
    this.mix(Math.round(world.nowMs * 1_000))
    this.mix(worldTags[event._tag])
    this.countAndHash(event)
    if (event._tag === "Ended") for (const node of world.nodes) this.mixState(node)
    const checks = this.checksByTag[event._tag] ?? noChecks
    for (let at = 0; at < checks.length; at++) {
      const { rule, check } = checks[at]!
      const detail = check(world, event)
      if (detail !== undefined) return this.recordViolation(rule, detail, world.nowMs)
    }
    if (this.events > this.eventsMax) throw new BudgetExceeded(`${this.events} events`)
  }

  /** Records `problem`, if defined, as a liveness violation (RA18). */
  recordLiveness(problem: string | undefined, atMs: number): void {
    if (problem !== undefined) this.recordViolation("RA18", problem, atMs)
  }

  recordViolation(rule: string, detail: string, atMs: number): void {
    this.broken ??= { rule, detail, atMs: Math.round(atMs) }
  }

  private mix(bits: number): void {
    this.low = Math.imul(this.low ^ bits, 0x01000193)
    this.high = Math.imul(this.high ^ bits ^ (this.low >>> 15), 0x85ebca6b)
  }

  private countAndHash(event: WorldEvent): void {
    const { stats } = this
    switch (event._tag) {
      case "Stepped": {
        const raft = event.node.raft!
        this.mix(event.node.number + (eventTags[event.event._tag] << 4))
        if (this.events % hashStateEvery === 0) this.mixState(event.node)
        this.mix(raft.term)
        this.mix(raft.log.lastIndex + (raft.log.commit << 16))
        return
      }
      case "Took":
        if (event.output.status?.role === "leader") stats.elections++
        stats.refused += event.output.refused.length
        this.mix(event.output.commits.length + (event.output.persist?.batch ?? 0))
        return
      case "Sent":
        this.mixMessage(event.message, event.node.number)
        return
      case "Synced":
        this.mix(event.batch.batch)
        return
      case "Applied":
        stats.commits++
        if (event.entry.kind === "confChange") stats.confChanges++
        this.mix(event.node.machine.digest)
        return
      case "SnapshotStored":
        stats.snapshots++
        this.mix(event.snapshot.index)
        return
      case "SnapshotInstalled":
        stats.installs++
        this.mix(event.snapshot.index)
        return
      case "Crashed":
        stats.crashes++
        this.mix(event.node.disk.lastIndex)
        return
      case "DiskLost":
        stats.disksLost++
        this.mix(event.node.number)
        return
      case "Answered":
        if (event.operation.kind === "read") stats.reads++
        else stats.acknowledged++
        this.mix(event.operation.result ?? 0)
        return
      case "ReadIndexed":
        this.mix(event.index)
        return
      case "Called":
        this.mix(event.operation.key + (event.operation.client << 8))
        return
      case "Started":
        this.mix(event.node.number)
        return
      case "FaultBegan":
        this.mix(event.fault.at)
        return
      default:
    }
  }

  private mixMessage(message: Message, from: number): void {
    const { to, term } = message
    this.mix(messageTags[message._tag] + (from << 8))
    for (let at = 0; at < to.length; at++) this.mix(to.charCodeAt(at))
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
    const bytes = node.encoded() ?? noBytes
    for (let at = 0; at < bytes.length; at++) this.mix(bytes[at]!)
  }
}
