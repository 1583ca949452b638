/**
 * Lets stored documents share their repeated strings, such as the id of a tenant or of a parent. A major garbage
 * collection takes time for each object, and such copies are a fifth of the objects of typical documents.
 *
 * The cache has one string for each hash, so its size is fixed and no input makes it slow. It changes no result.
 */
import type { Fields, Value } from "./Value.ts"

const slotBits = 16
const lengthMax = 48
/** Only the end of a string is hashed, because generated ids begin alike. */
const hashedMax = 12

let cache: Array<string> | undefined

/** Replaces the short strings in the top-level fields with equal ones. The caller must own `document`. */
export const shareStrings = (document: Fields): void => {
  const strings = (cache ??= Array.from({ length: 1 << slotBits }, () => ""))
  for (const name in document) {
    const text = document[name]
    if (typeof text !== "string" || text.length > lengthMax || name === "_id") continue
    const slot = slotOf(text)
    if (strings[slot] === text) (document as Record<string, Value>)[name] = strings[slot]
    else strings[slot] = text
  }
}

const slotOf = (text: string): number => {
  let hash = text.length
  for (let at = Math.max(0, text.length - hashedMax); at < text.length; at += 1)
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x9e3779b1)
  return hash >>> (32 - slotBits)
}
