/** Compares the definitions of indexes and of collections. */
import { equals } from "../value/Compare.ts"
import { type Definition, type IndexDefinition } from "./State.ts"

/** @category predicates */
export const isSameIndex = (one: IndexDefinition) => (other: IndexDefinition) =>
  one.name === other.name && one.unique === other.unique && equals(one.keys, other.keys)

/** The order of the indexes does not matter. @category predicates */
export const isSameDefinition = (a: Definition, b: Definition): boolean =>
  equals({ ...a.options }, { ...b.options }) &&
  a.indexes.length === b.indexes.length &&
  a.indexes.every((index) => b.indexes.some(isSameIndex(index)))
