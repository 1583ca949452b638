/**
 * Implements `Tail` for one term of a leader.
 *
 * Raft's log changes only during an iteration of `RaftNode`. So a reservation holds if `RaftNode` calls
 * `closeReservation` at the start of each iteration.
 */
import type { Event } from "@distri/raft/Event"
import type { RaftView } from "@distri/raft/RaftView"
import type { LogEntry, Tail, TailPosition } from "../protocol/ReplicatedLog.ts"
import type { LogClock } from "./pure/LogClock.ts"
import { toLogEntry } from "./committedEntries.ts"
import type { Proposal, Proposals } from "./proposals.ts"

export interface Options {
  readonly view: RaftView
  readonly clock: LogClock
  readonly proposals: Proposals
  readonly nowMs: () => number
  /** Whether this node leads, and has room for an entry. */
  readonly acceptsEntries: () => boolean
  /** Steps Raft immediately. */
  readonly step: (event: Event) => void
  readonly scheduleIteration: () => void
}

/** After this time, the outcome of an append is reported as unknown. */
const appendTimeoutMs = 5000

export class LeaderTail implements Tail {
  readonly term: number
  readonly #options: Options
  #onClose: (() => void) | undefined

  constructor(options: Options) {
    this.#options = options
    this.term = options.view.term
  }

  get nextIndex(): number {
    return this.#options.view.log.lastIndex + 1
  }

  entry(index: number): LogEntry | undefined {
    const entry = this.#options.view.log.entry(index)
    return entry && toLogEntry(entry, index)
  }

  reserve(onClose: () => void): TailPosition | undefined {
    const { acceptsEntries, clock, scheduleIteration, view } = this.#options
    if (!acceptsEntries()) return undefined
    this.#onClose = onClose
    scheduleIteration()
    const lastTime = view.log.entry(view.log.lastIndex)?.time ?? view.log.snapshot.time
    return { index: this.nextIndex, time: Math.max(clock.next(), lastTime) } as TailPosition
  }

  closeReservation(): void {
    const onClose = this.#onClose
    this.#onClose = undefined
    onClose?.()
  }

  append({ index, time }: TailPosition, data: Uint8Array, reply: (isCommitted: boolean) => void) {
    const { acceptsEntries, nowMs, proposals, scheduleIteration, step, view } = this.#options
    if (view.term !== this.term || index !== this.nextIndex || !acceptsEntries()) return false
    const proposal: Proposal = {
      id: `${this.term}/${index}`,
      data,
      deadlineMs: nowMs() + appendTimeoutMs,
      reply: undefined
    }
    const token = proposals.addAsBatch(proposal)
    if (token === undefined) return false
    step({ _tag: "Proposed", token, entries: [data], timeMs: time })
    scheduleIteration()
    if (index === this.nextIndex) return false
    // V8 would allocate a directly assigned closure in the old generation, where it keeps all callers alive.
    const onOutcome: Proposal["reply"] = (outcome) => reply(outcome === index)
    proposal.reply = onOutcome
    return true
  }
}
