/** Finds the member of a union that a value belongs to, by its kind (`kindOf`) or by its literals. */
import type * as SchemaAST from "effect/SchemaAST"

/** Returns the index of the only member that the value can match, or -1. Does not validate the value. */
type Select = (value: unknown) => number

/**
 * Flattens nested unions, except transformed ones. Returns `undefined` for a `oneOf` union, which would also
 * have to verify that no second member matches.
 */
export const membersOf = ({
  options,
  types
}: SchemaAST.Union): ReadonlyArray<SchemaAST.AST> | undefined => {
  if (options?.mode === "oneOf") return undefined
  const members: Array<SchemaAST.AST> = []
  for (const type of types) {
    const inner = type._tag === "Union" && type.encoding === undefined ? membersOf(type) : [type]
    if (inner === undefined) return undefined
    members.push(...inner)
  }
  return members
}

/**
 * Builds the selector. Returns `undefined` if kind and literals cannot tell the members apart. Only their
 * schema checks could then decide, but writer and reader may have different checks (see `Fingerprint.ts`).
 */
export const make = (members: ReadonlyArray<SchemaAST.AST>): Select | undefined => {
  // The member's index is encoded as one byte.
  if (members.length > 256) return undefined
  const constants = members.map(constantOf)
  const nonConstants = Array.from(members.entries()).filter(
    ([index]) => constants[index] === notConstant
  )
  const selectNonConstant =
    nonConstants.length === 1 ? () => nonConstants[0]![0] : selectByKind(nonConstants)
  if (selectNonConstant === undefined) return undefined
  return (value) => {
    const index = constants.indexOf(value)
    return index < 0 ? selectNonConstant(value) : index
  }
}

const notConstant = Symbol()

const constantOf = (ast: SchemaAST.AST): unknown => {
  if (ast._tag === "Literal") return ast.literal
  return ast._tag === "Null" ? null : ast._tag === "Undefined" ? undefined : notConstant
}

type IndexedMembers = ReadonlyArray<readonly [index: number, ast: SchemaAST.AST]>

const selectByKind = (members: IndexedMembers): Select | undefined => {
  const indexByKind = new Map<string, number>()
  for (const [index, { _tag }] of members) {
    const kind = kindByTag[_tag]
    // Only structs may share a kind, because a discriminator can tell them apart.
    if (kind === undefined || (indexByKind.has(kind) && kind !== "object")) return undefined
    indexByKind.set(kind, index)
  }
  const structs = members.flatMap(([index, ast]) =>
    ast._tag === "Objects" ? [[index, ast] as const] : []
  )
  if (structs.length < 2) return (value) => indexByKind.get(kindOf(value)) ?? -1
  const discriminator = findDiscriminator(structs)
  if (discriminator === undefined) return undefined
  return (value) => {
    const kind = kindOf(value)
    if (kind !== "object" || value === null) return indexByKind.get(kind) ?? -1
    const literal = (value as Record<PropertyKey, unknown>)[discriminator.name]
    return discriminator.indexByLiteral.get(literal) ?? -1
  }
}

const kindByTag: { readonly [Tag in SchemaAST.AST["_tag"]]?: string } = {
  String: "string",
  Number: "number",
  Boolean: "boolean",
  Arrays: "array",
  Objects: "object"
}

const kindOf = (value: unknown): string => (Array.isArray(value) ? "array" : typeof value)

/** Finds a property that has a different literal in each struct. */
const findDiscriminator = (
  structs: ReadonlyArray<readonly [index: number, struct: SchemaAST.Objects]>
) => {
  for (const { name } of structs[0]![1].propertySignatures) {
    const indexByLiteral = new Map<unknown, number>()
    for (const [index, { propertySignatures }] of structs) {
      const type = propertySignatures.find((property) => property.name === name)?.type
      if (type?._tag === "Literal" && type.context?.isOptional !== true) {
        indexByLiteral.set(type.literal, index)
      }
    }
    if (indexByLiteral.size === structs.length) return { name, indexByLiteral }
  }
  return undefined
}
