/**
 * Remembers the field names that a program's objects have in common, so that they are sorted and checked only once.
 *
 * The cache has a fixed size, and changes no result.
 */
import { sortedNames } from "./Compare.ts"

/** V8 stores an object with more fields as a hash table. A loop copies such an object faster than a spread. */
export const layoutFieldsMax = 1020

interface Layout {
  /** In the order of the object. */
  readonly names: ReadonlyArray<string>
  readonly sorted: ReadonlyArray<string>
}

/** By the last name, because most documents begin with `_id`. */
const layouts = new Map<string | undefined, Array<Layout>>()
const [lastNamesMax, layoutsPerNameMax, fieldsMax] = [512, 8, 64]

/** `sortedNames(fields)` if those are few, and all identifiers. */
export const sortedIdentifiers = (fields: object): ReadonlyArray<string> | undefined => {
  const names = Object.keys(fields)
  const last = names[names.length - 1]
  const known = layouts.get(last) ?? []
  for (const layout of known) if (areSame(layout.names, names)) return layout.sorted
  if (names.length > fieldsMax || !names.every(isIdentifier)) return undefined
  if (layouts.size >= lastNamesMax) layouts.clear()
  const sorted = sortedNames(fields)
  layouts.set(last, [{ names, sorted }, ...known.slice(0, layoutsPerNameMax - 1)])
  return sorted
}

const areSame = (a: ReadonlyArray<string>, b: ReadonlyArray<string>): boolean => {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at += 1) if (a[at] !== b[at]) return false
  return true
}

/** Such a name is valid in a document and in a filter, and JSON does not escape it. */
const isIdentifier = (name: string): boolean =>
  name !== "" && name !== "__proto__" && name[0] !== "$" && !looksLikeData(name)

/**
 * Whether a field name looks like an id or a date instead of a name in code: it is long, begins with a digit, has
 * more than one digit, or has a character other than ASCII letters, digits, `_` and `$`.
 */
export const looksLikeData = (name: string): boolean => {
  if (name.length >= 32) return true
  let digits = 0
  for (let at = 0; at < name.length; at += 1) {
    const lowerCase = name.charCodeAt(at) | 0x20
    if (lowerCase >= 0x61 && lowerCase <= 0x7a) continue
    const char = name[at]!
    if (char === "_" || char === "$") continue
    if (char < "0" || char > "9" || at === 0 || ++digits > 1) return true
  }
  return false
}
