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

/** `seq` and `result` belong to the session's last command. `effects` counts its commands that took effect. */
interface Session {
  readonly seq: number
  readonly effects: number
  readonly result: number
}

/** The contents of a snapshot: a copy of the state machine at an index. */
export interface StateMachineImage {
  readonly applied: LogIndex
  /** The rolling hash of all entries and results up to `applied`. */
  readonly history: number
  readonly registers: ReadonlyArray<number>
  readonly sessions: ReadonlyMap<number, Session>
}

/** The outcome of applying an entry. `result` is undefined for a command older than its session's latest. */
export interface ApplyResult {
  readonly tookEffect: boolean
  readonly result: number | undefined
}

export const registersMax = 4

/** An empty state machine whose applied index is `index`. */
export const emptyImage = (index: LogIndex): StateMachineImage => ({
  applied: index,
  history: index,
  registers: Array.from({ length: registersMax }, () => 0),
  sessions: new Map()
})

const noEffect: ApplyResult = { tookEffect: false, result: undefined }

export class StateMachine implements StateMachineView {
  applied: LogIndex = 0
  digest = 0
  private history = 0
  private registers: Array<number> = []
  private sessions = new Map<number, Session>()
  private digests: Array<number> = []
  private digestsFrom: LogIndex = 0

  constructor(image: StateMachineImage) {
    this.install(image)
  }

  install(image: StateMachineImage): void {
    this.applied = image.applied
    this.history = image.history
    this.registers = [...image.registers]
    this.sessions = new Map(image.sessions)
    this.digest = hashRegisters(this.history, this.registers)
    this.digests = [this.digest]
    this.digestsFrom = image.applied
  }

  image(): StateMachineImage {
    return {
      applied: this.applied,
      history: this.history,
      registers: [...this.registers],
      sessions: new Map(this.sessions)
    }
  }

  digestAt(index: LogIndex): number | undefined {
    const at = index - this.digestsFrom
    return at >= 0 && at < this.digests.length ? this.digests[at] : undefined
  }

  session(id: number): Session | undefined {
    return this.sessions.get(id)
  }

  read(key: number): number {
    return this.registers[key]!
  }

  apply(entry: Entry): ApplyResult {
    this.applied = entry.index
    const applied = entry.kind === "command" ? this.execute(decodeCommand(entry.data)) : noEffect
    this.history = hashEntry(this.history, entry, applied)
    this.digest = hashRegisters(this.history, this.registers)
    this.digests.push(this.digest)
    return applied
  }

  private execute(command: Command): ApplyResult {
    const { session, seq, key, value } = command
    const before = this.sessions.get(session)
    if (before !== undefined && seq <= before.seq) {
      return seq === before.seq ? { tookEffect: false, result: before.result } : noEffect
    }
    const { kind, expected } = command
    const succeeds = kind !== "compareAndSet" || this.registers[key] === expected
    if (succeeds && kind !== "noise") this.registers[key] = value
    const result = succeeds ? 1 : 0
    this.sessions.set(session, { seq, result, effects: (before?.effects ?? 0) + 1 })
    return { tookEffect: true, result }
  }
}

const kindCodes: Record<Entry["kind"], number> = { command: 1, confChange: 2, noop: 3 }

/**
 * Adds an entry to the FNV-1a hash. Only the first 24 data bytes are hashed, because a command has only zeros
 * after them (`Command.ts`).
 */
const hashEntry = (before: number, entry: Entry, { tookEffect, result }: ApplyResult): number => {
  const { data } = entry
  let digest = mix(mix(before, entry.index), entry.term)
  digest = mix(mix(digest, kindCodes[entry.kind]), entry.time)
  digest = mix(digest, data.length)
  const size = Math.min(data.length, 24)
  for (let at = 0; at < size; at++) digest = mix(digest, data[at]!)
  return mix(digest, (tookEffect ? 4 : 0) + (result ?? 2)) >>> 0
}

const hashRegisters = (history: number, registers: ReadonlyArray<number>): number => {
  let digest = history
  for (let key = 0; key < registers.length; key++) digest = mix(digest, registers[key]!)
  return digest >>> 0
}

const mix = (digest: number, bits: number): number => Math.imul(digest ^ bits, 0x01000193)
