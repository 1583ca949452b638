/**
 * Estimates the bytes of heap that the database takes.
 *
 * A document's JSON size is a poor estimate: a long string takes its length, but an array of empty objects
 * takes twenty times its JSON size. The constants are per-object overheads in bytes, for V8 with 64-bit
 * pointers. They do not affect the state's hash (`Digest.ts`), snapshots or the results of `apply`, so a
 * release may change them.
 */
import type { Result } from "../command/Result.ts"
import * as Ascii from "../value/Ascii.ts"
import { isDate } from "../value/Compare.ts"
import { looksLikeData } from "../value/layout.ts"
import type { Fields, Value } from "../value/Value.ts"
import { isWide } from "./KeyText.ts"
import type { Collection, Index, State, StoredResult } from "./State.ts"

const pointerBytes = 8
const bytesPerDocument = 128
/** Without its key. @category configuration */
export const bytesPerIndexEntry = 72
const bytesPerBlock = 80
const bytesPerMember = 128
const bytesPerGroup = 400
const bytesPerIdempotencyKeyOrSession = 400

/**
 * The heap size of a document, including its `Stored` record and its tree slot. Pass `isAscii` if all its
 * strings are known to be ASCII, and `hasOnlyIdentifiers` as `Canonical.measure` has, so that they need no scan.
 *
 * @category getters
 */
export const ofDocument = (document: Fields, isAscii = false, hasOnlyIdentifiers = false): number =>
  bytesPerDocument + ofFields(document, isAscii, hasOnlyIdentifiers)

/** The heap size of a collection, including its indexes. @category getters */
export const ofCollection = ({ footprint: documentsBytes, indexes }: Collection): number =>
  indexes.reduce((sum, index) => sum + ofIndex(index), documentsBytes)

/** The heap size of an index. The length of postings counts twice, as if no character were Latin-1. @category getters */
export const ofIndex = ({ bytes: keyBytes, entries, postings }: Index): number =>
  postings === undefined
    ? keyBytes + bytesPerIndexEntry * entries.size
    : 2 * postings.length +
      bytesPerBlock * postings.blockCount +
      bytesPerGroup * postings.groups.size +
      bytesPerMember * postings.members.size

/**
 * The heap size of the running builds, which share their documents with the collections. A build over a base
 * takes none, because the engine keeps its entries.
 *
 * @category getters
 */
export const ofBuilds = ({ builds }: State): number => {
  let sum = 0
  for (const build of builds) {
    if (build._tag !== "Running" || build.partial.base !== undefined) continue
    const { partial } = build
    sum += ofCollection(partial) - partial.footprint + bytesPerIndexEntry * partial.documents.size
  }
  return sum
}

/** The heap size of what a result under a key holds beyond its fixed part. @category getters */
export const ofKey = ({ mutation, result }: StoredResult): number =>
  ofReturned(result) +
  (mutation === undefined
    ? 0
    : ofString(mutation.outcome, Ascii.unitsOf(mutation.outcome) !== undefined))

/** The heap used for deduplication: idempotency keys, sessions and their results. @category getters */
export const ofResults = ({ keys, keysFootprint, resultBytes, sessions }: State): number =>
  bytesPerIdempotencyKeyOrSession * (keys.size + sessions.size) + keysFootprint + resultBytes

/** The heap size of the documents and the cursor that one write returned. @category getters */
export const ofReturned = (result: Result): number => {
  if (result._tag !== "Written") return 0
  const documentsBytes = result.found?.reduce((sum, { document }) => sum + ofDocument(document), 0)
  return (documentsBytes ?? 0) + (result.next?.length ?? 0)
}

const ofValue = (value: Value, isAscii: boolean, hasOnlyIdentifiers: boolean): number => {
  if (typeof value === "string") return ofString(value, isAscii)
  // V8 stores a 32-bit integer in the slot itself.
  if (typeof value === "number") return (value | 0) === value ? 0 : 16
  if (typeof value !== "object" || value === null) return 0
  if (Array.isArray(value)) return ofArray(value, isAscii, hasOnlyIdentifiers)
  if (value instanceof Uint8Array) return 200 + value.length
  return isDate(value) ? 112 : ofFields(value as Fields, isAscii, hasOnlyIdentifiers)
}

/** If one character is outside Latin-1, all take two bytes. */
const ofString = (text: string, isAscii: boolean) =>
  20 + (!isAscii && isWide(text) ? 2 : 1) * text.length

/** V8 stores the elements of an all-number array unboxed. */
const ofArray = (items: ReadonlyArray<Value>, isAscii: boolean, hasOnlyIdentifiers: boolean) => {
  let sum = 48 + pointerBytes * items.length
  if (items.some((item) => typeof item !== "number"))
    for (const item of items) sum += ofValue(item, isAscii, hasOnlyIdentifiers)
  return sum
}

const ofFields = (fields: Fields, isAscii: boolean, hasOnlyIdentifiers: boolean) => {
  let [sum, count] = [0, 0]
  for (const name in fields) {
    if (!Object.prototype.hasOwnProperty.call(fields, name)) continue
    sum += ofValue(fields[name]!, isAscii, hasOnlyIdentifiers)
    count += 1
  }
  sum += 24 + pointerBytes * Math.max(4, count)
  return hasOnlyIdentifiers ? sum : sum + ofNames(Object.keys(fields), isAscii)
}

/**
 * Field names are usually free, because V8 shares them between objects of one shape. A name counts only if
 * it seems to be the key of a dictionary: the object has many fields, or the name looks like an id or a date.
 */
const ofNames = (names: ReadonlyArray<string>, isAscii: boolean) => {
  let [sum, lastIntegerKey] = [0, 0]
  for (const name of names) {
    if (names.length < 128 && !looksLikeData(name)) continue
    sum += 80 + ofString(name, isAscii)
    // Integer keys enumerate in order. While the gaps are small, V8 stores them in an array with holes.
    const gap = Number(name) - lastIntegerKey
    if (!Number.isInteger(gap) || gap < 0 || gap >= 1024) continue
    sum += 1.5 * pointerBytes * gap
    lastIntegerKey += gap
  }
  return sum
}
