/**
 * Tracks the leader's pending appends, and replies to each when its entry is committed, is certainly lost,
 * or has an unknown outcome.
 *
 * A proposal is first queued, then proposed to Raft in a batch, then accepted: appended to the leader's log,
 * but not yet committed. If a proposal is cancelled or expires, it counts towards the limits for as long as
 * `Proposals` holds it, because its data still uses memory.
 */
import { type Entry, entryBytes } from "@distri/raft/Entry"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { Ambiguous, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { Throttle } from "./throttle.ts"

/** The index of the committed entry, or an error. `Ambiguous` means that the outcome is unknown. */
export type Outcome = number | Overloaded | Unavailable | Ambiguous

/** A pending append. */
export interface Proposal {
  /** Identifies the append in an `Ambiguous` error. */
  readonly id: string
  readonly data: Uint8Array
  readonly deadlineMs: number
  /** Undefined once the proposal was answered or has expired. The caller cancels by clearing it. */
  reply: ((outcome: Outcome) => void) | undefined
}

interface Batch {
  /** Identifies the batch in Raft's output. */
  readonly token: number
  readonly data: ReadonlyArray<Uint8Array>
}

interface Accepted {
  readonly proposal: Proposal
  readonly term: Term
}

export interface Limits {
  readonly proposalsMax: number
  readonly proposalsMaxBytes: number
}

/** `retryAfterMs` is about one or two disk writes. All rejections share this error, to avoid allocations. */
const overloaded = new Overloaded({ retryAfterMs: 50, reason: "log" })

export class Proposals {
  readonly #limits: Limits
  #queued: Array<Proposal> = []
  /** The batches that Raft has not yet accepted or refused, by token. */
  readonly #proposed = new Map<number, ReadonlyArray<Proposal>>()
  /** The proposals in Raft's log, by index. If several terms have used one index, holds the latest. */
  readonly #accepted = new Map<LogIndex, Accepted>()
  #count = 0
  #bytes = 0
  #lastToken = 0

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** Whether no proposal waits to be passed to Raft. */
  get isQueueEmpty(): boolean {
    return this.#queued.length === 0
  }

  /** The number and total size of the proposals that count towards the limits. */
  get usage(): { readonly count: number; readonly bytes: number } {
    return { count: this.#count, bytes: this.#bytes }
  }

  /** Queues the proposal, or returns `Overloaded` if it would exceed a limit. */
  add(proposal: Proposal): Overloaded | undefined {
    if (!this.#tryCount(proposal)) return overloaded
    this.#queued.push(proposal)
    return undefined
  }

  /** Bypasses the queue. Returns the token of the proposal's own batch, or undefined if it would exceed a limit. */
  addAsBatch(proposal: Proposal): number | undefined {
    if (!this.#tryCount(proposal)) return undefined
    this.#proposed.set(++this.#lastToken, [proposal])
    return this.#lastToken
  }

  /**
   * Dequeues the next batch in arrival order: up to `maxBytes`, but at least one proposal. Returns
   * undefined if all queued proposals were cancelled or have expired.
   */
  nextBatch(maxBytes: number): Batch | undefined {
    const live = this.#queued.filter((proposal) => {
      if (proposal.reply === undefined) this.#release(proposal)
      return proposal.reply !== undefined
    })
    let bytes = 0
    const firstExcess = live.findIndex((proposal, at) => {
      bytes += sizeOf(proposal)
      return at > 0 && bytes > maxBytes
    })
    const batch = firstExcess === -1 ? live : live.slice(0, firstExcess)
    this.#queued = firstExcess === -1 ? [] : live.slice(firstExcess)
    if (batch.length === 0) return undefined
    this.#lastToken += 1
    this.#proposed.set(this.#lastToken, batch)
    return { token: this.#lastToken, data: batch.map(({ data }) => data) }
  }

  /** Records that Raft has appended the batch, starting at the index `first`. */
  onAccepted(token: number, first: LogIndex, term: Term): void {
    const batch = this.#proposed.get(token) ?? []
    this.#proposed.delete(token)
    for (const [at, proposal] of batch.entries()) {
      // A proposal of an earlier term at this index was overwritten here, but may survive on another node.
      this.#abandonAt(first + at)
      this.#accepted.set(first + at, { proposal, term })
    }
  }

  /** Fails a batch that Raft has refused without storing any of it. */
  onRefused(token: number, error: Overloaded | Unavailable): void {
    for (const proposal of this.#proposed.get(token) ?? []) this.#settle(proposal, error)
    this.#proposed.delete(token)
  }

  /** Replies to the proposal at the entry's index. If the terms differ, the proposal is certainly lost. */
  onCommitted(entry: Entry, throttle?: Throttle): void {
    const accepted = this.#accepted.get(entry.index)
    if (accepted === undefined) return
    this.#accepted.delete(entry.index)
    const { proposal, term } = accepted
    if (term !== entry.term) this.#settle(proposal, new Unavailable({ reason: "NoLeader" }))
    else if (throttle === undefined) this.#settle(proposal, entry.index)
    else this.#settleWhenDue(proposal, entry.index, throttle)
  }

  /** The proposal counts towards the limits meanwhile, so that callers who do not wait are slowed too. */
  #settleWhenDue(proposal: Proposal, index: LogIndex, throttle: Throttle): void {
    throttle.acknowledge(() => this.#settle(proposal, index), proposal.deadlineMs)
  }

  /** Fails with `Ambiguous` the proposals at the indexes that the snapshot has replaced. */
  onSnapshotInstalled(snapshotIndex: LogIndex): void {
    for (const index of this.#accepted.keys()) if (index <= snapshotIndex) this.#abandonAt(index)
  }

  /** Fails the queued and accepted proposals that are past their deadline. Accepted ones may still commit. */
  expire(nowMs: number): void {
    for (const { proposal } of this.#accepted.values())
      if (proposal.deadlineMs <= nowMs) this.#reply(proposal, ambiguousError(proposal))
    for (const proposal of this.#queued)
      if (proposal.deadlineMs <= nowMs)
        this.#reply(proposal, new Unavailable({ reason: "NoQuorum" }))
  }

  /** Fails all accepted proposals with `Ambiguous`. Called an election timeout after stepping down. */
  abandon(): void {
    for (const index of this.#accepted.keys()) this.#abandonAt(index)
  }

  /** Fails the queued proposals with `Unavailable`, and all others with `Ambiguous`. */
  close(): void {
    const error = new Unavailable({ reason: "Stopping" })
    for (const proposal of this.#queued) this.#settle(proposal, error)
    this.#queued = []
    for (const batch of this.#proposed.values())
      for (const proposal of batch) this.#settle(proposal, ambiguousError(proposal))
    this.#proposed.clear()
    this.abandon()
  }

  /** Fails the accepted proposal at `index`, if any, with `Ambiguous`. */
  #abandonAt(index: LogIndex): void {
    const accepted = this.#accepted.get(index)
    if (accepted === undefined) return
    this.#accepted.delete(index)
    this.#settle(accepted.proposal, ambiguousError(accepted.proposal))
  }

  #settle(proposal: Proposal, outcome: Outcome): void {
    this.#release(proposal)
    this.#reply(proposal, outcome)
  }

  #tryCount(proposal: Proposal): boolean {
    const bytes = sizeOf(proposal)
    const { proposalsMax, proposalsMaxBytes } = this.#limits
    if (this.#count >= proposalsMax || this.#bytes + bytes > proposalsMaxBytes) return false
    this.#count += 1
    this.#bytes += bytes
    return true
  }

  /** Stops counting the proposal towards the limits. */
  #release(proposal: Proposal): void {
    this.#count -= 1
    this.#bytes -= sizeOf(proposal)
  }

  #reply(proposal: Proposal, outcome: Outcome): void {
    const callback = proposal.reply
    proposal.reply = undefined
    callback?.(outcome)
  }
}

const ambiguousError = ({ id }: Proposal) => new Ambiguous({ id })

const sizeOf = ({ data }: Proposal): number => entryOverheadBytes + data.length
const entryOverheadBytes = entryBytes({
  term: 0,
  index: 0,
  kind: "command",
  time: 0,
  data: new Uint8Array()
})
