/**
 * Tells from the lateness of Raft's ticks when this node's thread did not run. What took long meanwhile is then
 * not held against the disk or another node (OB13, OB14).
 */

/** How many ticks a late one is remembered: the longest election timeout. */
const ticksKept = 20
/** A heartbeat goes out every so many ticks, so their lateness adds up. */
const ticksInRow = 3

export class TickClock {
  readonly #tickMs: number
  readonly #recentLateMs: Array<number> = []
  #lastTickMs: number
  #totalLateMs = 0

  constructor(tickMs: number, nowMs: number) {
    this.#tickMs = tickMs
    this.#lastTickMs = nowMs
  }

  tick(nowMs: number): void {
    const lateMs = this.#overdueMs(nowMs)
    this.#totalLateMs += lateMs
    this.#lastTickMs = nowMs
    if (this.#recentLateMs.push(lateMs) > ticksKept) this.#recentLateMs.shift()
  }

  /** No tick is due until the next one has come. */
  pause(): void {
    this.#lastTickMs = Infinity
    this.#recentLateMs.length = 0
  }

  /** A clock that stands still while a tick is overdue. */
  runningMs(nowMs: number): number {
    return nowMs - this.#totalLateMs - this.#overdueMs(nowMs)
  }

  /** The longest that the thread has recently held up a heartbeat. */
  blockedMs(nowMs: number): number {
    const all = [...this.#recentLateMs, this.#overdueMs(nowMs)]
    const sumFrom = (at: number) => all.slice(at, at + ticksInRow).reduce((sum, ms) => sum + ms)
    return Math.max(...all.map((_, at) => sumFrom(at)))
  }

  #overdueMs(nowMs: number): number {
    return Math.max(0, nowMs - this.#lastTickMs - this.#tickMs)
  }
}
