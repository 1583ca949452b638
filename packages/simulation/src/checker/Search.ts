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
 * stays valid with the read moved there. An indeterminate operation is placed as late as possible:
 * only where omitting or postponing it would change the result of the next operation. All other operations
 * are required.
 */
import { errorOf, slipOf } from "@distri/rpc/base/Verdict"
import { impossible, type Model } from "./Model.ts"
import type { Operation } from "./Operation.ts"
import { Timeline } from "./Timeline.ts"
import { Visited } from "./Visited.ts"

export type Verdict = "linearizable" | "not linearizable" | "unknown"

/** An operation with neither a return nor an outcome may never have taken effect, so an order may omit it. */
export const isIndeterminate = (operation: Operation<unknown, unknown>): boolean =>
  operation.returned === Infinity && operation.outcome === undefined

// In `Timeline`, event 2i is the call of operation i, and event 2i + 1 is its return.
const callOf = (index: number): number => 2 * index
const returnOf = (index: number): number => 2 * index + 1
const operationOf = (event: number): number => event >> 1
const isReturn = (event: number): boolean => (event & 1) === 1

export class Search<State, Input, Output> {
  /** Calls of `model.step` so far. */
  steps = 0
  /** The state of the model after the placed operations. */
  state: State
  /** The operation most recently passed to `model.step`. */
  currentOperation: Operation<Input, Output> | undefined = undefined
  /** The best order so far, as operation indexes: the one that places the most required operations. */
  readonly longestOrder: Array<number> = []

  private readonly model: Model<State, Input, Output>
  private readonly operations: ReadonlyArray<Operation<Input, Output>>
  private readonly timeline: Timeline
  private readonly visited: Visited
  /** For each operation: its bit in `Visited`. */
  private readonly visitedBits: Int32Array
  private readonly indeterminateFlags: Uint8Array
  private readonly readOnlyFlags: Uint8Array
  private stateId: number
  /** The number of required operations that are not placed yet. */
  private remainingCount: number
  /** The `remainingCount` of `longestOrder`. */
  private remainingOfLongest: number

