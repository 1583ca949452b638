/** What code that inspects an update without running it knows of each operator. A new one needs a row to compile. */
import type { Operators } from "../command/Command.ts"

/**
 * - `storesOperand`: a text in its operand, such as the id of a file, may become a part of the document.
 * - `writesLists`: `apply/emptyLists.ts` examines its paths. That has rules of its own for `unset` and `rename`.
 */
type Trait = "storesOperand" | "writesLists"

const traits: Record<keyof Operators, ReadonlyArray<Trait>> = {
  set: ["storesOperand", "writesLists"],
  setOnInsert: ["storesOperand", "writesLists"],
  push: ["storesOperand", "writesLists"],
  addToSet: ["storesOperand", "writesLists"],
  min: ["storesOperand", "writesLists"],
  max: ["storesOperand", "writesLists"],
  pull: ["writesLists"],
  pop: ["writesLists"],
  unset: [],
  rename: [],
  inc: [],
  mul: [],
  currentDate: []
}

/** @category getters */
export const operatorsWith = (trait: Trait): ReadonlyArray<keyof Operators> =>
  (Object.keys(traits) as Array<keyof Operators>).filter((name) => traits[name].includes(trait))
