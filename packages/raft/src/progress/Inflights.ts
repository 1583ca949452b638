/**
 * Limits the AppendEntries messages in flight to one follower, so that a slow follower is not flooded. A
 * sliding window holds the last index of each message. An acknowledgement frees all messages up to its
 * index.
 *
 * The byte limit is soft: the message that crosses it is sent, the next one is not.
 */
import { invariant } from "../invariant.ts"
import type { LogIndex } from "../LogIndex.ts"

/** The capacity of the ring buffers when they are first allocated. */
const initialCapacity = 8

export class Inflights {
  readonly #maxCount: number
  readonly #maxBytes: number
  // Two parallel ring buffers, whose length is their capacity. They grow on demand, because most followers
  // have only a few messages in flight.
  #lastIndexes: Array<LogIndex> = []
  #sizes: Array<number> = []
  /** The position of the oldest message in the rings. */
  #start = 0
  #count = 0
  #bytes = 0

  constructor(maxCount: number, maxBytes: number) {
    this.#maxCount = maxCount
    this.#maxBytes = maxBytes
  }

  get count(): number {
    return this.#count
  }

  get bytes(): number {
    return this.#bytes
  }

  get isFull(): boolean {
    return this.#count >= this.#maxCount || this.#bytes >= this.#maxBytes
  }

  /**
   * Records a sent message whose last entry is `index`. Indexes must not decrease, and the window must not
   * be full.
   */
  add(index: LogIndex, bytes: number): void {
    invariant(!this.isFull, "RA15: nothing is sent into a full window")
    if (this.#count === this.#sizes.length) this.#grow()
    const position = (this.#start + this.#count) % this.#sizes.length
    this.#lastIndexes[position] = index
    this.#sizes[position] = bytes
    this.#count += 1
    this.#bytes += bytes
  }

  /** Frees the messages that the follower has acknowledged, those up to `index`. */
  freeUpTo(index: LogIndex): void {
    while (this.#count > 0 && this.#lastIndexes[this.#start]! <= index) {
      this.#bytes -= this.#sizes[this.#start]!
      this.#count -= 1
      this.#start = (this.#start + 1) % this.#sizes.length
    }
  }

  reset(): void {
    this.#start = 0
    this.#count = 0
    this.#bytes = 0
  }

  /** The last index of each message in flight, and its bytes, oldest first. For `encodeState` and tests. */
  messages(): ReadonlyArray<{ readonly index: LogIndex; readonly bytes: number }> {
    return Array.from({ length: this.#count }, (_, offset) => {
      const position = (this.#start + offset) % this.#sizes.length
      return { index: this.#lastIndexes[position]!, bytes: this.#sizes[position]! }
    })
  }

  /** Doubles the full ring buffers, and moves the oldest message to position 0. */
  #grow(): void {
    const capacity = Math.max(initialCapacity, 2 * this.#sizes.length)
    this.#lastIndexes = growRing(this.#lastIndexes, this.#start, capacity)
    this.#sizes = growRing(this.#sizes, this.#start, capacity)
    this.#start = 0
  }
}

const growRing = (ring: ReadonlyArray<number>, start: number, capacity: number): Array<number> => {
  const grown = [...ring.slice(start), ...ring.slice(0, start)]
  while (grown.length < capacity) grown.push(0)
  return grown
}
