/** A model of a key-value store, for the linearizability checker. */
import type { Model } from "../Model.ts"
import * as Register from "./Register.ts"

/**
 * An operation on the register of one key. A delete is a write of `undefined`.
 *
 * @category models
 */
export type Input<Value extends Register.Primitive> = Register.Input<Value | undefined> & {
  readonly key: string
}

/**
 * The same as the output of a register.
 *
 * @category models
 */
export type Output<Value extends Register.Primitive> = Register.Output<Value>

/**
 * A register for every key, `undefined` at first. Each key is checked separately, so a long history is cheap
 * if few operations share a key.
 *
 * @category constructors
 */
export const model = <Value extends Register.Primitive>(): Model<
  Value | undefined,
  Input<Value>,
  Output<Value>
> => ({
  ...Register.model<Value | undefined>(undefined),
  partition: (input) => input.key
})
