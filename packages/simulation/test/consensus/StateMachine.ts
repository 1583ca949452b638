/**
 * The replicated state machine of the Raft simulator: a few registers that hold one number each, and client
 * sessions that deduplicate commands (Ongaro's Raft thesis, §6.3).
 *
 * A digest makes state machines comparable at every index. It combines a rolling hash of all entries and
 * results with the current registers. The register part is recomputed when a snapshot is installed, so a
 * snapshot with wrong registers yields a different digest.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex } from "@distri/raft/LogIndex"
import { type Command, decodeCommand } from "./Command.ts"
import type { StateMachineView } from "./Invariant.ts"

interface Session {
  /** The sequence number of the last command. */
  readonly seq: number
  /** How many commands took effect. */
  readonly executedCount: number
  /** The result of the last command. */
  readonly result: number
}

/** The contents of a snapshot: a copy of the state machine at an index. */
export interface SnapshotData {
  readonly appliedIndex: LogIndex
  /** The rolling hash of all entries and results up to `appliedIndex`. */
  readonly historyHash: number
  readonly registers: ReadonlyArray<number>
  readonly sessions: ReadonlyMap<number, Session>
}

export interface ApplyResult {
  /** True for the first copy of a command, even if it changed no register. */
  readonly tookEffect: boolean
  /**
   * 1 for success, or 0 if a compare-and-set failed. A duplicate gets the result of the first copy. Undefined
   * if the entry is not a command, or if its session has already executed a later one.
   */
  readonly result: number | undefined
}

export const registerCount = 4

/** An empty state machine whose applied index is `index`. */
export const emptySnapshotData = (index: LogIndex): SnapshotData => ({
  appliedIndex: index,
  historyHash: index,
  registers: Array.from({ length: registerCount }, () => 0),
  sessions: new Map()
})

const noEffect: ApplyResult = { tookEffect: false, result: undefined }

export class StateMachine implements StateMachineView {
  appliedIndex: LogIndex = 0
  digest = 0
  private historyHash = 0
  private registers: Array<number> = []
  private sessions = new Map<number, Session>()
  /** One digest per index, starting at `firstDigestIndex`: the index of the last installed snapshot. */
  private digests: Array<number> = []
  private firstDigestIndex: LogIndex = 0

  constructor(snapshot: SnapshotData) {
    this.install(snapshot)
  }

  install(snapshot: SnapshotData): void {
    this.appliedIndex = snapshot.appliedIndex
    this.historyHash = snapshot.historyHash
    this.registers = [...snapshot.registers]
    this.sessions = new Map(snapshot.sessions)
    this.digest = computeDigest(this.historyHash, this.registers)
    this.digests = [this.digest]
    this.firstDigestIndex = snapshot.appliedIndex
  }

  snapshot(): SnapshotData {
    return {
      appliedIndex: this.appliedIndex,
      historyHash: this.historyHash,
      registers: [...this.registers],
      sessions: new Map(this.sessions)
    }
  }

  digestAt(index: LogIndex): number | undefined {
    const offset = index - this.firstDigestIndex
    return offset >= 0 && offset < this.digests.length ? this.digests[offset] : undefined
  }

  session(id: number): Session | undefined {
    return this.sessions.get(id)
  }

  read(key: number): number {
    return this.registers[key]!
  }

  apply(entry: Entry): ApplyResult {
    this.appliedIndex = entry.index
    const outcome = entry.kind === "command" ? this.execute(decodeCommand(entry.data)) : noEffect
    this.historyHash = hashEntry(this.historyHash, entry, outcome)
    this.digest = computeDigest(this.historyHash, this.registers)
    this.digests.push(this.digest)
    return outcome
  }

  private execute(command: Command): ApplyResult {
    const { kind, session, seq, key, value, expected } = command
    const previous = this.sessions.get(session)
    if (previous !== undefined && seq <= previous.seq) {
      return seq === previous.seq ? { tookEffect: false, result: previous.result } : noEffect
    }
    const succeeds = kind !== "compareAndSet" || this.registers[key] === expected
    // A filler command only adds load.
    if (succeeds && kind !== "filler") this.registers[key] = value
    const result = succeeds ? 1 : 0
    this.sessions.set(session, { seq, result, executedCount: (previous?.executedCount ?? 0) + 1 })
    return { tookEffect: true, result }
  }
}

const kindCodes: Record<Entry["kind"], number> = { command: 1, confChange: 2, noop: 3 }

/**
 * Adds an entry to the FNV-1a hash. Only the first 24 data bytes are hashed, because a command has only zeros
 * after them (`Command.ts`).
 */
const hashEntry = (
  historyHash: number,
  entry: Entry,
  { tookEffect, result }: ApplyResult
): number => {
  const { data } = entry
  let hash = mix(mix(historyHash, entry.index), entry.term)
  hash = mix(mix(hash, kindCodes[entry.kind]), entry.time)
  hash = mix(hash, data.length)
  const size = Math.min(data.length, 24)
  for (let offset = 0; offset < size; offset++) hash = mix(hash, data[offset]!)
  // One number for the outcome: 4 if the command took effect, plus its result (0 or 1, or 2 for none).
  return mix(hash, (tookEffect ? 4 : 0) + (result ?? 2)) >>> 0
}

const computeDigest = (historyHash: number, registers: ReadonlyArray<number>): number => {
  let digest = historyHash
  for (let key = 0; key < registers.length; key++) digest = mix(digest, registers[key]!)
  return digest >>> 0
}

/** One step of FNV-1a. */
const mix = (hash: number, bits: number): number => Math.imul(hash ^ bits, 0x01000193)
