/** Queues linearizable reads at the leader until a quorum confirms its leadership. */
import type { IncarnationId } from "../IncarnationId.ts"
import type { LogIndex } from "../LogIndex.ts"
import type { Configuration } from "../membership/Configuration.ts"
import { committedIndex } from "../quorum/Joint.ts"

/**
 * A request for the log index that a read must wait for. The response goes to `from`, and repeats `token`.
 */
export interface PendingRead {
  readonly from: IncarnationId
  readonly token: number
}

interface WaitingRead extends PendingRead {
  readonly index: LogIndex
}

/**
 * The pending reads of a leader (Ongaro's dissertation, §6.4). Each read gets a sequence number, its
 * position, and heartbeats carry the latest position. When a quorum acknowledges a position, this node was
 * still the leader after all reads up to that position arrived. So one round of heartbeats confirms any
 * number of reads.
 *
 * Reads are held until an entry of the current term is committed. Before that, the commit index may be
 * lower than an index that an earlier leader acknowledged.
 */
export class ReadQueue {
  /** Reads that arrived before the first commit of this term. */
  held: Array<PendingRead> = []
  /** Whether a read has arrived since the last round of heartbeats. */
  needsRound = false
  #waiting: Array<WaitingRead> = []
  #confirmedPosition = 0
  readonly #acknowledged = new Map<IncarnationId, number>()
  readonly #acknowledgedBy = (id: IncarnationId): number | undefined => this.#acknowledged.get(id)

  /** The position for heartbeats; 0 if no read is waiting. */
  get position(): number {
    return this.#waiting.length === 0 ? 0 : this.#confirmedPosition + this.#waiting.length
  }

  get size(): number {
    return this.held.length + this.#waiting.length
  }

  add(read: PendingRead, index: LogIndex): void {
    this.#waiting.push({ from: read.from, token: read.token, index })
    this.needsRound = true
  }

  /** Records that `from` answered a heartbeat that carried `position`. */
  acknowledge(from: IncarnationId, position: number): void {
    if (position > (this.#acknowledged.get(from) ?? 0)) this.#acknowledged.set(from, position)
  }

  /** Removes and returns the reads that a quorum has confirmed by now. */
  confirm(configuration: Configuration): ReadonlyArray<WaitingRead> {
    const confirmed = committedIndex(configuration, this.#acknowledgedBy)
    if (confirmed <= this.#confirmedPosition) return []
    const reads = this.#waiting.splice(0, confirmed - this.#confirmedPosition)
    this.#confirmedPosition = confirmed
    return reads
  }

  /** All held and waiting reads. Used when the leader steps down. */
  get unanswered(): ReadonlyArray<PendingRead> {
    return [...this.held, ...this.#waiting]
  }

  /** Exposes the private fields to `encodeState`. */
  get inspection(): {
    readonly waiting: ReadonlyArray<PendingRead & { readonly index: LogIndex }>
    readonly confirmed: number
    readonly acknowledged: ReadonlyMap<IncarnationId, number>
  } {
    return {
      waiting: this.#waiting,
      confirmed: this.#confirmedPosition,
      acknowledged: this.#acknowledged
    }
  }
}
