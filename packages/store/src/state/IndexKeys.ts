/**
 * Computes a document's keys in an index: usually one, but several if an indexed path meets an array.
 *
 * A missing field is indexed as null, so every document is in every index. An array is indexed by each
 * distinct element and as a whole, because filters match both. A document with arrays under two indexed
 * paths is refused, because it would need a key for every combination.
 *
 * For text search, a path may end in `$folded`, which indexes the text without case and accents, or in
 * `$suffixes`, which adds a key for each suffix of that text (see `TextIndex.ts`). The first path that ends in
 * `$words` has a key for each word of all such paths, and the others have null.
 *
 * A path that ends in `$vector` has the number of dimensions of the vector there, and otherwise null.
 *
 * A last segment `$sparse` changes no key. A unique index then exempts the documents that lack that path.
 *
 * A key is the encoded values at the indexed paths (`KeyText.ts`), then the document's id. The field `keys`
 * of an index definition is something else: as in MongoDB, it lists the paths.
 */
import * as Limits from "../command/Limits.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import { parsePath, step, values, type Path } from "../filter/Path.ts"
import { invariant } from "../invariant.ts"
import { textAt } from "../text/Search.ts"
import * as TextIndex from "../text/TextIndex.ts"
import * as Words from "../text/Words.ts"
import * as Canonical from "../value/Canonical.ts"
import { equals } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import type { Document, Value } from "../value/Value.ts"
import { vectorAt } from "../vector/Near.ts"
import * as KeyText from "./KeyText.ts"
import * as Shapes from "./Shapes.ts"
import type { IndexDefinition, IndexKey } from "./State.ts"

/** @category models */
export interface Keys {
  readonly _tag: "Keys"
  /** Sorted, distinct and never empty. */
  readonly keys: ReadonlyArray<IndexKey>
  /** Whether a path meets an array or indexes `$suffixes`. MongoDB calls such an index "multikey". */
  readonly multi: boolean
  readonly mask: Shapes.Mask
}

/**
 * Validates the name and paths of an index definition, by default in the latest language.
 *
 * @category predicates
 */
export const checkDefinition = (
  { keys: paths, name, unique }: IndexDefinition,
  language = Infinity
): OperationRefused | undefined => {
  if (!Canonical.isName(name)) return invalid("name", "the name of an index is not right")
  if (paths.length === 0 || paths.length > Limits.indexPathsMax)
    return invalid("keys", `an index has one to ${Limits.indexPathsMax} paths`)
  const columns = paths.map(columnOf)
  for (let at = 0; at < paths.length; at += 1) {
    const text = paths[at]!
    // An earlier language takes the last segment for the name of a field, and rejects it.
    const path = parsePath(language < languageOf(text) ? text : TextIndex.fieldOf(columns[at]!))
    const cure = language >= 4 && text.includes(".$") ? endingsIn(language) : ""
    if (path._tag === "Issue") return invalid(`keys[${at}]`, path.issue + cure)
    if (columns.indexOf(columns[at]!) < at)
      return invalid(`keys[${at}]`, "the index has this path twice")
  }
  const kinds = columns.map(TextIndex.kindOf)
  const suffixPathCount = kinds.filter((kind) => kind === "$suffixes").length
  if (suffixPathCount > 1)
    return invalid(
      "keys",
      "an index has at most one $suffixes path; create an index for each field"
    )
  if (suffixPathCount > 0 && unique)
    return invalid("unique", "an index on $suffixes cannot be unique; use $folded")
  if (!unique && paths.some(isSparse))
    return invalid("unique", "$sparse exempts documents from a unique index; add unique: true")
  const vectorPathAt = columns.findIndex(TextIndex.isVectorPath)
  if (vectorPathAt >= 0 && (vectorPathAt < paths.length - 1 || kinds.some(hasSeveralKeys)))
    return invalid(
      "keys",
      "an index has one $vector path, which comes last, and no $words or $suffixes"
    )
  if (vectorPathAt >= 0 && unique) return invalid("unique", "an index on $vector cannot be unique")
  const wordsAt = kinds.indexOf("$words")
  if (wordsAt < 0) return undefined
  if (suffixPathCount > 0 || kinds.slice(wordsAt).some((kind) => kind !== "$words"))
    return invalid("keys", "the $words paths of an index come last, and not after $suffixes")
  return unique ? invalid("unique", "an index on $words cannot be unique; use $folded") : undefined
}

/** The language that has added the last segment of the path. */
const languageOf = (path: string) => {
  if (TextIndex.isVectorPath(columnOf(path))) return 5
  return isSparse(path) || TextIndex.kindOf(path) === "$words" ? 4 : 2
}

