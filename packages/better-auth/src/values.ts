/** Makes what better-auth writes fit the schema of its collection, or refuses it. better-auth checks few types (AC32). */
import { expectedDate, parseDate } from "@distri/rpc/codec/json/isoDates"
import { isRounded } from "@distri/rpc/codec/json/jsonDiagnostics"
import type { Fields } from "@distri/store/value/Value"
import type { DBFieldAttribute } from "better-auth/db"
import * as Record from "effect/Record"
import * as Result from "effect/Result"
import type { Model } from "./models.ts"
import { refusal } from "./refusals.ts"

/** For the fields that a write sets. It looks at no other, so a document that does not fit can still be changed. */
export const fitChanges = ({ accepts, fields }: Model, changes: Fields): Fields =>
  Record.map(changes, (given, key) => {
    const field = fields[key]
    if (field === undefined) return given
    const value = converted(field, given)
    const { type } = field
    // The schema takes any text, since documents may be older than the list.
    const isUnlisted = Array.isArray(type) && typeof value === "string" && !type.includes(value)
    if (accepts[key]!(value) && !isUnlisted) return value
    if (value === undefined || value === null) throw refusal(key, "is required")
    if (Array.isArray(type)) throw refusal(key, `must be one of ${type.join(", ")}`)
    if (type === "number" && isInexact(value))
      throw refusal(key, "would be rounded, since whole numbers are exact only up to 2^53")
    throw refusal(key, `must be ${type === "date" ? expectedDate : `of the type ${type}`}`)
  }) as Fields

export const fitDocument = (model: Model, document: Fields): Fields => {
  const missing = Record.filter(model.fields, (_, key) => !(key in document))
  fitChanges(model, Record.map(missing, () => undefined) as never)
  return fitChanges(model, document)
}

/** Comes before better-auth, which would guess with `new Date`. `fitChanges` refuses the invalid date. */
export const withDates = <Row extends object | undefined>(model: Model | undefined, row: Row) =>
  (row &&
    Record.map(row as Fields, (value, key) => {
      const field = model?.fields[key]
      if (field?.type !== "date" || typeof value !== "string") return value
      return isBlank(field, value) ? null : (parseDate(value) ?? new Date(NaN))
    })) as Row

/** As SQL does, since a form has only text, and some providers send `"true"` or a numeric id. */
const converted = (field: DBFieldAttribute, value: unknown) => {
  const { type } = field
  if (typeof value === "string") return fromText(field, value)
  if (type === "string" && typeof value === "number") return String(value)
  const isScalar = typeof value === "number" || typeof value === "boolean"
  return type === "json" && isScalar ? JSON.stringify(value) : value
}

/** As in the gateway's forms. What fits nothing stays text. */
const fromText = (field: DBFieldAttribute, text: string) => {
  const { type } = field
  if (Array.isArray(type)) return !type.includes(text) && isBlank(field, text) ? null : text
  switch (type) {
    case "number":
      if (isBlank(field, text)) return null
      return numeral.test(text.trim()) && !isInexact(text) ? Number(text) : text
    case "boolean":
      return isBlank(field, text) ? null : (booleans.get(text.toLowerCase()) ?? text)
    case "json":
      // An object has become JSON already.
      return Result.isSuccess(Result.try(() => JSON.parse(text))) ? text : JSON.stringify(text)
    default:
      return text
  }
}

const isBlank = ({ required }: DBFieldAttribute, text: string) => text === "" && !required

const numeral = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i

const isInexact = (text: unknown) =>
  typeof text === "string" &&
  Math.abs(Number(text)) > Number.MAX_SAFE_INTEGER &&
  isRounded(text.trim().replace(/^\+/, ""))

/** A checkbox sends `on`. */
const booleans = new Map([
  ...["true", "1", "on"].map((text) => [text, true] as const),
  ...["false", "0", "off"].map((text) => [text, false] as const)
])
