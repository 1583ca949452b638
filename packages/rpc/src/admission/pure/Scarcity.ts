/**
 * Says how much more a millisecond of a thread is worth while the thread is short of processor (FA8).
 *
 * A quarter of the time that passes is a small share of a thread with a core of its own. Where three nodes share two
 * cores, or a container has half of one, it is all that the others have left.
 */

const priceMax = 4
/** The time in which old readings lose most of their weight. */
const memoryMs = 1000
/** Asking the system is costly. */
const readEveryMs = 100

/** Totals since the thread began. */
export interface Times {
  readonly cpuMs: number
  /** For which it could have run, and has waited for a processor. */
  readonly runnableMs: number
}

export class Scarcity {
  readonly #measure: () => Times
  #last: Times
  #atMs: number
  #cpuMs = 0
  #runnableMs = 0

  /** Without `measure`, the thread never waits. */
  constructor(measure: (() => Times) | undefined, nowMs: number) {
    this.#measure = measure ?? (() => ({ cpuMs: 0, runnableMs: 0 }))
    this.#last = this.#measure()
    this.#atMs = nowMs
  }

  /** From 1 to 4. It is 2 if the thread has lately waited a quarter as long as it has worked. */
  price(nowMs: number): number {
    if (nowMs - this.#atMs >= readEveryMs) this.read(nowMs)
    return Math.min(priceMax, 1 + (4 * this.#runnableMs) / Math.max(1, this.#cpuMs))
  }

  /** Returns for how long the thread has waited since the last reading. */
  read(nowMs: number): number {
    const times = this.#measure()
    const weight = Math.exp((this.#atMs - nowMs) / memoryMs)
    const waitedMs = times.runnableMs - this.#last.runnableMs
    this.#cpuMs = weight * this.#cpuMs + times.cpuMs - this.#last.cpuMs
    this.#runnableMs = weight * this.#runnableMs + waitedMs
    this.#last = times
    this.#atMs = nowMs
    return waitedMs
  }
}
