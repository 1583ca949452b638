/**
 * Checks at the end of a run that the clients' operations on the registers of `StateMachine.ts` are
 * linearizable. It uses only what the clients observed, and no node state.
 */
import { Linearizability, Register } from "../../src/checker/index.ts"
import type { Model } from "../../src/checker/Model.ts"
import type { Operation as CheckerOperation } from "../../src/checker/Operation.ts"
import type { Operation } from "./History.ts"
import type { Invariant } from "./Invariant.ts"

type Input = Register.Input<number> & { readonly key: number }
type Output = Register.Output<number>

const model: Model<number, Input, Output> = {
  ...Register.model<number>(0),
  partition: ({ key }) => `register ${key}`
}

export const linearizable: Invariant = {
  rule: "RA12",
  title: "Linearizable",
  on: ["Ended"],
  make: () => (world) => {
    const report = Linearizability.check(
      model,
      world.history.operations.flatMap(toCheckerOperations)
    )
    return report._tag === "Linearizable" ? undefined : Linearizability.describe(model, report)
  }
}

/** Converts an operation for the checker. Unanswered reads are dropped, because they constrain nothing. */
const toCheckerOperations = (
  operation: Operation
): ReadonlyArray<CheckerOperation<Input, Output>> => {
  const { client, kind, key, value, expected, calledAt, returnedAt, result } = operation
  if (kind === "read" && returnedAt === undefined) return []
  const input: Input =
    kind === "compareAndSet"
      ? { kind, key, value, expected }
      : kind === "write"
        ? { kind, key, value }
        : { kind, key }
  // A `compareAndSet` records success as 1.
  const outcome =
    returnedAt === undefined
      ? undefined
      : { value: kind === "compareAndSet" ? result === 1 : result }
  return [
    {
      client: `c${client}`,
      input,
      called: calledAt,
      returned: returnedAt ?? Infinity,
      outcome
    }
  ]
}
