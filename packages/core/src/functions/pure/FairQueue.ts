/**
 * Shares a processor among lanes of work: the next item is that of the lane that has used the least time
 * (start-time fair queueing). So a lane with many or heavy items delays another by at most one item.
 */

interface Lane<A> {
  /** A queue of two stacks: `front` has the oldest item last. */
  front: Array<A>
  back: Array<A>
  usedMs: number
  running: number
}

/** @deprecated Nodes use `rpc/pure/TimeQueue`. This subpath is released. */
export class FairQueue<A> {
  readonly #lanes = new Map<string, Lane<A>>()
  readonly #waiting = new Set<Lane<A>>()
  readonly #runningMax: number
  /** The used time of the lane that was served last. A lane earns no credit while it is idle. */
  #floorMs = 0

  /** `runningMax`: how many items of one lane may be taken and not yet released. */
  constructor(runningMax: number) {
    this.#runningMax = runningMax
  }

  push(name: string, item: A): void {
    let lane = this.#lanes.get(name)
    if (lane === undefined)
      this.#lanes.set(name, (lane = { front: [], back: [], usedMs: 0, running: 0 }))
    lane.usedMs = Math.max(lane.usedMs, this.#floorMs)
    lane.back.push(item)
    this.#waiting.add(lane)
  }

  get isReady(): boolean {
    return this.#next() !== undefined
  }

  take(): A | undefined {
    const lane = this.#next()
    if (lane === undefined) return undefined
    if (lane.front.length === 0) [lane.front, lane.back] = [lane.back.toReversed(), []]
    const item = lane.front.pop()
    if (lane.front.length + lane.back.length === 0) this.#waiting.delete(lane)
    lane.running += 1
    this.#floorMs = Math.max(this.#floorMs, lane.usedMs)
    return item
  }

  charge(name: string, ms: number): void {
    this.#lanes.get(name)!.usedMs += ms
  }

  /** Records that an item which was taken has ended. */
  release(name: string): void {
    this.#lanes.get(name)!.running -= 1
  }

  #next(): Lane<A> | undefined {
    let next: Lane<A> | undefined
    for (const lane of this.#waiting)
      if (lane.running < this.#runningMax && lane.usedMs < (next?.usedMs ?? Infinity)) next = lane
    return next
  }
}
