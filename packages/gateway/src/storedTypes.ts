/**
 * Converts between plain JSON and stored values. In JSON, a date is an ISO 8601 string and bytes are base64.
 * The collection's schema tells which strings those are, in documents, filters and updates alike.
 */
import { expectedDate, parseDate, withIsoDates } from "@distri/rpc/codec/json/isoDates"
import { dimensionsIn } from "@distri/database/collection/schema/vectorFields"
import { isUntyped } from "@distri/rpc/codec/values/Parts"
import * as Base64 from "@distri/store/value/Base64"
import { isObject } from "@distri/store/value/Compare"
import { quantize } from "@distri/store/vector/Vector"
import type { Value } from "@distri/store/value/Value"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"

export const toJson = (stored: unknown): string =>
  JSON.stringify(stored, function (this: Record<string, unknown>, name, value: unknown) {
    // In `value`, `Buffer.toJSON` has already turned the bytes into a plain object.
    const original = this[name]
    return original instanceof Uint8Array ? Base64.encode(original) : value
  })

/** The types that a value may have. As in filters, a list also stands for its elements. */
export type Types = ReadonlyArray<SchemaAST.AST>

export const typesOf = (schema: Schema.Top): Types =>
  expand([SchemaAST.toEncoded(withIsoDates(schema).ast)])

/** Adds, recursively, the members of unions, the elements of lists and the targets of suspended types. */
const expand = (types: Types): Types => {
  const all = new Set(types)
  // The loop also visits the types that it adds to the set.
  for (const type of all) for (const inner of innerTypes(type)) all.add(inner)
  return Array.from(all)
}

const innerTypes = (type: SchemaAST.AST): Types => {
  if (type._tag === "Union") return type.types
  if (type._tag === "Suspend") return [type.thunk()]
  return type._tag === "Arrays" ? [...type.elements, ...type.rest] : []
}

/** The types at a dotted path. Empty if the schema does not declare the path. */
export const typesAt = (types: Types, path: string): Types =>
  path.split(".").reduce(typesOfField, types)

const typesOfField = (types: Types, name: string): Types =>
  expand(types.flatMap((type) => childTypes(type, name)))

/** Whether the schema says nothing about the fields inside, as with `Schema.Json` and `Schema.Struct({})`. */
const isAnyValue = (type: SchemaAST.AST) => {
  if (type._tag === "Objects")
    return type.propertySignatures.length === 0 && type.indexSignatures.length === 0
  if (type._tag !== "Declaration") return isUntyped(type)
  return !isType(type, Schema.Date) && !isType(type, Schema.Uint8Array)
}

const childTypes = (type: SchemaAST.AST, name: string): Types => {
  // Everything inside an untyped value is untyped too.
  if (isAnyValue(type)) return [type]
  if (type._tag === "Arrays") return /^\d+$/.test(name) ? innerTypes(type) : []
  if (type._tag !== "Objects") return []
  const field = type.propertySignatures.find((field) => field.name === name)
  return field ? [field.type] : type.indexSignatures.map((signature) => signature.type)
}

/** Compares the parsers (`run`), because a check or an annotation copies the AST but keeps its parser. */
const isType = (type: SchemaAST.AST, { ast }: Schema.Top) =>
  type._tag === "Declaration" && type.run === (ast as SchemaAST.Declaration).run

/** Leaves out the fields that the schema does not declare, at any depth. */
export const declaredPart = (value: Value, types: Types): Value => {
  if (Array.isArray(value)) return value.map((item: Value) => declaredPart(item, types))
  if (!isObject(value) || types.some(isAnyValue)) return value
  const objects = types.filter(({ _tag }) => _tag === "Objects")
  const declared: Record<string, Value> = {}
  for (const name of Object.keys(value)) {
    const field = value[name]!
    if (!objects.some((type) => childTypes(type, name).length > 0)) continue
    declared[name] =
      typeof field === "object" ? declaredPart(field, typesOfField(objects, name)) : field
  }
  return declared
}

/**
 * Restores the dates, bytes and vectors in `json`. A value that does not parse is left unchanged, and reported to
 * `onInvalid`.
 */
export const revive = (json: Value, types: Types, onInvalid?: (issue: string) => void): Value =>
  mapMisplacedText(
    json,
    types,
    (text, isDate) => {
      const value = isDate ? parseDate(text) : Base64.decode(text)
      if (value === undefined) onInvalid?.(`"${text}" is not ${isDate ? expectedDate : "base64"}`)
      return value ?? text
    },
    (numbers) => {
      const vector = quantize(numbers)
      if (typeof vector !== "string") return vector
      onInvalid?.(vector)
      return numbers
    }
  )

/** Whether `list` can only be meant as a vector (VE11). */
const isVectorList = (list: ReadonlyArray<Value>, types: Types) =>
  types.some((type) => dimensionsIn(type).length > 0) &&
  typeof list[0] === "number" &&
  !types.some((type) => type._tag === "Number" || isAnyValue(type))

/** Describes the first string that stands where the schema has a date or bytes. */
export const misplacedText = (value: Value, types: Types): string | undefined => {
  let issue: string | undefined
  mapMisplacedText(value, types, (text, isDate) => {
    issue ??= `"${text.slice(0, 100)}" is text, where the schema has ${isDate ? "a date" : "bytes"}`
    return text
  })
  return issue
}

/** Describes the first string that the schema stores as text and reads as a date, and that is not ISO 8601. */
export const malformedDateText = (value: Value, types: Types): string | undefined => {
  let issue: string | undefined
  mapText(value, types, (text, allowed) => {
    const strings = allowed.filter(({ _tag }) => _tag === "String" || _tag === "Literal")
    const isDate = strings.every((type) => SchemaAST.resolve(type)?.["format"] === "date-time")
    if (strings.length > 0 && isDate && !parseDate(text))
      issue ??= `"${text.slice(0, 100)}" is not ${expectedDate}`
    return text
  })
  return issue
}

const mapMisplacedText = (
  json: Value,
  types: Types,
  convert: (text: string, isDate: boolean) => Value,
  convertVector?: ConvertVector
): Value =>
  mapText(
    json,
    types,
    (text, allowed) => {
      const isDate = allowed.some((type) => isType(type, Schema.Date))
      if (!isDate && !allowed.some((type) => isType(type, Schema.Uint8Array))) return text
      const isAllowedAsString = allowed.some(
        (type) => type._tag === "String" || (type._tag === "Literal" && type.literal === text)
      )
      return isAllowedAsString ? text : convert(text, isDate)
    },
    convertVector
  )

type ConvertVector = (numbers: ReadonlyArray<Value>) => Value

/**
 * A key that the schema does not declare, such as `$gt` or `set`, is treated as an operator, whose operand
 * has the enclosing `types`.
 */
const mapText = (
  json: Value,
  types: Types,
  convert: (text: string, types: Types) => Value,
  convertVector?: ConvertVector
): Value => {
  if (typeof json === "string") return convert(json, types)
  if (Array.isArray(json))
    return convertVector && isVectorList(json, types)
      ? convertVector(json)
      : json.map((item: Value) => mapText(item, types, convert, convertVector))
  if (!isObject(json)) return json
  return Record.map(json, (child, name) => {
    const declared = name.startsWith("$") ? [] : typesAt(types, name)
    // The operands of these are no values of a field.
    if (name === "$type" || name === "$search" || name === "$near") return child
    return mapText(child, declared.length > 0 ? declared : types, convert, convertVector)
  })
}
