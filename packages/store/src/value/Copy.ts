/** Copies the values that pass between a program and the database, so that neither can change the other's (DB49). */
import { date, isDate, isPlain } from "./Compare.ts"

/**
 * A deep copy of plain objects, arrays, dates and bytes. Unlike `normalize`, it takes unchecked values, and changes
 * nothing in them.
 *
 * Returns `value` itself if it has an object of another class, a cycle, or far more parts than a command can.
 * The database stores none of those, so validation refuses them.
 *
 * @category constructors
 */
export const copy = <A>(value: A): A => {
  if (typeof value !== "object" || value === null) return value
  partsLeft = partsMax
  return (copyObject(value, 0) ?? value) as A
}

const depthMax = 128
/** Ends the copy of a small object whose parts refer to each other many times. */
const partsMax = 2 ** 22
let partsLeft = 0

/** Undefined if it cannot be copied. */
const copyObject = (value: object, depth: number): object | undefined => {
  if (depth > depthMax) return undefined
  if (Array.isArray(value)) return copyArray(value, depth)
  if (isPlain(value)) return copyFields(value, depth)
  if (isDate(value)) return date(value.getTime())
  return value instanceof Uint8Array ? new Uint8Array(value) : undefined
}

const copyArray = (items: ReadonlyArray<unknown>, depth: number) => {
  if ((partsLeft -= items.length) < 0) return undefined
  const out = items.slice()
  for (let at = 0; at < out.length; at += 1) {
    const item = out[at]
    if (typeof item !== "object" || item === null) continue
    if ((out[at] = copyObject(item, depth + 1)) === undefined) return undefined
  }
  return out
}

const copyFields = (fields: object, depth: number) => {
  // A spread keeps the object's layout in V8, its symbols, and a field named `__proto__`.
  const out: Record<string, unknown> = { ...fields }
  for (const name in out) {
    if ((partsLeft -= 1) < 0) return undefined
    const field = out[name]
    if (typeof field !== "object" || field === null) continue
    if ((out[name] = copyObject(field, depth + 1)) === undefined) return undefined
  }
  return out
}