const endingsIn = (language: number) =>
  `; a path may end in .$words, ${language >= 5 ? ".$vector, " : ""}.$suffixes, .$folded, .$sparse or .$folded.$sparse`

const hasSeveralKeys = (kind: TextIndex.Kind | undefined) =>
  kind === "$words" || kind === "$suffixes"

/** @category predicates */
export const isSparse = (path: string): boolean => path.endsWith(".$sparse")

/** The path of an index without `$sparse`. @category getters */
export const columnOf = (path: string): string =>
  isSparse(path) ? path.slice(0, path.lastIndexOf(".")) : path

/** Returns a refusal if another index already has the same paths. @category predicates */
export const checkDuplicatePaths = (
  others: ReadonlyArray<Pick<IndexDefinition, "name" | "keys">>,
  { keys }: Pick<IndexDefinition, "keys">,
  errorPath: string
): OperationRefused | undefined => {
  const same = others.find((other) => equals(other.keys, keys))
  return same && invalid(`${errorPath}.keys`, `the index "${same.name}" has the same paths`)
}

/** Returns the keys of `document`. `definition` must have passed `checkDefinition`. @category constructors */
export const keysOf = (
  definition: IndexDefinition,
  document: Document
): Keys | OperationRefused => {
  const paths = pathsOf(definition.keys)
  // Only the path at `multiAt` may have several values. A key is `keyStart`, one such value, and `keyEnd`.
  let keyStart = ""
  let keyEnd = ""
  let multiAt = -1
  let mask = 0
  for (let at = 0; at < paths.length; at += 1) {
    const value = indexedValueAt(document, paths[at]!)
    if (value === null) mask |= Shapes.maskOf(at, Shapes.storedNull)
    if (value === multiValued) {
      if (multiAt >= 0) return refuseTwoArrays(definition.name, paths[multiAt]!, paths[at]!)
      multiAt = at
    } else if (multiAt < 0) keyStart += KeyText.of(value ?? null)
    else keyEnd += KeyText.of(value ?? null)
  }
  keyEnd += document._id
  if (multiAt < 0)
    return keyStart.length + keyEnd.length > Limits.indexKeyMax
      ? refuseKeyLength(definition, document, /* longest */ "")
      : { _tag: "Keys", keys: [joinFlat(keyStart, keyEnd)], multi: false, mask }
  const multiPath = paths[multiAt]!
  const reached = expandPath(document, multiPath, keyStart.length + keyEnd.length)
  if (reached === undefined) return refuseLongText(definition.name, multiPath)
  const elements = encodeElements(reached)
  const isLimited = multiPath.kind !== "$words"
  if (isLimited && elements.length > Limits.indexEntriesMax)
    return refuseKeyCount(definition.name, multiPath, elements.length)
  // Every key repeats the values of the other paths, so check all sizes before building any key.
  const { bytes, longest } = measure(keyStart, keyEnd, elements)
  if (keyStart.length + longest.length + keyEnd.length > Limits.indexKeyMax)
    return refuseKeyLength(definition, document, longest)
  if (isLimited && bytes > Limits.indexEntriesMaxBytes)
    return refuseTotalBytes(definition.name, multiPath, bytes)
  const keys = elements.map((each) => joinFlat(keyStart + each, keyEnd))
  return { _tag: "Keys", keys, multi: true, mask: mask | Shapes.maskOfSeveral(multiAt, reached) }
}

/** The keys of a document in an index on `$words`, without the parts that they all repeat. @category models */
export interface WordKeys {
  readonly _tag: "WordKeys"
  /** The encoded values at the paths before the words. */
  readonly group: string
  /** Distinct, and never empty: it may have only `noWords` or `tooManyWords`. */
  readonly words: ReadonlyArray<string>
  /** The total size of the keys that `keysOf` returns. */
  readonly bytes: number
  readonly mask: Shapes.Mask
}

// These two are separators, and so no part of any word.
const noWords = " "
/** Stands for `Words.overflow`. @category models */
export const tooManyWords = "!"

