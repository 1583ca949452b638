/**
 * Batches linearizable reads into rounds of Raft's ReadIndex protocol, in which the leader confirms its
 * commit index with a quorum. Rounds are numbered in order; the number is called a token.
 *
 * A read that arrives during a round waits for the next one: the running round may have started before a
 * write that the read must see (RL5).
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import { Unavailable } from "../../ReplicatedLog.ts"
import type { InjectedBugs } from "../InjectedBugs.ts"

export type Outcome = LogIndex | Unavailable

interface PendingRead {
  readonly addedMs: number
  /** The first round that starts after the read arrived. That round or any later one can serve the read. */
  readonly token: number
  readonly reply: (result: Outcome) => void
}

/** If a round gets no reply within this time, another one starts. */
const roundMaxMs = 300
/** After this time, a read fails with `Unavailable`. */
const waitMaxMs = 5000

export class ReadIndex {
  // Sets make cancellation cheap: thousands of reads may be cancelled in a row.
  readonly #running = new Set<PendingRead>()
  readonly #next = new Set<PendingRead>()
  #startedMs = 0
  #token: number
  readonly #injectedBugs: InjectedBugs

  /**
   * Rounds are numbered from `baseToken + 1`. These tokens must not collide with those used before a restart,
   * or a late reply could complete a new round.
   */
  constructor(baseToken: number, injectedBugs: InjectedBugs) {
    this.#token = baseToken
    this.#injectedBugs = injectedBugs
  }

  /** Adds a read to the next round. Returns a cancel function. */
  add(nowMs: number, reply: (result: Outcome) => void): () => void {
    // A deliberate bug, which only tests enable.
    const joins = this.#injectedBugs.joinRunningRound === true && this.#running.size > 0
    const read: PendingRead = { addedMs: nowMs, token: this.#token + (joins ? 0 : 1), reply }
    ;(joins ? this.#running : this.#next).add(read)
    return () => {
      this.#running.delete(read)
      this.#next.delete(read)
    }
  }

  /** Starts a round if one is due, and returns its token. */
  startRoundIfDue(nowMs: number): number | undefined {
    const isIdle = this.#running.size === 0
    if (!isIdle && nowMs - this.#startedMs < roundMaxMs) return undefined
    if (isIdle && this.#next.size === 0) return undefined
    // The new round also serves the reads whose round is lost or slow.
    for (const read of this.#next) this.#running.add(read)
    this.#next.clear()
    this.#startedMs = nowMs
    this.#token += 1
    return this.#token
  }

  /** Completes a round. Late replies count too, or reads would starve when every round is slow. */
  completeRound(token: number, index: LogIndex): void {
    // A token that this process has not issued yet is from before a restart.
    if (token > this.#token) return
    this.#resolve(({ token: first }) => first <= token, index)
  }

  /** Fails the reads that have timed out. */
  expire(nowMs: number, reason: Unavailable["reason"]): void {
    if (this.#running.size + this.#next.size === 0) return
    this.#resolve(({ addedMs }) => nowMs - addedMs >= waitMaxMs, new Unavailable({ reason }))
  }

  close(reason: Unavailable["reason"]): void {
    this.#resolve(() => true, new Unavailable({ reason }))
  }

  #resolve(matches: (read: PendingRead) => boolean, result: Outcome): void {
    const resolved = [...this.#running, ...this.#next].filter(matches)
    for (const read of resolved) {
      this.#running.delete(read)
      this.#next.delete(read)
    }
    for (const { reply } of resolved) reply(result)
  }
}
