import type * as SchemaAST from "effect/SchemaAST"

/** Whether this part of a schema leaves its values open, as `Schema.Unknown` does. They travel as JSON. */
export const isOpen = ({ _tag }: { readonly _tag: unknown }): boolean =>
  _tag === "Unknown" || _tag === "Any" || _tag === "ObjectKeyword"

type Change = (part: SchemaAST.AST) => SchemaAST.AST

/** The same schema of changed parts. `recur` is internal to Effect. */
export const mapParts = (ast: SchemaAST.AST, change: Change): SchemaAST.AST =>
  (ast as { readonly recur?: (change: Change) => SchemaAST.AST }).recur?.(change) ?? ast
