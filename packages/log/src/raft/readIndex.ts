/**
 * Batches linearizable reads into rounds of Raft's ReadIndex protocol, in which a quorum confirms that the
 * leader still leads. A round yields the commit index that its reads wait for. Its number is called a token.
 *
 * A read that arrives during a round waits for the next one: the running round may have started before a
 * write that the read must see (RL5).
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import { Unavailable } from "../protocol/ReplicatedLog.ts"

export type Outcome = LogIndex | Unavailable

interface PendingRead {
  readonly addedAtMs: number
  /** The first round that starts after the read arrived. That round or any later one can serve the read. */
  readonly minToken: number
  readonly reply: (result: Outcome) => void
}

/** If a round gets no reply within this time, another one starts. */
const roundTimeoutMs = 300
/** After this time, a read fails with `Unavailable`. */
const readTimeoutMs = 5000

export class ReadIndex {
  // Sets make cancellation cheap: thousands of reads may be cancelled in a row.
  readonly #runningReads = new Set<PendingRead>()
  readonly #queuedReads = new Set<PendingRead>()
  #roundStartedAtMs = 0
  #lastToken: number

  /**
   * Rounds are numbered from `baseToken + 1`. These tokens must not collide with those used before a restart,
   * or a late reply could complete a new round.
   */
  constructor(baseToken: number) {
    this.#lastToken = baseToken
  }

  /** Adds a read to the next round. Returns a cancel function. */
  add(nowMs: number, reply: (result: Outcome) => void): () => void {
    const read: PendingRead = { addedAtMs: nowMs, minToken: this.#lastToken + 1, reply }
    this.#queuedReads.add(read)
    return () => {
      this.#runningReads.delete(read)
      this.#queuedReads.delete(read)
    }
  }

  get isEmpty(): boolean {
    return this.#runningReads.size + this.#queuedReads.size === 0
  }

  /** Whether reads wait, and no round is running. */
  get needsRound(): boolean {
    return this.#runningReads.size === 0 && this.#queuedReads.size > 0
  }

  /** Starts a round if one is due, and returns its token. */
  startRoundIfDue(nowMs: number): number | undefined {
    const isOverdue =
      this.#runningReads.size > 0 && nowMs - this.#roundStartedAtMs >= roundTimeoutMs
    if (!this.needsRound && !isOverdue) return undefined
    // The new round also serves the reads whose round is lost or slow.
    for (const read of this.#queuedReads) this.#runningReads.add(read)
    this.#queuedReads.clear()
    this.#roundStartedAtMs = nowMs
    this.#lastToken += 1
    return this.#lastToken
  }

  /** Completes a round. Late replies count too, or reads would starve when every round is slow. */
  completeRound(token: number, index: LogIndex): void {
    // A token that this process has not issued yet is from before a restart.
    if (token > this.#lastToken) return
    this.#resolve(({ minToken }) => minToken <= token, index)
  }

  /** Fails the reads that have timed out. */
  expire(nowMs: number, reason: Unavailable["reason"]): void {
    if (this.isEmpty) return
    this.#resolve(
      ({ addedAtMs }) => nowMs - addedAtMs >= readTimeoutMs,
      new Unavailable({ reason })
    )
  }

  /** Fails all pending reads. */
  close(reason: Unavailable["reason"]): void {
    this.#resolve(() => true, new Unavailable({ reason }))
  }

  #resolve(matches: (read: PendingRead) => boolean, result: Outcome): void {
    const resolved = [...this.#runningReads, ...this.#queuedReads].filter(matches)
    for (const read of resolved) {
      this.#runningReads.delete(read)
      this.#queuedReads.delete(read)
    }
    for (const { reply } of resolved) reply(result)
  }
}
