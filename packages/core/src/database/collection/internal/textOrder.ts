/**
 * Warns when a program orders by a number that is stored as text, where "10" comes before "9" (DB64). It is
 * no error, because the order is right if all values have one length, and any order will do for paging.
 */
import { memoize } from "effect/Function"
import * as Record from "effect/Record"
import * as SchemaAST from "effect/SchemaAST"
import { isObject } from "@distri/store/value/Compare"
import * as Options from "../../../Options.ts"
import { declarationName } from "../../../rpc/codec/Shape.ts"
import type { Definition, DocumentSchema } from "../Collection.ts"

const isNumber = (ast: SchemaAST.AST) =>
  ast._tag === "Declaration"
    ? /^(BigDecimal|Duration)$/.test(declarationName(ast) ?? "")
    : ast._tag === "BigInt" || ast._tag === "Number"

/** As in filters, a list stands for its elements. Recursive schemas are not entered. */
export const numbersAsTextIn = (ast: SchemaAST.AST, prefix: string): ReadonlyArray<string> => {
  if (isNumber(ast) && SchemaAST.toEncoded(ast)._tag === "String") return [prefix.slice(0, -1)]
  const inner = (types: ReadonlyArray<SchemaAST.AST>) =>
    types.flatMap((type) => numbersAsTextIn(type, prefix))
  if (ast.encoding !== undefined) return inner(ast.encoding.map(({ to }) => to))
  if (ast._tag === "Union") return inner(ast.types)
  if (ast._tag === "Arrays") return inner([...ast.elements, ...ast.rest])
  return ast._tag === "Objects"
    ? ast.propertySignatures.flatMap(({ name, type }) =>
        numbersAsTextIn(type, `${prefix}${String(name)}.`)
      )
    : []
}

/** The paths that an argument orders by: in a sort, a range, a minimum or a maximum. */
const orderedIn = (value: unknown, prefix = "", depth = 0): ReadonlyArray<unknown> => {
  if (depth > 8) return []
  if (Array.isArray(value))
    return value[1] === 1 || value[1] === -1
      ? [value[0]]
      : value.flatMap((item) => orderedIn(item, prefix, depth + 1))
  if (!isObject(value)) return []
  return Object.entries(value).flatMap(([name, member]) => {
    if (/^\$[gl]te?$/.test(name)) return [prefix.slice(0, -1)]
    if (name === "$min" || name === "$max") return [member]
    if ((name === "min" || name === "max") && isObject(member)) return Object.keys(member)
    const isPath = !/^(\$|filter$|if$)/.test(name)
    return orderedIn(member, isPath ? `${prefix}${name}.` : prefix, depth + 1)
  })
}

const warnerOf = memoize(({ collection, document }: Definition<DocumentSchema>) => {
  const paths = new Set<unknown>(numbersAsTextIn(document.ast, ""))
  if (paths.size === 0) return null
  return (args: ReadonlyArray<unknown>) => {
    for (const path of args.flatMap((each) => orderedIn(each)))
      if (paths.delete(path))
        Options.warn(
          `"${path}" of "${collection}" is a number that is stored as text, so sorts, ranges, min and max put "10" before "9". Store it as Schema.Int or Schema.Finite, or as text of a fixed length`
        )
  }
})

/** Returns `methods` itself unless the schema has such a field. */
export const warnOfTextOrder = <Methods extends object>(
  definition: Definition<DocumentSchema>,
  methods: Methods
): Methods => {
  const warn = warnerOf(definition)
  if (warn === null) return methods
  return Record.map(methods as Record<string, unknown>, (method, name) =>
    typeof method !== "function" || /^(add|replace|get)/.test(name)
      ? method
      : (...args: Array<unknown>) => (warn(args), method(...args))
  ) as Methods
}
