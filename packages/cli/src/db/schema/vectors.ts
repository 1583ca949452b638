/** Converts the lists of numbers that stand for vectors in a document, an update or a filter (VE9). */
import type { StoredType } from "@distri/features/admin/services/StoredTypes"
import { quantize } from "@distri/store/vector/Vector"
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Record from "effect/Record"
import { parentsFor, typeAt, withItems } from "./fields.ts"

const isNumbers = (value: Value): value is ReadonlyArray<number> =>
  Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === "number")

/** The store converts the vector of `$near` itself. */
const isOpaque = (key: string) => /^\$(near|mod|type)$/.test(key)

/** Only such a value needs the schema. */
export const hasNumberList = (value: Value): boolean =>
  isNumbers(value) ||
  ((Array.isArray(value) || isObject(value)) &&
    Object.entries(value as Fields).some(([key, inner]) => !isOpaque(key) && hasNumberList(inner)))

/** `issues` say why a list is no vector. */
export const convertVectors = (document: StoredType, fields: Fields) => {
  const issues: Array<string> = []
  const visit = (value: Value, type: StoredType, path: string): Value => {
    if (isNumbers(value)) {
      const forms = withItems(type)
      const mayBeList = forms.some(({ kind }) => kind === "number" || kind === "any")
      if (mayBeList || !forms.some(({ dimensions }) => dimensions)) return value
      const vector = quantize(value)
      if (typeof vector === "string") issues.push(`${path.slice(1)}: ${vector}`)
      return vector
    }
    if (Array.isArray(value)) return value.map((item) => visit(item, type, path))
    if (!isObject(value)) return value
    return Record.map(value, (inner, key) => {
      if (key.startsWith("$")) return isOpaque(key) ? inner : visit(inner, type, path)
      const field = key.split(".").reduce((it, name) => typeAt(parentsFor(it, name), name), type)
      return visit(inner, field, `${path}.${key}`)
    })
  }
  return { converted: visit(fields, document, "") as Fields, issues }
}
