/**
 * Decides who takes more than a share of a thread while others need it (FA2).
 *
 * Each party has a bucket of credit, which fills at a quarter of the time that passes. Its work empties the bucket.
 * A party whose bucket is empty is *heavy* if a *light* one, whose bucket is at least half full, has lately asked for
 * something. So nobody is heavy alone, or among equals who keep the node busy.
 */

/** The part of the time that a party may take without end. */
export const share = 1 / 4
/** What a party may take at once, as when its page opens. */
const burstMs = 100
/** A debt is paid within a second, however long a handler has blocked the thread. */
const debtMaxMs = 250
/** For how long a party counts as active after it has asked for something. */
const activeMs = 2000
const sweepEveryMs = 5000

interface Bucket {
  creditMs: number
  atMs: number
}

const creditOf = ({ atMs, creditMs }: Bucket, nowMs: number) =>
  Math.min(burstMs, creditMs + (nowMs - atMs) * share)

export class TimeCredits {
  /** A bucket that is absent is full. */
  readonly #buckets = new Map<string, Bucket>()
  #sweptAtMs = -Infinity
  /** From then on every party is light, which spares most calls the search for a bucket. */
  #allLightAtMs = -Infinity
  /** The light party that has asked last, and when any other one did. */
  #lastLight: string | undefined
  #lastLightAtMs = -Infinity
  #otherLightAtMs = -Infinity

  /** Records that a call or a live run of `party` is due. */
  ask(party: string, nowMs: number): void {
    if (!this.isLight(party, nowMs)) return
    if (party !== this.#lastLight) this.#otherLightAtMs = this.#lastLightAtMs
    this.#lastLight = party
    this.#lastLightAtMs = nowMs
  }

  /** A party that is not light pays `price` times as much (`Scarcity.ts`). */
  charge(party: string, ms: number, nowMs: number, price = 1): void {
    if (nowMs - this.#sweptAtMs >= sweepEveryMs) this.#sweep(nowMs)
    let bucket = this.#buckets.get(party)
    if (bucket === undefined)
      this.#buckets.set(party, (bucket = { creditMs: burstMs, atMs: nowMs }))
    // What a party has taken alone was nobody's loss.
    const floorMs = this.#hasCompany(party, nowMs) ? -debtMaxMs : -1
    const creditMs = creditOf(bucket, nowMs)
    bucket.creditMs = Math.max(creditMs - (creditMs < burstMs / 2 ? price * ms : ms), floorMs)
    bucket.atMs = nowMs
    const lightAtMs = nowMs + (burstMs / 2 - bucket.creditMs) / share
    this.#allLightAtMs = Math.max(this.#allLightAtMs, lightAtMs)
  }

  isLight(party: string, nowMs: number): boolean {
    return nowMs >= this.#allLightAtMs || this.#creditOf(party, nowMs) >= burstMs / 2
  }

  /** `runningMs` is time that the party is taking now, and that has not been charged yet. */
  isHeavy(party: string, nowMs: number, runningMs = 0): boolean {
    if (nowMs >= this.#allLightAtMs && runningMs < burstMs / 2) return false
    return this.#hasCompany(party, nowMs) && this.#creditOf(party, nowMs) < runningMs
  }

  #hasCompany(party: string, nowMs: number): boolean {
    const atMs = party === this.#lastLight ? this.#otherLightAtMs : this.#lastLightAtMs
    return nowMs - atMs < activeMs
  }

  #creditOf(party: string, nowMs: number): number {
    const bucket = this.#buckets.get(party)
    return bucket === undefined ? burstMs : creditOf(bucket, nowMs)
  }

  #sweep(nowMs: number): void {
    this.#sweptAtMs = nowMs
    for (const [party, bucket] of this.#buckets)
      if (creditOf(bucket, nowMs) >= burstMs) this.#buckets.delete(party)
  }
}
