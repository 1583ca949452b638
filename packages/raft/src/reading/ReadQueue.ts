/** Queues linearizable reads at the leader until a quorum confirms its leadership. */
import type { IncarnationId } from "../IncarnationId.ts"
import type { LogIndex } from "../LogIndex.ts"
import type { Configuration } from "../membership/Configuration.ts"
import { committedIndex } from "../quorum/Joint.ts"

/** A read index request. The response goes to `from` and echoes `token`, the id of the request. */
export interface PendingRead {
  readonly from: IncarnationId
  readonly token: number
}

interface UnconfirmedRead extends PendingRead {
  /** The read index to respond with. */
  readonly index: LogIndex
}

/**
 * The pending reads of a leader (Ongaro's dissertation, §6.4). Each read gets a sequence number, and
 * heartbeats carry the latest one. When a quorum acknowledges a number, this node was still the leader after
 * all reads up to that number arrived. So one round of heartbeats confirms any number of reads.
 *
 * Until an entry of the current term is committed, `read.ts` keeps reads in `deferredReads`. Before that,
 * the commit index may be lower than an index that an earlier leader acknowledged.
 */
export class ReadQueue {
  /** Reads that arrived before the first commit of this term. */
  deferredReads: Array<PendingRead> = []
  /** Whether a read has arrived since the last round of heartbeats. `read.ts` resets it. */
  needsHeartbeat = false
  /** The read at position `i` has the sequence number `#confirmedSequence + i + 1`. */
  #unconfirmedReads: Array<UnconfirmedRead> = []
  #confirmedSequence = 0
  readonly #sequenceByVoter = new Map<IncarnationId, number>()
  readonly #acknowledgedSequenceOf = (id: IncarnationId): number | undefined =>
    this.#sequenceByVoter.get(id)

  /** The sequence number for heartbeats; 0 if no read is waiting. */
  get lastSequence(): number {
    return this.#unconfirmedReads.length === 0
      ? 0
      : this.#confirmedSequence + this.#unconfirmedReads.length
  }

  get size(): number {
    return this.deferredReads.length + this.#unconfirmedReads.length
  }

  add(read: PendingRead, index: LogIndex): void {
    this.#unconfirmedReads.push({ from: read.from, token: read.token, index })
    this.needsHeartbeat = true
  }

  /** Records that `from` answered a heartbeat with this sequence number. */
  acknowledge(from: IncarnationId, sequence: number): void {
    if (sequence > (this.#sequenceByVoter.get(from) ?? 0)) this.#sequenceByVoter.set(from, sequence)
  }

  /** Removes and returns the reads that a quorum has confirmed by now. */
  confirm(configuration: Configuration): ReadonlyArray<UnconfirmedRead> {
    // The quorum calculation for match indexes works for sequence numbers too.
    const quorumSequence = committedIndex(configuration, this.#acknowledgedSequenceOf)
    if (quorumSequence <= this.#confirmedSequence) return []
    const reads = this.#unconfirmedReads.splice(0, quorumSequence - this.#confirmedSequence)
    this.#confirmedSequence = quorumSequence
    return reads
  }

  /** All deferred and unconfirmed reads. Used when the leader steps down. */
  get pendingReads(): ReadonlyArray<PendingRead> {
    return [...this.deferredReads, ...this.#unconfirmedReads]
  }

  /** Exposes the private fields to `encodeState`. */
  get internalState(): {
    readonly unconfirmedReads: ReadonlyArray<UnconfirmedRead>
    readonly confirmedSequence: number
    readonly sequenceByVoter: ReadonlyMap<IncarnationId, number>
  } {
    return {
      unconfirmedReads: this.#unconfirmedReads,
      confirmedSequence: this.#confirmedSequence,
      sequenceByVoter: this.#sequenceByVoter
    }
  }
}
