/**
 * Normalizes documents for storage: makes a deep copy that shares no mutable data with the caller, drops
 * `undefined` fields, and replaces -0 with 0. For snapshots, `sortFields` also fixes the order of fields.
 */
import { date, isDate, sortedNames } from "./Compare.ts"
import { layoutFieldsMax } from "./layout.ts"
import type { Fields, Value } from "./Value.ts"

/**
 * Returns a normalized copy of `fields`, which must have passed `Canonical.of`.
 *
 * @category constructors
 */
export const normalize = (fields: Fields): Fields => {
  const names = Object.keys(fields)
  // A spread preserves the object's V8 layout. A wide object has none, and a loop copies it twice as fast.
  const isWide = names.length > layoutFieldsMax
  const out: Record<string, Value> = isWide ? {} : { ...fields }
  let hasUndefined = false
  for (let at = 0; at < names.length; at += 1) {
    const name = names[at]!
    const value = fields[name]
    hasUndefined ||= value === undefined
    // `=== 0` also matches -0, here and in `normalizeValue`.
    if (isWide || typeof value === "object" || value === 0) out[name] = normalizeValue(value!)
  }
  if (!hasUndefined) return out
  return Object.fromEntries(Object.entries(out).filter(([, value]) => value !== undefined))
}

/** Like `normalize`, for any value. @category constructors */
export const normalizeValue = (value: Value): Value => {
  if (typeof value === "number") return value === 0 ? 0 : value
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(normalizeValue)
  if (isDate(value)) return date(value.getTime())
  // Avoid `slice`: in a subclass such as `Buffer` it shares memory.
  if (value instanceof Uint8Array) return new Uint8Array(value)
  return normalize(value as Fields)
}

/**
 * Sorts the field names of `value` recursively, so that all nodes write the same snapshot. The order must
 * therefore be the same in every release. Integer keys stay first, as in any JavaScript object. Returns
 * `value` itself if it is sorted.
 */
export const sortFields = (value: Value): Value =>
  hasSortedFields(value) ? value : copySorted(value)

/** Nearly all values are already sorted and need no copy. */
const hasSortedFields = (value: Value): boolean => {
  if (typeof value !== "object" || value === null) return true
  if (Array.isArray(value)) return value.every(hasSortedFields)
  if (isDate(value) || value instanceof Uint8Array) return true
  const names = Object.keys(value)
  for (let at = 0; at < names.length; at += 1) {
    if (at > 0 && names[at - 1]! > names[at]!) return false
    if (!hasSortedFields((value as Fields)[names[at]!]!)) return false
  }
  return true
}

const copySorted = (value: Value): Value => {
  if (Array.isArray(value)) return value.map(sortFields)
  const out: Record<string, Value> = {}
  for (const name of sortedNames(value as Fields)) out[name] = sortFields((value as Fields)[name]!)
  return out
}