/** Like `keysOf` for an index on `$words`, but builds no keys. @category constructors */
export const wordsOf = (
  definition: IndexDefinition,
  document: Document
): WordKeys | OperationRefused => {
  const group = groupOf(definition, document)
  if (group === undefined) return keysOf(definition, document) as OperationRefused
  const paths = pathsOf(definition.keys)
  const wordsAt = paths.findIndex(({ words }) => words !== undefined)
  let mask = Shapes.maskOf(wordsAt, Shapes.several)
  for (let at = 0; at < wordsAt; at += 1)
    if (indexedValueAt(document, paths[at]!) === null) mask |= Shapes.maskOf(at, Shapes.storedNull)
  // Each further path of words has a null in the key, and then comes the id.
  const sharedLength = group.length + (paths.length - wordsAt - 1) + document._id.length
  const texts = textsAt(document, paths[wordsAt]!)
  const found = Words.keysOfAll(texts, wordsMax(sharedLength))
  const hasWords = found !== undefined && found.length > 0
  const words = hasWords ? found : [found === undefined ? tooManyWords : noWords]
  // The encoding of a string adds a tag and a terminator. Those of null and of a boolean are one character.
  const baseLength = sharedLength + (hasWords ? 2 : 0)
  const isWide = KeyText.isWide(group) || KeyText.isWide(document._id)
  let bytes = 0
  for (const word of words) {
    const length = baseLength + word.length
    if (length > Limits.indexKeyMax) return keysOf(definition, document) as OperationRefused
    bytes += isWide || KeyText.isWide(word) ? 2 * length : length
  }
  return { _tag: "WordKeys", group, words, bytes, mask }
}

/** `WordKeys.group`, or undefined if one of its paths meets an array. @category getters */
export const groupOf = ({ keys }: IndexDefinition, document: Document): string | undefined => {
  const encoded: Array<string> = []
  for (const path of pathsOf(keys)) {
    if (path.words !== undefined) break
    const value = indexedValueAt(document, path)
    if (value === multiValued) return undefined
    encoded.push(KeyText.of(value ?? null))
  }
  return encoded.join("")
}

const textsAt = (document: Document, { words }: IndexPath) =>
  words!.map((each) => textAt(document, each))

const wordsMax = (sharedLength: number) =>
  Math.min(Limits.wordEntriesMax, Limits.wordEntriesMaxLength / sharedLength)

/**
 * Whether the documents have the same keys for certain, given that they have the same id. An update shares the
 * fields that it leaves alone, so this is cheap.
 *
 * @category predicates
 */
export const haveSameKeys = ({ keys }: IndexDefinition, a: Document, b: Document): boolean =>
  pathsOf(keys).every(({ segments }) => step(a, segments[0]!) === step(b, segments[0]!))

/** Unlike `+`, `join` creates a contiguous string, which comparisons read without following a pointer. */
const joinFlat = (keyStart: string, keyEnd: string) => [keyStart, keyEnd].join("")

/** Returns the value at `path`, or `multiValued` if the path ends at an array or fans out through one. */
export const singleValueAt = (
  document: Document,
  path: Path
): Value | undefined | typeof multiValued => {
  let reached: Value | undefined = document
  for (let at = 0; at < path.segments.length; at += 1) {
    const segment = path.segments[at]!
    const isFieldName = segment.index < 0
    // Unlike an array index, a field name applies to every element of an array.
    if (isFieldName && Array.isArray(reached)) return multiValued
    reached = step(reached, segment)
  }
  return Array.isArray(reached) ? multiValued : reached
}

/** Stands for several values: the path leads to an array or through one, or it indexes `$suffixes`. */
export const multiValued: unique symbol = Symbol("multiValued")

/** The path of a field, and how the index transforms its text, if at all. */
interface IndexPath extends Path {
  readonly kind: TextIndex.Kind | "$vector" | undefined
  /** At the first `$words` path: all of them. */
  readonly words?: ReadonlyArray<Path>
}

const indexedValueAt = (document: Document, path: IndexPath): ReturnType<typeof singleValueAt> => {
  if (path.kind === "$words") return path.words && multiValued
  if (path.kind === "$vector") return vectorAt(document, path)?.length
  const value = path.kind === "$suffixes" ? multiValued : singleValueAt(document, path)
  return path.kind === "$folded" && value !== multiValued ? TextIndex.foldValue(value) : value
}

/** The values to index for a `multiValued` path. Undefined if the text is too long for `$suffixes`. */
const expandPath = (document: Document, path: IndexPath, sharedLength: number) => {
  if (path.words !== undefined)
    return Words.keysOfAll(textsAt(document, path), wordsMax(sharedLength)) ?? [Words.overflow]
  const reached = values(document, path)
  if (path.kind === undefined) return reached
  // A text index has keys for the elements of an array, but not for the array as a whole.
  const items = reached.flat()
  return path.kind === "$folded" ? items.map(TextIndex.foldValue) : TextIndex.suffixesOf(items)
}

