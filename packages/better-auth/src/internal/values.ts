/** Makes what better-auth writes fit the schema of its collection, or refuses it. better-auth checks few types (AC32). */
import type { Fields } from "@distri/store/value/Value"
import type { DBFieldAttribute } from "better-auth/db"
import * as Record from "effect/Record"
import type { Model } from "./models.ts"
import { refusal } from "./refusals.ts"

/** For the fields that a write sets. It looks at no other, so a document that does not fit can still be changed. */
export const fitChanges = ({ accepts, fields }: Model, changes: Fields): Fields =>
  Record.map(changes, (given, key) => {
    const field = fields[key]
    if (field === undefined) return given
    const value = converted(field, given)
    if (accepts[key]!(value)) return value
    if (value === undefined || value === null) throw refusal(key, "is required")
    throw refusal(key, `must be of the type ${Array.isArray(field.type) ? "string" : field.type}`)
  }) as Fields

export const fitDocument = (model: Model, document: Fields): Fields => {
  const missing = Record.filter(model.fields, (_, key) => !(key in document))
  fitChanges(model, Record.map(missing, () => undefined) as never)
  return fitChanges(model, document)
}

/** As SQL does, since a form has only text, and some providers send `"true"` or a numeric id. */
const converted = ({ type }: DBFieldAttribute, value: unknown) => {
  if (typeof value === "string") {
    if (type === "number" && value.trim() !== "") return Number(value)
    return type === "boolean" && (value === "true" || value === "false") ? value === "true" : value
  }
  if (type === "string" && typeof value === "number") return String(value)
  const isScalar = typeof value === "number" || typeof value === "boolean"
  return type === "json" && isScalar ? JSON.stringify(value) : value
}
