/** The calls and returns of the operations that `Search.ts` has not yet placed in its candidate order. */
import type { Operation } from "./Operation.ts"

const isCall = (event: number): boolean => (event & 1) === 0

/**
 * Calls and returns in time order, as a doubly linked list. The search unlinks an operation when placing it,
 * and relinks it at the same position when backtracking.
 *
 * The links are typed arrays, so the search allocates nothing. Operation i has call event 2i and return event
 * 2i + 1. Events must be relinked in reverse order of unlinking, so that their stored neighbours are valid.
 */
export class Timeline {
  /** Precedes the first event and follows the last. */
  readonly sentinel: number
  private readonly next: Int32Array
  private readonly previous: Int32Array

  /** An indeterminate operation, which an order may omit, has not returned and gets no return event. */
  constructor(
    operations: ReadonlyArray<Operation<unknown, unknown>>,
    isIndeterminate: (operation: Operation<unknown, unknown>) => boolean
  ) {
    this.sentinel = 2 * operations.length
    this.next = new Int32Array(this.sentinel + 1)
    this.previous = new Int32Array(this.sentinel + 1)
    const operationOf = (event: number) => operations[event >> 1]!
    const timeOf = (event: number): number =>
      isCall(event) ? operationOf(event).called : operationOf(event).returned
    const events = Array.from({ length: this.sentinel }, (_, event) => event)
      .filter((event) => isCall(event) || !isIndeterminate(operationOf(event)))
      // At equal times, which may be Infinity, calls sort before returns, so that the operations overlap.
      .toSorted((left, right) =>
        timeOf(left) === timeOf(right)
          ? Number(isCall(right)) - Number(isCall(left))
          : timeOf(left) - timeOf(right)
      )
    let last = this.sentinel
    for (const event of events) {
      this.next[last] = event
      this.previous[event] = last
      last = event
    }
    this.next[last] = this.sentinel
    this.previous[this.sentinel] = last
  }

  get first(): number {
    return this.next[this.sentinel]!
  }

  after(event: number): number {
    return this.next[event]!
  }

  /** The event that now has the place of an unlinked `event`. `after(event)` could be unlinked too. */
  afterUnlinked(event: number): number {
    return this.next[this.previous[event]!]!
  }

  unlink(event: number): void {
    this.next[this.previous[event]!] = this.next[event]!
    this.previous[this.next[event]!] = this.previous[event]!
  }

  relink(event: number): void {
    this.next[this.previous[event]!] = event
    this.previous[this.next[event]!] = event
  }
}
