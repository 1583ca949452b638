/** What code that inspects an update without running it knows of each operator. A new one needs a row to compile. */
import type { Operators } from "../command/Command.ts"

/** Whether a text in its operand, such as the id of a file, may become a part of the document. */
const storesOperand: Record<keyof Operators, boolean> = {
  set: true,
  setOnInsert: true,
  push: true,
  addToSet: true,
  min: true,
  max: true,
  pull: false,
  pop: false,
  unset: false,
  rename: false,
  inc: false,
  mul: false,
  currentDate: false
}

export const storingOperators = (Object.keys(storesOperand) as Array<keyof Operators>).filter(
  (name) => storesOperand[name]
)
