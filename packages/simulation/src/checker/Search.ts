/**
 * Searches for an order of the operations of one partition (`Model.partition`) that respects real time and
 * that the model accepts. To "place" an operation is to append it to the candidate order.
 *
 * The algorithm is Wing and Gong's. Scan calls and returns in time order, place the first called operation
 * that the model allows, and restart the scan. Reaching the return of an unplaced operation is a dead end:
 * undo the last placement and try the next call. `Visited` prunes an order if another has reached the same
 * state with the same operations (Lowe, "Testing for linearizability").
 *
 * Two optimizations lose no solutions. A read that can come next is placed at once, because any valid order
 * stays valid with the read moved there. An operation that never returned is optional and is placed as late
 * as possible: only where omitting or postponing it would change the result of the next operation. All other
 * operations are required.
 */
import { impossible, type Model } from "./Model.ts"
import type { Operation } from "./Operation.ts"
import { Timeline } from "./Timeline.ts"
import { Visited } from "./Visited.ts"

export type Verdict = "linearizable" | "not linearizable" | "unknown"

/** An operation that never returned may never have taken effect, so an order may omit it. */
export const isOptional = (operation: Operation<unknown, unknown>): boolean =>
  operation.returned === Infinity && operation.outcome === undefined

export class Search<State, Input, Output> {
  /** Calls of `model.step` so far. */
  steps = 0
  state: State
  /** The operation most recently passed to `model.step`. */
  current: Operation<Input, Output> | undefined = undefined
  /** The best order so far, as operation indexes: the one that places the most required operations. */
  readonly longest: Array<number> = []

  private readonly model: Model<State, Input, Output>
  private readonly operations: ReadonlyArray<Operation<Input, Output>>
  private readonly timeline: Timeline
  private readonly visited: Visited
  /** For each operation: its bit in `Visited`. */
  private readonly bits: Int32Array
  private readonly optional: Uint8Array
  private readonly onlyReads: Uint8Array
  private stateId: number
  /** The number of required operations that are not placed yet. */
  private remaining: number
  private remainingOfLongest: number

  /** The placed operations in order, and the state before each. */
  private readonly order: Array<number> = []
  private readonly statesBefore: Array<State> = []
  private readonly stateIdsBefore: Array<number> = []
  /** The length of the common prefix of `longest` and `order`. */
  private commonPrefixLength = 0

  /** `operations` are in the order of their calls. `cacheLimit`: the size at which `Visited` is cleared. */
  constructor(
    model: Model<State, Input, Output>,
    partition: string,
    operations: ReadonlyArray<Operation<Input, Output>>,
    cacheLimit?: number
  ) {
    this.model = model
    this.operations = operations
    this.timeline = new Timeline(operations, isOptional)
    this.optional = Uint8Array.from(operations, (operation) => Number(isOptional(operation)))
    this.onlyReads = Uint8Array.from(operations, ({ input, outcome }) =>
      Number(model.onlyReads?.(input, outcome) ?? false)
    )
    const optionals = this.optional.reduce((sum, flag) => sum + flag, 0)
    this.remaining = operations.length - optionals
    this.remainingOfLongest = this.remaining
    this.visited = new Visited(this.remaining, optionals, cacheLimit)
    let required = 0
    let optional = 0
    this.bits = Int32Array.from(this.optional, (flag) =>
      flag === 0 ? required++ : this.visited.optionalBit(optional++)
    )
    this.state = model.initial(partition, operations)
    this.stateId = this.idOf(this.state)
  }

  /** Returns the verdict, or "unknown" after about `maxSteps` calls of `model.step`. */
  run(maxSteps: number): Verdict {
    const { timeline } = this
    this.placeReads()
    let event = timeline.first
    while (this.remaining > 0) {
      // In `Timeline`, event 2i is the call of operation i, and event 2i + 1 is its return.
      if ((event & 1) === 1) {
        this.keepLongest()
        const index = this.undo()
        if (index === undefined) return "not linearizable"
        event = timeline.after(2 * index)
      } else if (!(this.steps < maxSteps)) {
        return "unknown"
      } else {
        event = this.choose(event >> 1) ? timeline.first : timeline.after(event)
      }
    }
    return "linearizable"
  }

