/**
 * Inspects a schema to find the fields of a stored document.
 *
 * An update validates only the fields that it sets, so `schemaAt` finds a field's schema by path. Replacing a
 * document must keep the stored fields that the schema does not declare, so `toFieldUpdate` turns the new
 * document into paths to set and paths to unset.
 */
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import { pathMax } from "@distri/store/command/Limits"
import { own } from "@distri/store/filter/Path"
import { date, isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import { declarationName } from "@distri/rpc/codec/Shape"

/** The schema of the field at `path`, or `undefined` if it cannot be determined. */
export const schemaAt = (
  ast: SchemaAST.AST,
  path: string
): Schema.Codec<unknown, unknown> | undefined => {
  let current: SchemaAST.AST | undefined = ast
  // `split` is slow, and most paths have one segment.
  for (const name of path.includes(".") ? path.split(".") : [path]) {
    current = childSchema(current, name)
    if (current === undefined) return undefined
  }
  return schemaOf(current)
}

/** Making a schema costs more than checking a value with it. */
const schemaOf = memoize((ast: SchemaAST.AST) => Schema.make<Schema.Codec<unknown, unknown>>(ast))

const childSchema = (ast: SchemaAST.AST, name: string): SchemaAST.AST | undefined => {
  // The stored form is the last link of the encoding chain.
  const encoded = ast.encoding?.at(-1)?.to
  if (encoded !== undefined) return childSchema(encoded, name)
  switch (ast._tag) {
    case "Suspend":
      return childSchema(ast.thunk(), name)
    case "Objects":
      return (
        ast.propertySignatures.find((property) => property.name === name)?.type ??
        (ast.indexSignatures.length === 1 ? ast.indexSignatures[0]!.type : undefined)
      )
    case "Arrays":
      return ast.elements[Number(name)] ?? (ast.rest.length === 1 ? ast.rest[0] : undefined)
    case "Union": {
      const children = ast.types.flatMap((type) => childSchema(type, name) ?? [])
      return children.length > 1 ? new SchemaAST.Union(children) : children[0]
    }
    default:
      return undefined
  }
}

/**
 * The declared fields of an object. Each maps to its nested fields, or to `undefined` if it is set as a
 * whole.
 */
export type DeclaredFields = ReadonlyMap<string, DeclaredFields | undefined>

/**
 * The stored fields that `ast` declares, or `undefined` if they cannot be listed, as for a record. A union
 * declares the fields of all its members.
 */
export const declaredFieldsOf = (ast: SchemaAST.AST): DeclaredFields | undefined => {
  const encoded = SchemaAST.toEncoded(ast)
  if (encoded._tag !== "Union") return declaredFieldsOfStruct(encoded, pathMax)
  const declared = new Map<string, DeclaredFields | undefined>()
  for (const type of encoded.types) {
    const memberFields = declaredFieldsOfStruct(type, pathMax)
    if (memberFields === undefined) return undefined
    // Two members may give one field different types, so a shared field is set as a whole.
    for (const [name, nested] of memberFields)
      declared.set(name, declared.has(name) ? undefined : nested)
  }
  return declared
}

/** Descends at most `levels` levels. Deeper objects are set as a whole. */
const declaredFieldsOfStruct = (ast: SchemaAST.AST, levels: number): DeclaredFields | undefined => {
  if (ast._tag !== "Objects" || ast.indexSignatures.length > 0 || levels === 0) return undefined
  const declared = new Map<string, DeclaredFields | undefined>()
  for (const { name, type } of ast.propertySignatures) {
    // A dotted path cannot address such a field.
    if (typeof name !== "string" || name.includes(".")) return undefined
    declared.set(name, declaredFieldsOfStruct(withoutUndefined(type), levels - 1))
  }
  return declared
}

/** Unwraps `T | undefined` to `T`, because `undefined` is never stored. Returns any other type as it is. */
const withoutUndefined = (ast: SchemaAST.AST): SchemaAST.AST => {
  if (ast._tag !== "Union") return ast
  const types = ast.types.filter(({ _tag }) => _tag !== "Undefined")
  return types.length === 1 ? types[0]! : ast
}

/** The update that gives every declared field its new value. */
export interface FieldUpdate {
  /** The new values, by dotted path. */
  readonly set: Fields
  readonly unset: ReadonlyArray<string>
  /** The paths of objects whose fields are set individually. */
  readonly mergedPaths: ReadonlyArray<string>
  /** Whether some object is set to an empty one, which would erase its undeclared fields. */
  readonly hasEmptiedObject: boolean
}

export interface FieldUpdateOptions {
  /** The current document, if it was read. It only tells which objects have undeclared fields to keep. */
  readonly stored?: Fields | undefined
  /** The paths of objects to replace as a whole. */
  readonly replacedPaths?: ReadonlyArray<string>
}

/** Sets each declared field that `fields` has, whether or not it has changed, and unsets the others. */
export const toFieldUpdate = (
  declaredFields: DeclaredFields,
  fields: Fields,
  { stored, replacedPaths = [] }: FieldUpdateOptions = {}
): FieldUpdate => {
  const set: Record<string, Value> = {}
  const unset: Array<string> = []
  const mergedPaths: Array<string> = []
  let hasEmptiedObject = false
  /** Collects the paths of one object. Returns whether any of its fields is set. */
  const visit = (
    declared: DeclaredFields,
    newFields: Fields,
    storedFields: Fields,
    prefix: string
  ): boolean => {
    let setsField = false
    for (const [name, nested] of declared) {
      const path = prefix + name
      const value = own(newFields, name)
      if (path === "_id") continue
      if (value === undefined) {
        unset.push(path)
        continue
      }
      setsField = true
      if (nested !== undefined && isObject(value) && !replacedPaths.includes(path)) {
        const unsetLengthBefore = unset.length
        const storedValue = own(storedFields, name)
        const storedObject = isObject(storedValue) ? storedValue : noFields
        const setsNestedField = visit(nested, value, storedObject, `${path}.`)
        if (setsNestedField || hasUndeclaredFields(storedObject, nested)) {
          mergedPaths.push(path)
          continue
        }
        // With no field to set, the update would not create the object. So set the object itself,
        // and drop the paths inside it that `visit` has added to `unset`.
        unset.length = unsetLengthBefore
        hasEmptiedObject = true
      }
      set[path] = value
    }
    return setsField
  }
  visit(declaredFields, fields, stored ?? noFields, "")
  return { set, unset, mergedPaths, hasEmptiedObject }
}

const noFields: Fields = {}

const hasUndeclaredFields = (fields: Fields, declared: DeclaredFields) =>
  Object.keys(fields).some((name) => !declared.has(name))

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
