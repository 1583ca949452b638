/** Tells `languageGate.ts` when a cloud has to leave language 1 for a command that this language can express. */
import type { Operation } from "@distri/store/command/Command"
import { own } from "@distri/store/filter/Path"
import { get } from "@distri/store/query/locate"
import type { State } from "@distri/store/state/State"
import type { Fields, Value } from "@distri/store/value/Value"

/**
 * Whether an `inc` comes close to losing precision (at 2^53, for integers). Only language 2 refuses such a
 * loss, but enabling it prevents a rollback, so ordinary increments must not enable it. The thresholds leave
 * a margin for the increments that are still in flight.
 */
export const mayBeInexact = (state: State, operation: Operation): boolean => {
  if (operation._tag === "Batch")
    return operation.operations.some((each) => mayBeInexact(state, each))
  if (operation._tag !== "UpdateDocument" || operation.inc === undefined) return false
  const found = get(state, operation.collection, operation.id)
  const document = found._tag === "Got" ? found.stored?.document : undefined
  return Object.entries(operation.inc).some(([pathText, operand]) => {
    // This loop cannot pause, and `parsePath` would take most of its time. The path has been validated.
    const value = pathText.split(".").reduce(memberOf, document)
    // An operand of 0 counts as 1, so that `valueMax` is not 0.
    const amount = Math.abs(Number(operand)) || 1
    // A fractional amount is lost in rounding at a proportionally smaller value.
    const valueMax = 2 ** 50 * Math.min(1, amount)
    return amount > 2 ** 40 || (typeof value === "number" && Math.abs(value) > valueMax)
  })
}

const memberOf = (value: Value | undefined, name: string): Value | undefined =>
  typeof value === "object" && value !== null ? own(value as Fields, name) : undefined
