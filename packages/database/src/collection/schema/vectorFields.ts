/**
 * Compares an index on `$vector`, and each `$near`, with the collection's schema (VE5). The store has no schemas. For
 * it, a vector of other dimensions matches nothing, and any bytes are a vector.
 */
import * as Record from "effect/Record"
import * as SchemaAST from "effect/SchemaAST"
import { isObject } from "@distri/store/value/Compare"
import { declarationName } from "@distri/rpc/codec/Shape"
import { dimensionsKey } from "@distri/rpc/codec/json/vectorLists"
import type { Definition, DocumentSchema } from "./Definition.ts"
import { schemaAt } from "./schemaFields.ts"

export const wrongDimensions = (expected: number, actual: number) =>
  `expected a vector of ${expected} dimensions, but it has ${actual}`

/** Recognizes the failure of a write, a payload or a search. Between processes, only its message survives. */
export const isWrongDimensions = (error: object): boolean =>
  /expected a vector of \d+ dimensions, but it has \d|^\$near has a vector of \d/.test(
    String((error as { readonly message?: unknown }).message)
  )

type Described = Pick<Definition<DocumentSchema>, "collection" | "document" | "indexes">

/** Those of each vector that the schema allows. */
export const dimensionsIn = (ast: SchemaAST.AST): ReadonlyArray<number> => {
  if (ast._tag === "Union") return ast.types.flatMap(dimensionsIn)
  const dimensions = ast.annotations?.[dimensionsKey]
  return typeof dimensions === "number" ? [dimensions] : []
}

/** Returns the dimensions that the field may have. `user` names it in the error. */
const requireVector = ({ collection, document }: Described, path: string, user: string) => {
  const field = schemaAt(document.ast, path)
  const dimensions = field ? dimensionsIn(SchemaAST.toEncoded(field.ast)) : []
  if (dimensions.length > 0) return dimensions
  throw new TypeError(
    `${user} needs a vector, but "${path}" of "${collection}" is none. Declare it with Vector.schema(dimensions), outside of any list`
  )
}

export const checkVectorIndexes = (definition: Described): void => {
  for (const { keys, name, unique } of definition.indexes) {
    const at = Array.isArray(keys) ? keys.findIndex((key) => String(key).endsWith(".$vector")) : -1
    if (at < 0) continue
    const index = `the index "${name}"`
    requireVector(definition, keys[at]!.replace(".$vector", ""), index)
    if (at < keys.length - 1 || unique || /\$words|\$suffixes/.test(keys.join()))
      throw new TypeError(
        `${index} must have its $vector path last, and cannot be unique or have $words or $suffixes`
      )
  }
}

const checkNear = (
  definition: Described,
  { field, vector }: { field?: unknown; vector?: unknown }
) => {
  // The parser of filters reports other mistakes.
  if (typeof field !== "string" || typeof vector !== "object" || vector === null) return
  const dimensions = requireVector(definition, field, "$near")
  if (!(vector instanceof Uint8Array))
    throw new TypeError("$near takes the result of Vector.from as its vector")
  if (!dimensions.includes(vector.length))
    throw new RangeError(
      `$near has a vector of ${vector.length} dimensions, but "${field}" of "${definition.collection}" has ${dimensions.join(" or ")}`
    )
}

const checkArgument = (definition: Described, value: unknown, depth: number): void => {
  if (depth > 32) return
  if (Array.isArray(value)) for (const item of value) checkArgument(definition, item, depth + 1)
  if (!isObject(value)) return
  if (isObject(value["$near"])) checkNear(definition, value["$near"])
  for (const name of ["filter", "if", "$and", "$or", "$nor"])
    checkArgument(definition, value[name], depth + 1)
}

/** Recursive schemas are not entered. */
const hasBytes = (ast: SchemaAST.AST): boolean => {
  if (ast._tag === "Union") return ast.types.some(hasBytes)
  if (ast._tag === "Arrays") return [...ast.elements, ...ast.rest].some(hasBytes)
  return ast._tag === "Objects"
    ? [...ast.propertySignatures, ...ast.indexSignatures].some(({ type }) => hasBytes(type))
    : ast._tag === "Declaration" && declarationName(ast) === "Uint8Array"
}

/** Returns `methods` itself if the schema has no bytes, because the types then allow no `$near`. */
export const checkingVectors = <Methods extends object>(
  definition: Described,
  methods: Methods
): Methods =>
  hasBytes(SchemaAST.toEncoded(definition.document.ast))
    ? (Record.map(methods as Record<string, unknown>, (method, name) =>
        typeof method !== "function" || /^(add|get)/.test(name)
          ? method
          : (...args: Array<unknown>) => (checkArgument(definition, args, 0), method(...args))
      ) as Methods)
    : methods
