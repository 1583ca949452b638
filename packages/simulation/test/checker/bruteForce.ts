import { impossible, type Model } from "../../src/checker/Model.ts"
import type { Operation } from "../../src/checker/Operation.ts"

/**
 * The reference checker: tries every order, with and without each operation of unknown outcome. It uses no
 * cache and no optimization for reads.
 */
export const hasOrder = <State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: ReadonlyArray<Operation<Input, Output>>
): boolean => {
  const extend = (
    state: State,
    placed: ReadonlyArray<Operation<Input, Output>>,
    left: ReadonlyArray<Operation<Input, Output>>
  ): boolean =>
    left.every(({ returned, outcome }) => returned === Infinity && outcome === undefined) ||
    left.some((operation) => {
      if (placed.some((before) => operation.returned < before.called)) return false
      const after = model.step(state, operation.input, operation.outcome)
      return (
        after !== impossible &&
        extend(
          after,
          [...placed, operation],
          left.filter((other) => other !== operation)
        )
      )
    })
  return extend(model.initial("", operations), [], operations)
}
