/** The syntax tree of filters. */
import type { Search } from "../text/Search.ts"
import type { TypeName } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"
import type { Near } from "../vector/Near.ts"
import type { Path } from "./Path.ts"

/**
 * An empty `And` matches every document. Directly nested `And` nodes are flattened.
 *
 * @category models
 */
export type Expression =
  | { readonly _tag: "And" | "Or" | "Nor"; readonly nodes: ReadonlyArray<Expression> }
  | Field
  | Search
  | Near

/** @category models */
export interface Field {
  readonly _tag: "Field"
  readonly path: Path
  readonly test: Test
}

/**
 * A condition on the values at a dotted path. The tags follow the filter operators: `Eq` is `$eq`.
 *
 * `Prefix` and `StartsWith` both match the start of a string. `Prefix` respects case and accents.
 * `StartsWith`, `Contains` and `Folded`, which is equality, ignore them: `folded` is their operand without them.
 *
 * `Not` is true unless all of `tests` are. `ElemMatch` has either a `node`, which applies to object
 * elements, or `tests`, which apply to each element as if it were a field's value.
 *
 * @category models
 */
export type Test =
  | { readonly _tag: "Eq"; readonly value: Value }
  | { readonly _tag: "In"; readonly values: ReadonlyArray<Value> }
  | { readonly _tag: "Range"; readonly op: RangeOperator; readonly value: RangeValue }
  | { readonly _tag: "Prefix"; readonly prefix: string }
  | { readonly _tag: "Contains" | "StartsWith" | "Folded"; readonly folded: string }
  | { readonly _tag: "All"; readonly values: ReadonlyArray<Value> }
  | { readonly _tag: "Size"; readonly size: number }
  | { readonly _tag: "Exists"; readonly exists: boolean }
  | { readonly _tag: "Type"; readonly types: ReadonlyArray<TypeName> }
  | { readonly _tag: "ElemMatch"; readonly node: Expression }
  | { readonly _tag: "ElemMatch"; readonly tests: ReadonlyArray<Test> }
  | { readonly _tag: "Not"; readonly tests: ReadonlyArray<Test> }

/** @category models */
export type RangeOperator = "$gt" | "$gte" | "$lt" | "$lte"

/** A range matches only values of the same type as its operand. @category models */
export type RangeValue = number | string | boolean | Date | Uint8Array

/** @category models */
export type { TypeName }
