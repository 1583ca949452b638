/**
 * Converts between plain JSON and stored values. In JSON, a date is an ISO 8601 string and bytes are base64.
 * The collection's schema tells which strings those are, in documents, filters and updates alike.
 */
import { isUntyped } from "@distri/core/rpc/codec/Parts"
import * as Base64 from "@distri/store/value/Base64"
import { isObject } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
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

export const typesOf = ({ ast }: Schema.Top): Types => expand([SchemaAST.toEncoded(ast)])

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
  path
    .split(".")
    .reduce((outer, name) => expand(outer.flatMap((type) => childTypes(type, name))), types)

const childTypes = (type: SchemaAST.AST, name: string): Types => {
  // Everything inside an untyped value is untyped too.
  if (isUntyped(type) || isType(type, Schema.Json)) return [type]
  if (type._tag === "Arrays") return /^\d+$/.test(name) ? innerTypes(type) : []
  if (type._tag !== "Objects") return []
  const field = type.propertySignatures.find((field) => field.name === name)
  return field ? [field.type] : type.indexSignatures.map((signature) => signature.type)
}

/** Compares the parsers (`run`), because a check or an annotation copies the AST but keeps its parser. */
const isType = (type: SchemaAST.AST, { ast }: Schema.Top) =>
  type._tag === "Declaration" && type.run === (ast as SchemaAST.Declaration).run

/**
 * Restores the dates and bytes in `json`. A key that the schema does not declare, such as `$gt` or `set`, is
 * treated as an operator, whose operand has the enclosing `types`. A string that does not parse is left
 * unchanged, and reported to `onInvalid`.
 */
export const revive = (json: Value, types: Types, onInvalid?: (issue: string) => void): Value => {
  if (typeof json === "string") return reviveText(json, types, onInvalid)
  if (Array.isArray(json)) return json.map((item: Value) => revive(item, types, onInvalid))
  if (!isObject(json)) return json
  return Record.map(json, (child, name) => {
    const declared = name.startsWith("$") ? [] : typesAt(types, name)
    // The operand of `$type` is the name of a type, not a value of the field.
    if (name === "$type") return child
    return revive(child, declared.length > 0 ? declared : types, onInvalid)
  })
}

const reviveText = (text: string, types: Types, onInvalid?: (issue: string) => void): Value => {
  const isDate = types.some((type) => isType(type, Schema.Date))
  if (!isDate && !types.some((type) => isType(type, Schema.Uint8Array))) return text
  const isAllowedAsString = types.some(
    (type) => type._tag === "String" || (type._tag === "Literal" && type.literal === text)
  )
  if (isAllowedAsString) return text
  const value = isDate ? parseDate(text) : Base64.decode(text)
  if (value === undefined)
    onInvalid?.(`"${text}" is not ${isDate ? "a date like 2030-12-31T23:59:00Z" : "base64"}`)
  return value ?? text
}

/**
 * Parses an ISO 8601 date. A time without a zone is UTC. The day is checked first, because `Date` would
 * guess at other formats, and turn February 30 into a day in March.
 */
export const parseDate = (text: string): Date | undefined => {
  const [day] = /^\d{4}-\d\d-\d\d/.exec(text) ?? []
  if (day === undefined || !new Date(day).toJSON()?.startsWith(day)) return undefined
  return Option.getOrUndefined(Option.map(DateTime.make(text), DateTime.toDateUtc))
}
