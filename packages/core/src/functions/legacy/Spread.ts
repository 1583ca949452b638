/** The released subpath `functions/pure/Spread`. No node loads this file. */

/** A node is busy for `busyMs` after it has run this many mutations at once. */
const busyCalls = 4
const busyMs = 1000
/** The weight of the latest call in the share of contended ones. */
const weight = 1 / 32
const contendedShareMax = 1 / 8

export interface Ended {
  readonly service: string
  readonly isInvited: boolean
  /** Whether it has met a conflict or a hot key. */
  readonly isContended: boolean
}

/** @deprecated Mutations go to the leader. */
export class Spread {
  /**
   * By service. A share moves with calls and not with time, so a hot service is still known as that after a pause.
   * A new service has to prove cold, which takes 66 calls, unless it has done so on the node that has invited.
   */
  readonly #contendedShares = new Map<string, number>()
  #running = 0
  #busyUntilMs = -Infinity

  began(nowMs: number): void {
    if (++this.#running >= busyCalls) this.#busyUntilMs = nowMs + busyMs
  }

  /** Returns whether the reply invites. */
  ended({ isContended, isInvited, service }: Ended, nowMs: number): boolean {
    this.#running -= 1
    const before = this.#contendedShares.get(service) ?? (isInvited ? 0 : 1)
    const share = before + weight * (Number(isContended) - before)
    this.#contendedShares.set(service, share)
    return share < contendedShareMax && nowMs < this.#busyUntilMs
  }
}
