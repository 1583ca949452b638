/**
 * Finds the ids of files anywhere in a document: in its values, its field names and its bytes, and inside texts (FI11).
 *
 * An id that is found in error only keeps a file for longer. So a text is not parsed: it is searched as it is, and
 * again after each level of escapes is undone. That is a fixed number of passes, so the time is linear in its size.
 */
import * as Base64 from "@distri/store/value/Base64"
import { idLength } from "../../protocol/StoredFile.ts"

/** Looks ahead, since the last `d` of what only resembles an id may be the first of a real one. */
const ids = /distri-(?=([0-9a-f-]{36}))/gi
/** Those of URLs, JSON, HTML and Markdown, and the zeros of UTF-16. None takes the `d` of an id, as in `%2distri`. */
const escapes =
  /(?:%([0-9a-f]{2})|\\u([0-9a-f]{4}))(?!istri)|&#x([0-9a-f]{1,6});|&#(\d{1,7});|\\([\\-])|\0/gi
/** Such as a URL in a URL, in JSON, in the JSON of a job. */
const levelsMax = 6
/** JSON, and so the payload of a job, has its bytes in Base64. An id takes 57 characters of that, or more. */
const base64 = /(?<![\w+/-])[\w+/-]{57,}/g

const decoder = new TextDecoder()

export const mentionedIds = (value: unknown, found = new Set<string>()): Set<string> => {
  if (typeof value === "string") addWithBase64(value, found)
  else if (value instanceof Uint8Array) addWithBase64(decoder.decode(value), found)
  else if (Array.isArray(value)) for (const item of value) mentionedIds(item, found)
  else if (typeof value === "object" && value !== null)
    for (const [name, field] of Object.entries(value)) {
      addWithBase64(name, found)
      mentionedIds(field, found)
    }
  return found
}

const addWithBase64 = (text: string, found: Set<string>) => {
  if (text.length < idLength) return
  for (const [run] of add(text, found).matchAll(base64)) {
    const standard = run.replaceAll("-", "+").replaceAll("_", "/")
    // Other letters may come before it, so it may begin at any place of a group of four.
    for (let start = 0; start < 4; start += 1) {
      const padding = "A".repeat(3 - ((standard.length - start + 3) % 4))
      add(decoder.decode(Base64.decode(standard.slice(start) + padding)!), found)
    }
  }
}

/** Returns the text without its escapes. */
const add = (text: string, found: Set<string>, level = 0): string => {
  for (const [, uuid] of text.matchAll(ids)) found.add(`distri-${uuid!.toLowerCase()}`)
  const plain = level < levelsMax ? text.replaceAll(escapes, unescaped) : text
  return plain.length < text.length ? add(plain, found, level + 1) : text
}

const unescaped = (_: string, ...[url, json, html, decimal, sign]: Array<string | undefined>) => {
  const hex = url ?? json ?? html
  if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
  return decimal === undefined ? (sign ?? "") : String.fromCharCode(Number(decimal))
}
