/**
 * The pending timers of a run, ordered by simulated time. Ties are broken by creation order, so the order is
 * deterministic.
 *
 * This is a binary heap in which each timer stores its position, so that a cancelled timer is removed at
 * once. That matters because most timers are timeouts of calls that complete in time, and so are cancelled.
 */
import type { SimProcess } from "./SimProcess.ts"

export interface Timer<Owner = SimProcess> {
  readonly atMs: number
  /** The creation order. */
  readonly sequence: number
  readonly owner: Owner
  readonly fire: () => void
  /** Set by `SimKernel`, so that it also skips a timer that has moved from the heap to its ready queue. */
  isCancelled: boolean
  /** The index in the heap, or -1 if the timer is not in the heap. */
  position: number
}

export class TimerHeap<Owner = SimProcess> {
  private readonly timers: Array<Timer<Owner>> = []
  private nextSequence = 0

  get size(): number {
    return this.timers.length
  }

  /** When the next timer is due; Infinity without one. */
  get nextMs(): number {
    return this.timers[0]?.atMs ?? Infinity
  }

  add(atMs: number, owner: Owner, fire: () => void): Timer<Owner> {
    const timer: Timer<Owner> = {
      atMs,
      sequence: this.nextSequence++,
      owner,
      fire,
      isCancelled: false,
      position: -1
    }
    this.siftUp(timer, this.timers.length)
    return timer
  }

  /** Removes and returns the earliest timer. The heap must not be empty. */
  pop(): Timer<Owner> {
    const first = this.timers[0]!
    this.remove(first)
    return first
  }

  /** Does nothing if the timer is not in the heap. */
  remove(timer: Timer<Owner>): void {
    const { position } = timer
    if (position < 0) return
    timer.position = -1
    const last = this.timers.pop()!
    if (last === timer) return
    if (position > 0 && isBefore(last, this.timers[(position - 1) >> 1]!))
      this.siftUp(last, position)
    else this.siftDown(last, position)
  }

  /** Whether `owner` has a pending timer. */
  has(owner: Owner): boolean {
    return this.timers.some((timer) => timer.owner === owner)
  }

  private siftUp(timer: Timer<Owner>, from: number): void {
    const { timers } = this
    let position = from
    while (position > 0) {
      const parent = timers[(position - 1) >> 1]!
      if (!isBefore(timer, parent)) break
      timers[position] = parent
      parent.position = position
      position = (position - 1) >> 1
    }
    timers[position] = timer
    timer.position = position
  }

  private siftDown(timer: Timer<Owner>, from: number): void {
    const { timers } = this
    const size = timers.length
    let position = from
    for (let child = 2 * position + 1; child < size; child = 2 * position + 1) {
      const right = child + 1
      if (right < size && isBefore(timers[right]!, timers[child]!)) child = right
      const childTimer = timers[child]!
      if (isBefore(timer, childTimer)) break
      timers[position] = childTimer
      childTimer.position = position
      position = child
    }
    timers[position] = timer
    timer.position = position
  }
}

const isBefore = (left: Timer<unknown>, right: Timer<unknown>): boolean =>
  left.atMs < right.atMs || (left.atMs === right.atMs && left.sequence < right.sequence)
