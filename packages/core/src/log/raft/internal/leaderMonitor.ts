import type { Role } from "@distri/raft/Output"

/** So long nothing may reach a leader before it is taken for gone. */
const goneAfterMs = 100
/** By so many ticks each voter lets the one before it go first, so that the votes are not split. */
const turnTicks = 2
/** After so many ticks of its turn votes that were split all the same are asked for once more. */
const splitTicks = 4
/** Then this node may be the only one that misses the leader, and asks as seldom as others do. */
const hintTicks = 10

/**
 * Notices that the process of the leader is gone, sooner than by its silence: nobody listens where it
 * was. Then it is forgotten, and the voters ask for votes in their order, each at every tick until there is a
 * leader: one that was asked too early did not listen, since it still believed in the last one.
 *
 * A hint and no more: a voter that still hears the leader refuses.
 */
export class LeaderLoss {
  #failedSinceMs: number | undefined = undefined
  /** Since it is this node's turn; negative: before. */
  #ticks: number | undefined = undefined

  /** The leader was heard, or there is another one. */
  reset(): void {
    this.#failedSinceMs = undefined
    this.#ticks = undefined
  }

  /** A message could not be sent to the leader; `place` voters ask before this one. `true`: it is gone. */
  failed(nowMs: number, place: number): boolean {
    this.#failedSinceMs ??= nowMs
    if (this.#ticks !== undefined || nowMs - this.#failedSinceMs < goneAfterMs) return false
    this.#ticks = -place * turnTicks
    return true
  }

  /** A tick has passed for this node, in its `role`. `true`: it is time to ask for votes. */
  isDue(role: Role): boolean {
    if (this.#ticks === undefined) return false
    const ticks = this.#ticks++
    // Only once: the answers to a candidate wait for disks, and asking anew voids them.
    return role === "candidate" ? ticks === splitTicks : ticks >= 0 && ticks < hintTicks
  }
}
