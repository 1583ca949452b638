/** The result of a linearizability check, and its text format. */
import type { Model } from "./Model.ts"
import type { Operation } from "./Operation.ts"

/**
 * An operation in the order that the checker found, and the state of the model after it.
 *
 * @category models
 */
export interface LinearizationStep<State, Input, Output> {
  readonly operation: Operation<Input, Output>
  readonly state: State
}

/**
 * The result of checking a history. A test should fail on anything but `Linearizable`. `steps` counts the
 * calls of `Model.step`. A partition is a group of operations that is checked separately (`Model.partition`).
 *
 * - `NotLinearizable`: the model accepts no order of the `operations` of `partition`. `prefix` is the longest
 *   valid order found. One of `stuck` must come next, but none is possible in `state`.
 * - `Unknown`: the step budget ran out for `partitions`. Use smaller histories.
 * - `ModelFailed`: the model threw `cause`, for `operation` or before the first operation. `partition` is
 *   undefined if `Model.partition` threw, and `state` is undefined if the search had not started.
 * - `Refused`: the history is malformed, as `problem` describes.
 *
 * @category models
 */
export type Report<State, Input, Output> =
  | { readonly _tag: "Linearizable"; readonly steps: number }
  | {
      readonly _tag: "NotLinearizable"
      readonly steps: number
      readonly partition: string
      readonly operations: ReadonlyArray<Operation<Input, Output>>
      readonly prefix: ReadonlyArray<LinearizationStep<State, Input, Output>>
      readonly state: State
      readonly stuck: ReadonlyArray<Operation<Input, Output>>
    }
  | {
      readonly _tag: "Unknown"
      readonly steps: number
      readonly partitions: ReadonlyArray<string>
    }
  | {
      readonly _tag: "ModelFailed"
      readonly partition: string | undefined
      readonly operation: Operation<Input, Output> | undefined
      readonly state: State | undefined
      readonly cause: unknown
    }
  | { readonly _tag: "Refused"; readonly problem: string }

/** `describe` shows only this many operations from the end of `prefix`, where the violation is. */
const shownOperationsMax = 12

const charsKeptAtEachEnd = 120

const shorten = (line: string): string =>
  line.length <= 2 * charsKeptAtEachEnd
    ? line
    : `${line.slice(0, charsKeptAtEachEnd)} ... ${line.slice(-charsKeptAtEachEnd)}`

/**
 * Formats a report: the verdict, and the operations and states that explain it.
 *
 * @category models
 */
export const describe = <State, Input, Output>(
  model: Model<State, Input, Output>,
  report: Report<State, Input, Output>
): string => {
  const formatState = (state: State) => shorten(model.describeState?.(state) ?? formatValue(state))
  const formatOperation = ({
    client,
    input,
    outcome,
    called,
    returned
  }: Operation<Input, Output>) =>
    `[${called}, ${returned === Infinity ? "?" : returned}] client ${client}: ` +
    shorten(
      model.describe?.(input, outcome) ??
        `${formatValue(input)} -> ${outcome === undefined ? "?" : formatValue(outcome.value)}`
    )
  switch (report._tag) {
    case "Linearizable":
      return `linearizable, ${report.steps} steps`
    case "Unknown":
      return `unknown: ${report.steps} steps did not suffice for ${report.partitions
        .map((name) => `partition "${name}"`)
        .join(", ")}`
    case "Refused":
      return `malformed history: ${report.problem}`
    case "ModelFailed":
      return [
        `the model failed in partition "${report.partition ?? "?"}": ${String(report.cause)}`,
        `  at ${report.operation === undefined ? "the start" : formatOperation(report.operation)}`,
        ...(report.state === undefined ? [] : [`  in state ${formatState(report.state)}`])
      ].join("\n")
    case "NotLinearizable": {
      const { prefix, stuck, operations, partition } = report
      const omittedCount = Math.max(0, prefix.length - shownOperationsMax)
      return [
        `not linearizable: partition "${partition}", ${operations.length} operations, ${report.steps} steps`,
        `the longest order found has ${prefix.length} of them:`,
        ...(omittedCount === 0 ? [] : [`  ... ${omittedCount} before`]),
        ...prefix
          .slice(omittedCount)
          .map(
            (placed) => `  ${formatOperation(placed.operation)}  => ${formatState(placed.state)}`
          ),
        `in state ${formatState(report.state)}, one of these has to be next, and none can:`,
        ...stuck.map((operation) => `  ${formatOperation(operation)}`)
      ].join("\n")
    }
  }
}

const formatValue = (value: unknown): string => {
  try {
    return JSON.stringify(value) ?? String(value)
  } catch {
    return String(value)
  }
}
