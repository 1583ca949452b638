/** Checks the fields of a bound against the collection's schema (KP1). */
import * as SchemaAST from "effect/SchemaAST"
import { date } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import type { Any } from "../../../database/collection/Collection.ts"
import { pathsOf, wrongBound } from "../../../database/collection/internal/keep.ts"
import { schemaAt } from "../../../database/collection/internal/schemaFields.ts"
import { isNumberAsText } from "../../../database/collection/internal/textOrder.ts"
import { declarationName } from "../../../rpc/codec/Shape.ts"

/** Throws a `TypeError` for a bound that cannot work. */
export const checkBound = ({ collection, declaredBound, document, documentsMax }: Any): void => {
  const bound = declaredBound!
  const { by, newest } = bound
  const reject = (issue: string) => wrongBound(collection, issue)
  const names = fieldNamesOf(SchemaAST.toEncoded(document.ast))
  for (const path of pathsOf(bound))
    if (names?.includes(path.split(".")[0]!) === false)
      throw reject(`the schema has no field "${path}"; it has ${names.join(", ")}`)
    else if (lowestAt(document.ast, path) === undefined)
      throw reject(
        `"${path}" must be a field that every document has, outside a list, and stored as a number, a date or a string. Give an optional field a default`
      )
  if (isNumberAsText(document.ast, by))
    throw reject(`"${by}" is stored as text, so "10" would be older than "9"; use Schema.Int`)
  if (newest >= (documentsMax ?? Infinity))
    throw reject(`documentsMax would refuse writes before it deletes; raise or remove documentsMax`)
}

const fieldNamesOf = (ast: SchemaAST.AST) =>
  ast._tag === "Objects" ? ast.propertySignatures.map(({ name }) => String(name)) : undefined

/** The lowest value of the field's stored type. Undefined unless the field is required and has one scalar type. */
export const lowestAt = (document: SchemaAST.AST, path: string): Value | undefined =>
  lowestIn(SchemaAST.toEncoded(document), path.split("."), document)

const lowestIn = (
  stored: SchemaAST.AST,
  segments: ReadonlyArray<string>,
  decoded: SchemaAST.AST | undefined
): Value | undefined => {
  const isOptional = (ast = stored) => SchemaAST.isOptional(ast)
  // A default makes a field optional only in its stored form.
  if (isOptional() && isOptional(decoded && SchemaAST.toType(decoded))) return undefined
  const [name, ...rest] = segments
  if (stored._tag === "Union") {
    const types = stored.types.filter(({ _tag }) => !isOptional() || _tag !== "Undefined")
    const [first, ...others] = types.map((type) => lowestIn(type, segments, decoded))
    return others.every((other) => other === first) ? first : undefined
  }
  if (name !== undefined) {
    const field =
      stored._tag === "Objects" && stored.propertySignatures.find((it) => it.name === name)
    return field ? lowestIn(field.type, rest, decoded && schemaAt(decoded, name)?.ast) : undefined
  }
  if (stored._tag === "Declaration")
    return declarationName(stored) === "Date" ? earliest : undefined
  const type = stored._tag === "Literal" ? typeof stored.literal : stored._tag.toLowerCase()
  if (type === "number") return -Number.MAX_VALUE
  return type === "string" || type === "templateliteral" ? "" : undefined
}

const earliest = date(-8.64e15)
