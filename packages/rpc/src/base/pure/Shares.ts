/**
 * Shares a pool, such as the places of a connection, among parties (`request/Party.ts`).
 *
 * A party may take more while it holds less than three times what is free. So one alone gets three quarters, several
 * settle at equal parts, and a newcomer finds room. Nothing is ever taken back, and nobody has to know how many
 * parties there are. Requests without a party may fill the pool.
 *
 * Source: Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet switches".
 */
type Party = string | undefined

/** Whether one who holds `held` may take more, while `free` is left. One who holds nothing always may. */
export const mayTake = (held: number, free: number): boolean => held === 0 || held < 3 * free

/** What each party holds of one pool. */
export class Shares {
  readonly #held = new Map<string, number>()
  /** What all hold together, which spares most requests the search for their party. */
  #total = 0

  /** Whether `party` may take more, while `free` is left of the pool. */
  allows(party: Party, free: number): boolean {
    if (party === undefined || mayTake(this.#total, free)) return true
    return mayTake(this.#held.get(party) ?? 0, free)
  }

  /** The `count` parties that hold the most, with what they hold. */
  largest(count: number): ReadonlyArray<readonly [string, number]> {
    return Array.from(this.#held)
      .toSorted(([, a], [, b]) => b - a)
      .slice(0, count)
  }

  /** A negative `amount` gives back. */
  add(party: Party, amount: number): void {
    if (party === undefined || amount === 0) return
    const before = this.#held.get(party) ?? 0
    const held = Math.max(0, before + amount)
    this.#total += held - before
    if (held > 0) this.#held.set(party, held)
    else this.#held.delete(party)
  }
}

/** A queue in which the parties take turns, and the items of each keep their order. */
export class FairQueue<A> {
  /** In the order of their turns. */
  readonly #lanes = new Map<Party, Set<A>>()
  size = 0

  sizeOf(party: Party): number {
    return this.#lanes.get(party)?.size ?? 0
  }

  /** How many items at most leave before a new one of `party`. */
  aheadOf(party: Party): number {
    return Math.min(this.size, (this.sizeOf(party) + 1) * this.#lanes.size)
  }

  add(party: Party, item: A): void {
    this.#lanes.set(party, (this.#lanes.get(party) ?? new Set<A>()).add(item))
    this.size++
  }

  delete(party: Party, item: A): void {
    const lane = this.#lanes.get(party)
    if (!lane?.delete(item)) return
    this.size--
    if (lane.size === 0) this.#lanes.delete(party)
  }

  /**
   * Removes the oldest item of the next party, and passes over those that are not `isDue`. An item that is due and
   * does not fit holds up the others, so that small ones cannot starve a large one.
   */
  take(isDue: (item: A) => boolean, fits: (item: A) => boolean): A | undefined {
    for (const [party, lane] of this.#lanes) {
      const item = lane.values().next().value!
      if (!isDue(item)) continue
      if (!fits(item)) return undefined
      this.delete(party, item)
      if (this.#lanes.delete(party)) this.#lanes.set(party, lane)
      return item
    }
    return undefined
  }
}