  /** The placed operations in order, and the state before each. */
  private readonly order: Array<number> = []
  private readonly statesBefore: Array<State> = []
  private readonly stateIdsBefore: Array<number> = []
  /** The length of the common prefix of `longestOrder` and `order`. */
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
    this.timeline = new Timeline(operations, isIndeterminate)
    this.indeterminateFlags = Uint8Array.from(operations, (operation) =>
      Number(isIndeterminate(operation))
    )
    this.readOnlyFlags = Uint8Array.from(operations, ({ input, outcome }) =>
      Number(model.onlyReads?.(input, outcome) ?? false)
    )
    const indeterminateCount = this.indeterminateFlags.reduce((sum, flag) => sum + flag, 0)
    this.remainingCount = operations.length - indeterminateCount
    this.remainingOfLongest = this.remainingCount
    this.visited = new Visited(this.remainingCount, indeterminateCount, cacheLimit)
    let nextRequired = 0
    let nextIndeterminate = 0
    this.visitedBits = Int32Array.from(this.indeterminateFlags, (flag) =>
      flag === 0 ? nextRequired++ : this.visited.optionalBit(nextIndeterminate++)
    )
    this.state = model.initial(partition, operations)
    this.stateId = this.idOf(this.state)
  }

  /** Returns the verdict, or "unknown" after about `maxSteps` calls of `model.step`. */
  run(maxSteps: number): Verdict {
    const { timeline } = this
    this.placeReads()
    let event = timeline.first
    while (this.remainingCount > 0) {
      if (isReturn(event)) {
        this.saveIfLongest()
        const index = this.backtrack()
        if (index === undefined) return "not linearizable"
        event = timeline.after(callOf(index))
      } else if (!(this.steps < maxSteps)) {
        // Negated, so that a `maxSteps` of NaN also ends the search.
        return "unknown"
      } else {
        event = this.tryPlace(operationOf(event)) ? timeline.first : timeline.after(event)
      }
    }
    return "linearizable"
  }

  private idOf(state: State): number {
    return this.visited.stateId(this.model.key === undefined ? state : this.model.key(state))
  }

  private stepModel(state: State, index: number): State | typeof impossible {
    const operation = this.operations[index]!
    this.currentOperation = operation
    this.steps++
    const next = this.model.step(state, operation.input, operation.outcome)
    // As a state, it would make every history linearizable.
    const slip = slipOf(next)
    if (slip === undefined) return next
    throw errorOf("step", { ...slip, cure: "return the next state, or Model.impossible" })
  }

  /** Places an operation and the reads that it enables. Returns false if this is impossible or redundant. */
  private tryPlace(index: number): boolean {
    // Reads are never a choice: `placeReads` has placed each required one that the model allows here.
    if (this.readOnlyFlags[index] === 1) return false
    const nextState = this.stepModel(this.state, index)
    if (nextState === impossible) return false
    const nextStateId = this.idOf(nextState)
    // An indeterminate operation that does not change the state can be omitted.
    if (this.indeterminateFlags[index] === 1 && nextStateId === this.stateId) return false
    if (this.isLastRedundant(index, nextStateId)) return false
    this.place(index, nextState, nextStateId)
    this.placeReads()
    const isFirstVisit = this.visited.add(this.stateId)
    if (!isFirstVisit) this.backtrack()
    return isFirstVisit
  }

  /**
   * Whether the last placed operation is indeterminate, and the same state results if it is omitted or placed
   * after operation `index`. If both operations are indeterminate, only the one that was called later may be
   * postponed, or else the search would prune both orders.
   */
  private isLastRedundant(index: number, nextStateId: number): boolean {
    const last = this.order.at(-1)
    if (last === undefined || this.indeterminateFlags[last] === 0) return false
    const stateWithoutLast = this.stepModel(this.statesBefore.at(-1)!, index)
    if (stateWithoutLast === impossible) return false
    if (this.idOf(stateWithoutLast) === nextStateId) return true
    if (this.indeterminateFlags[index] === 1 && index > last) return false
    const stateIfSwapped = this.stepModel(stateWithoutLast, last)
    return stateIfSwapped !== impossible && this.idOf(stateIfSwapped) === nextStateId
  }

  /** Places every required read that can come next. One pass is enough: reads do not change the state. */
  private placeReads(): void {
    const { timeline } = this
    let event = timeline.first
    while (!isReturn(event) && event !== timeline.sentinel) {
      const isPlaced = this.tryPlaceRead(operationOf(event))
      event = isPlaced ? timeline.afterUnlinked(event) : timeline.after(event)
    }
  }

  private tryPlaceRead(index: number): boolean {
    if (this.readOnlyFlags[index] === 0 || this.indeterminateFlags[index] === 1) return false
    const nextState = this.stepModel(this.state, index)
    if (nextState === impossible) return false
    const nextStateId = this.idOf(nextState)
    if (nextStateId !== this.stateId)
      throw new Error("an operation marked by onlyReads changed the state")
    this.place(index, nextState, nextStateId)
    return true
  }

  private place(index: number, nextState: State, nextStateId: number): void {
    this.visited.place(this.visitedBits[index]!)
    this.order.push(index)
    this.statesBefore.push(this.state)
    this.stateIdsBefore.push(this.stateId)
    this.state = nextState
    this.stateId = nextStateId
    this.timeline.unlink(callOf(index))
    if (this.indeterminateFlags[index] === 1) return
    this.timeline.unlink(returnOf(index))
    this.remainingCount--
  }

  /** Undoes the last chosen operation and the reads after it. Returns that operation's index, if any. */
  private backtrack(): number | undefined {
    for (;;) {
      const index = this.order.pop()
      if (index === undefined) return undefined
      this.state = this.statesBefore.pop()!
      this.stateId = this.stateIdsBefore.pop()!
      this.visited.undo(this.visitedBits[index]!)
      if (this.indeterminateFlags[index] === 0) {
        this.timeline.relink(returnOf(index))
        this.remainingCount++
      }
      this.timeline.relink(callOf(index))
      if (this.order.length < this.commonPrefixLength) this.commonPrefixLength = this.order.length
      if (this.readOnlyFlags[index] === 0) return index
    }
  }

  /**
   * If the current order is the best so far, saves it without its trailing indeterminate operations. Copies
   * only the part that changed, to avoid copying long histories repeatedly.
   */
  private saveIfLongest(): void {
    if (this.remainingCount >= this.remainingOfLongest) return
    this.remainingOfLongest = this.remainingCount
    const { longestOrder, order } = this
    let end = order.length
    while (end > 0 && this.indeterminateFlags[order[end - 1]!] === 1) end--
    longestOrder.length = Math.min(this.commonPrefixLength, end)
    for (let position = longestOrder.length; position < end; position++)
      longestOrder.push(order[position]!)
    this.commonPrefixLength = end
  }
}
