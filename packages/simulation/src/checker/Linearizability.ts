/**
 * Checks whether a history is linearizable: could the operations have run one after another, each at an
 * instant between its call and its return, and produced the observed results? (Herlihy and Wing,
 * "Linearizability", 1990)
 *
 * A partition is a group of operations that no other operation affects, such as those on one key. Each
 * partition is searched separately (Horn and Kroening, "P-compositionality", 2015). All partitions get a
 * small budget of `model.step` calls first, the undecided ones then restart with ten times as much, and
 * so on. Otherwise one hard partition would hide an easy violation in another.
 *
 * The model (`Model.ts`) defines which results are correct. The checker is designed for up to about 2,000
 * operations per partition and 10 concurrent clients.
 */
import { checker, number } from "@distri/rpc/base/Options"
import { impossible, type Model } from "./Model.ts"
import type { Operation } from "./Operation.ts"
import type { LinearizationStep, Report } from "./Report.ts"
import { isIndeterminate, Search } from "./Search.ts"

export { describe, type LinearizationStep, type Report } from "./Report.ts"

/** @category configuration */
export interface Options {
  /**
   * Calls of `model.step` per partition after which the result is `Unknown`. Default 10,000,000, which takes
   * a few seconds with a cheap model.
   */
  readonly maxSteps?: number
}

const checkOptions = checker<Options>("Linearizability.check", { maxSteps: number })

/**
 * Checks a history, whose operations may be listed in any order. Throws only for invalid options. If the
 * step budget runs out, returns `Unknown`.
 *
 * @category constructors
 */
export const check = <State, Input, Output>(
  model: Model<State, Input, Output>,
  history: ReadonlyArray<Operation<Input, Output>>,
  options: Options = {}
): Report<State, Input, Output> => {
  checkOptions(options)
  const maxSteps = options.maxSteps ?? 10_000_000
  const problem = validateHistory(history)
  if (problem !== undefined) return { _tag: "Refused", problem }
  const partitionsOrFailure = partitionsOf(model, history)
  if (!Array.isArray(partitionsOrFailure)) return partitionsOrFailure
  let undecided = partitionsOrFailure
  let steps = 0
  for (let budget = 10_000; undecided.length > 0; budget *= 10) {
    const stillUndecided: typeof undecided = []
    for (const partition of undecided) {
      const report = checkPartition(model, partition, Math.min(budget, maxSteps))
      if (report._tag === "ModelFailed") return report
      steps += report.steps
      if (report._tag === "NotLinearizable") return { ...report, steps }
      if (report._tag === "Unknown") stillUndecided.push(partition)
    }
    undecided = stillUndecided
    // Negated, so that a `maxSteps` of NaN also ends the loop.
    if (!(budget < maxSteps)) break
  }
  if (undecided.length === 0) return { _tag: "Linearizable", steps }
  return { _tag: "Unknown", steps, partitions: undecided.map(({ name }) => name) }
}

interface Partition<Input, Output> {
  readonly name: string
  /** In the order of their calls. */
  readonly operations: Array<Operation<Input, Output>>
}

type PartitionReport<State, Input, Output> = Exclude<
  Report<State, Input, Output>,
  { _tag: "Refused" }
>

/** Groups operations by partition. Small partitions come first, because they are the fastest to check. */
const partitionsOf = <State, Input, Output>(
  model: Model<State, Input, Output>,
  history: ReadonlyArray<Operation<Input, Output>>
):
  | Array<Partition<Input, Output>>
  | (PartitionReport<State, Input, Output> & { _tag: "ModelFailed" }) => {
  const partitions = new Map<string, Partition<Input, Output>>()
  for (const operation of history.toSorted((left, right) => left.called - right.called)) {
    let name = ""
    try {
      if (model.partition !== undefined) name = model.partition(operation.input)
    } catch (cause) {
      return { _tag: "ModelFailed", partition: undefined, operation, state: undefined, cause }
    }
    const partition = partitions.get(name)
    if (partition === undefined) partitions.set(name, { name, operations: [operation] })
    else partition.operations.push(operation)
  }
  return Array.from(partitions.values()).toSorted(
    (left, right) => left.operations.length - right.operations.length
  )
}

const checkPartition = <State, Input, Output>(
  model: Model<State, Input, Output>,
  { name: partition, operations }: Partition<Input, Output>,
  maxSteps: number
): PartitionReport<State, Input, Output> => {
  let search: Search<State, Input, Output> | undefined
  try {
    search = new Search(model, partition, operations)
    const verdict = search.run(maxSteps)
    const { steps } = search
    if (verdict === "linearizable") return { _tag: "Linearizable", steps }
    if (verdict === "unknown") return { _tag: "Unknown", steps, partitions: [partition] }
    // For the report: the longest valid order found, the state after it, and where the search got stuck.
    const prefix = replay(model, partition, operations, search.longestOrder)
    const last = prefix.at(-1)
    const state = last === undefined ? model.initial(partition, operations) : last.state
    const stuck = nextCandidates(operations, new Set(search.longestOrder))
    return { _tag: "NotLinearizable", steps, partition, operations, prefix, state, stuck }
  } catch (cause) {
    return {
      _tag: "ModelFailed",
      partition,
      operation: search?.currentOperation,
      state: search?.state,
      cause
    }
  }
}

const replay = <State, Input, Output>(
  model: Model<State, Input, Output>,
  partition: string,
  operations: ReadonlyArray<Operation<Input, Output>>,
  order: ReadonlyArray<number>
): Array<LinearizationStep<State, Input, Output>> => {
  let state = model.initial(partition, operations)
  return order.map((index) => {
    const operation = operations[index]!
    const nextState = model.step(state, operation.input, operation.outcome)
    if (nextState === impossible)
      throw new Error("the model is not deterministic: a replayed step is impossible")
    state = nextState
    return { operation, state }
  })
}

/**
 * The operations that real-time order allows next, after those whose indexes are in `linearized`: the
 * remaining operations that were called no later than the earliest return among them. Omits those that never
 * returned and have no known outcome.
 */
const nextCandidates = <Input, Output>(
  operations: ReadonlyArray<Operation<Input, Output>>,
  linearized: ReadonlySet<number>
): Array<Operation<Input, Output>> => {
  const remaining = operations.filter(
    (operation, index) => !linearized.has(index) && !isIndeterminate(operation)
  )
  const firstReturn = remaining.reduce(
    (earliest, { returned }) => Math.min(earliest, returned),
    Infinity
  )
  return remaining.filter(({ called }) => called <= firstReturn)
}

/**
 * Validates a history before the linearizability check.
 *
 * Returns why the history is malformed, which indicates a bug in the recording code, or undefined.
 */
const validateHistory = (
  history: ReadonlyArray<Operation<unknown, unknown>>
): string | undefined => {
  for (const { client, called, returned } of history) {
    const isInterval = Number.isFinite(called) && returned >= called
    if (!isInterval) {
      return `an operation of client ${client} is called at ${called} and returns at ${returned}`
    }
  }
  const sorted = history.toSorted(
    (left, right) => left.called - right.called || (left.returned < right.returned ? -1 : 1)
  )
  const lastReturnByClient = new Map<string, number>()
  for (const { client, called, returned } of sorted) {
    const lastReturn = lastReturnByClient.get(client) ?? -Infinity
    if (called < lastReturn) {
      return `client ${client} calls at ${called}, before its last call returned at ${lastReturn}`
    }
    // If the client gave up, `returned` is Infinity. It may call again while that operation is pending.
    if (returned < Infinity) lastReturnByClient.set(client, returned)
  }
  return undefined
}