  private idOf(state: State): number {
    return this.visited.stateId(this.model.key === undefined ? state : this.model.key(state))
  }

  private stepModel(state: State, index: number): State | typeof impossible {
    const operation = this.operations[index]!
    this.current = operation
    this.steps++
    return this.model.step(state, operation.input, operation.outcome)
  }

  /** Places an operation and the reads that it enables. Returns false if this is impossible or redundant. */
  private choose(index: number): boolean {
    if (this.onlyReads[index] === 1) return false
    const after = this.stepModel(this.state, index)
    if (after === impossible) return false
    const afterId = this.idOf(after)
    // An optional operation that does not change the state can be omitted.
    if (this.optional[index] === 1 && afterId === this.stateId) return false
    if (this.isLastRedundant(index, afterId)) return false
    this.place(index, after, afterId)
    this.placeReads()
    if (this.visited.add(this.stateId)) return true
    this.undo()
    return false
  }

  /**
   * Whether the last placed operation could equally be omitted or follow operation `index`. If both are
   * optional, only the one called later is postponed; otherwise both orders would be pruned.
   */
  private isLastRedundant(index: number, afterId: number): boolean {
    const last = this.order.at(-1)
    if (last === undefined || this.optional[last] === 0) return false
    const without = this.stepModel(this.statesBefore.at(-1)!, index)
    if (without === impossible) return false
    if (this.idOf(without) === afterId) return true
    if (this.optional[index] === 1 && index > last) return false
    const swapped = this.stepModel(without, last)
    return swapped !== impossible && this.idOf(swapped) === afterId
  }

  /** Places every read that can come next. One pass is enough, because reads do not change the state. */
  private placeReads(): void {
    const { timeline } = this
    let event = timeline.first
    while ((event & 1) === 0 && event !== timeline.head) {
      const isPlaced = this.placeRead(event >> 1)
      event = isPlaced ? timeline.afterUnlinked(event) : timeline.after(event)
    }
  }

  private placeRead(index: number): boolean {
    if (this.onlyReads[index] === 0 || this.optional[index] === 1) return false
    const after = this.stepModel(this.state, index)
    if (after === impossible) return false
    const afterId = this.idOf(after)
    if (afterId !== this.stateId)
      throw new Error("an operation marked by onlyReads changed the state")
    this.place(index, after, afterId)
    return true
  }

  private place(index: number, after: State, afterId: number): void {
    this.visited.place(this.bits[index]!)
    this.order.push(index)
    this.statesBefore.push(this.state)
    this.stateIdsBefore.push(this.stateId)
    this.state = after
    this.stateId = afterId
    this.timeline.unlink(2 * index)
    if (this.optional[index] === 1) return
    this.timeline.unlink(2 * index + 1)
    this.remaining--
  }

  /** Undoes the last chosen operation and the reads after it. Returns that operation's index, if any. */
  private undo(): number | undefined {
    for (;;) {
      const index = this.order.pop()
      if (index === undefined) return undefined
      this.state = this.statesBefore.pop()!
      this.stateId = this.stateIdsBefore.pop()!
      this.visited.undo(this.bits[index]!)
      if (this.optional[index] === 0) {
        this.timeline.relink(2 * index + 1)
        this.remaining++
      }
      this.timeline.relink(2 * index)
      if (this.order.length < this.commonPrefixLength) this.commonPrefixLength = this.order.length
      if (this.onlyReads[index] === 0) return index
    }
  }

  /**
   * If the current order is the best so far, saves it without its trailing optional operations. Copies only
   * the part that changed, to avoid copying long histories repeatedly.
   */
  private keepLongest(): void {
    if (this.remaining >= this.remainingOfLongest) return
    this.remainingOfLongest = this.remaining
    const { longest, order } = this
    let end = order.length
    while (end > 0 && this.optional[order[end - 1]!] === 1) end--
    longest.length = Math.min(this.commonPrefixLength, end)
    for (let at = longest.length; at < end; at++) longest.push(order[at]!)
    this.commonPrefixLength = end
  }
}
