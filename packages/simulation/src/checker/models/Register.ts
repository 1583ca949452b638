/** A model of a register with read, write and compare-and-set, for the linearizability checker. */
import { impossible, type Model } from "../Model.ts"

/**
 * The values that a register may hold. They are compared like the keys of a `Map`.
 *
 * @category models
 */
export type Primitive = string | number | bigint | boolean | null | undefined

/**
 * An operation on the register.
 *
 * @category models
 */
export type Input<Value extends Primitive> =
  | { readonly kind: "read" }
  | { readonly kind: "write"; readonly value: Value }
  | { readonly kind: "compareAndSet"; readonly expected: Value; readonly value: Value }

/**
 * A read returns the value, and a compare-and-set whether it succeeded. The output of a write is ignored.
 *
 * @category models
 */
export type Output<Value extends Primitive> = Value | boolean | undefined

/** The equality of `Map` keys, which the checker also uses for states: NaN equals NaN, and 0 equals -0. */
const sameValueZero = (left: unknown, right: unknown): boolean =>
  left === right || (Number.isNaN(left) && Number.isNaN(right))

/**
 * One register: a read returns the last value written.
 *
 * @category constructors
 */
export const model = <Value extends Primitive>(
  initial: Value
): Model<Value, Input<Value>, Output<Value>> => ({
  initial: () => initial,
  // If the client received no reply, `outcome` is undefined and any result is possible.
  step: (state, input, outcome) => {
    switch (input.kind) {
      case "write":
        return input.value
      case "read":
        return outcome === undefined || sameValueZero(outcome.value, state) ? state : impossible
      case "compareAndSet": {
        const succeeds = sameValueZero(state, input.expected)
        if (outcome !== undefined && outcome.value !== succeeds) return impossible
        return succeeds ? input.value : state
      }
    }
  },
  onlyReads: (input, outcome) =>
    input.kind === "read" || (input.kind === "compareAndSet" && outcome?.value === false),
  describe: (input, outcome) => {
    const resultText = outcome === undefined ? "?" : String(outcome.value)
    switch (input.kind) {
      case "write":
        return `write ${String(input.value)}${outcome === undefined ? " -> ?" : ""}`
      case "read":
        return `read -> ${resultText}`
      case "compareAndSet":
        return `set ${String(input.value)} if ${String(input.expected)} -> ${resultText}`
    }
  },
  describeState: String
})
