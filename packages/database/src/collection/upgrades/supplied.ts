/** What the definition of a collection alone tells about its outdated documents (`differences.ts`). */
import { memoize } from "effect/Function"
import * as SchemaAST from "effect/SchemaAST"
import type { Fields } from "@distri/store/value/Value"
import * as Defaults from "../schema/schemaDefaults.ts"
import { type Differences, fieldOf, varies } from "./differences.ts"
import { type Any, chainOf, stepOf } from "../schema/Step.ts"

export interface Supplied {
  /** The fields that an upgrade or a default may change. */
  readonly differences: Differences
  readonly hasDefaults: boolean
  /** A filter for the outdated documents. It is `{}` if no filter tells them from the others. */
  readonly outdated: Fields
}

/** Undefined if no document can be outdated. */
export const suppliedBy = (definition: Any): Supplied | undefined => describe(definition).supplied

/** The unique indexes whose keys an outdated document may store otherwise. */
export const uniqueOnSupplied = (definition: Any): Any["indexes"] => {
  const differences = suppliedBy(definition)?.differences
  return definition.indexes.filter(
    ({ keys, unique }) => unique && keys.some((path) => differences?.(fieldOf(path)))
  )
}

const describe = memoize((definition: Any): { readonly supplied?: Supplied } => {
  const fields = Defaults.containersOf(definition.document.ast).flatMap(Defaults.fieldsOf)
  const withDefaults = fields.filter(({ type }) => hasDefault(type))
  if (withDefaults.length === 0 && !definition.upgrades?.length) return {}
  const defaulted = new Set(withDefaults.map(({ name }) => name))
  const mayChange = chainOf(definition).mayChange(definition)
  const signs = [
    ...withDefaults.map(signOfDefault),
    ...(definition.upgrades ?? []).map((upgrade) => {
      const earlier = stepOf(upgrade)?.from
      return earlier && signOfVersion(earlier.ast, definition.document.ast)
    })
  ]
  return {
    supplied: {
      differences: (field) =>
        field !== "_id" && (defaulted.has(field) || mayChange(field)) ? varies : undefined,
      hasDefaults: defaulted.size > 0,
      outdated: signs.includes(undefined) ? {} : { $or: signs as Array<Fields> }
    }
  }
})

type Field = SchemaAST.PropertySignature

/** Of a struct, a class, or all members of a union. */
export const fieldsOf = (ast: SchemaAST.AST): ReadonlyArray<Field> => {
  const stored = ast.encoding?.at(-1)?.to
  if (stored !== undefined) return fieldsOf(stored)
  if (ast._tag === "Union") return ast.types.flatMap(fieldsOf)
  return ast._tag === "Objects" ? ast.propertySignatures : []
}

/** A recursive schema may make new parts without end. */
const suspensionsMax = 2

export const hasDefault = (ast: SchemaAST.AST, suspensions = 0): boolean =>
  (ast.encoding?.some(Defaults.isDecodingDefault) ?? false) || hasDefaultInside(ast, suspensions)

export const hasDefaultInside = (ast: SchemaAST.AST, suspensions = 0): boolean => {
  const inside = (child: SchemaAST.AST) => hasDefault(child, suspensions)
  if (ast.encoding?.some(({ to }) => inside(to))) return true
  switch (ast._tag) {
    case "Suspend":
      return suspensions < suspensionsMax && hasDefault(ast.thunk(), suspensions + 1)
    case "Objects":
      return [...ast.propertySignatures, ...ast.indexSignatures].some(({ type }) => inside(type))
    case "Arrays":
      return [...ast.elements, ...ast.rest].some(inside)
    case "Union":
      return ast.types.some(inside)
    default:
      return false
  }
}

export const missing = (name: PropertyKey): Fields => ({ [name]: { $exists: false } })

const signOfDefault = ({ name, type }: Field) =>
  hasDefaultInside(type) ? undefined : missing(name)

/** A field that the current schema requires and the earlier one lacks, or else their tags. */
const signOfVersion = (earlier: SchemaAST.AST, current: SchemaAST.AST): Fields | undefined => {
  const stored = SchemaAST.toEncoded(current)
  if (stored._tag !== "Objects") return undefined
  const before = fieldsOf(SchemaAST.toEncoded(earlier))
  for (const { name, type } of stored.propertySignatures) {
    if (SchemaAST.isOptional(type)) continue
    const earlierTypes = before.filter((field) => field.name === name).map((field) => field.type)
    if (earlierTypes.length === 0) return missing(name)
    if (type._tag !== "Literal") continue
    if (earlierTypes.every((each) => each._tag === "Literal" && each.literal !== type.literal))
      return { [name]: { $ne: type.literal as string } }
  }
  return undefined
}