/** Parses and caches the paths. An index keeps the same array of paths for life, so it is the cache key. */
const pathsOf = (texts: ReadonlyArray<string>): ReadonlyArray<IndexPath> => {
  const known = pathCache.get(texts)
  if (known !== undefined) return known
  const paths = texts.map(columnOf).map((text): IndexPath => {
    const path = parsePath(TextIndex.fieldOf(text))
    invariant(path._tag === "Path", "ST2: the definition of an index was checked")
    return { ...path, kind: TextIndex.isVectorPath(text) ? "$vector" : TextIndex.kindOf(text) }
  })
  const wordsAt = paths.findIndex(({ kind }) => kind === "$words")
  if (wordsAt >= 0) paths[wordsAt] = { ...paths[wordsAt]!, words: paths.slice(wordsAt) }
  pathCache.set(texts, paths)
  return paths
}

const pathCache = new WeakMap<ReadonlyArray<string>, ReadonlyArray<IndexPath>>()

/** Encodes each value and each array element as a key string. The result is sorted and distinct. */
const encodeElements = (reached: ReadonlyArray<Value | undefined>): ReadonlyArray<string> => {
  const all = new Set<string>()
  for (const value of reached) {
    if (Array.isArray(value))
      for (const item of value as ReadonlyArray<Value>) all.add(KeyText.of(item))
    all.add(KeyText.of(value ?? null))
  }
  return all.size === 0 ? [KeyText.nullTag] : [...all].toSorted()
}

/**
 * Measures the keys without building them. A key with a character above U+00FF ("wide") takes two bytes per
 * character. `longest` ignores whole arrays, which have no length limit.
 */
const measure = (keyStart: string, keyEnd: string, elements: ReadonlyArray<string>) => {
  const sharedLength = keyStart.length + keyEnd.length
  const isWide = KeyText.isWide(keyStart) || KeyText.isWide(keyEnd)
  let bytes = 0
  let longest = ""
  for (const each of elements) {
    const length = sharedLength + each.length
    bytes += isWide || KeyText.isWide(each) ? 2 * length : length
    if (each.length > longest.length && !KeyText.isArray(each)) longest = each
  }
  return { bytes, longest }
}

const refuseTwoArrays = (indexName: string, one: IndexPath, other: IndexPath): OperationRefused => {
  if (other.kind === "$words")
    return invalidDocument(one.text, `the index "${indexName}" cannot combine an array with $words`)
  if (one.kind === "$suffixes" || other.kind === "$suffixes") {
    const { text } = one.kind === "$suffixes" ? other : one
    return invalidDocument(text, `the index "${indexName}" cannot combine an array with $suffixes`)
  }
  const message = `an array, as under ${Issue.quoteName(one.text)}: the index "${indexName}" takes one of them`
  return invalidDocument(other.text, message)
}

const refuseKeyCount = (indexName: string, { text }: Path, count: number): OperationRefused => {
  const message = `${count} different elements: the index "${indexName}" takes ${Limits.indexEntriesMax}`
  return invalidDocument(text, message)
}

const refuseLongText = (indexName: string, { text }: Path): OperationRefused => {
  const message = `the index "${indexName}" on $suffixes takes at most ${Limits.indexEntriesMax} characters; search longer texts without it`
  return invalidDocument(text, message)
}

/** Reports the path that adds most to the key. `longest` is the longest encoded array element. */
const refuseKeyLength = (
  { keys, name }: IndexDefinition,
  document: Document,
  longest: string
): OperationRefused => {
  const lengths = pathsOf(keys).map((path) => {
    const value = indexedValueAt(document, path)
    return value === multiValued ? longest.length : KeyText.of(value ?? null).length
  })
  const length = lengths.reduce((sum, each) => sum + each, document._id.length)
  const errorPath = keys[lengths.indexOf(Math.max(...lengths))]!
  const max = Limits.indexKeyMax
  return invalidDocument(
    errorPath,
    `a key of ${length} characters: the index "${name}" takes ${max}`
  )
}

const refuseTotalBytes = (indexName: string, { text }: Path, bytes: number): OperationRefused => {
  const max = Limits.indexEntriesMaxBytes
  return invalidDocument(
    text,
    `keys of ${bytes} bytes: the index "${indexName}" takes ${max} of a document`
  )
}

/** `Issue.inField` truncates a long path, because the refusal is stored in the state. */
const invalidDocument = (errorPath: string, message: string): OperationRefused => {
  const { issue, path } = Issue.inField(Issue.make(message), errorPath)
  return { _tag: "InvalidDocument", path, issue }
}

const invalid = (path: string, issue: string): OperationRefused => ({
  _tag: "InvalidCommand",
  path,
  issue
})
