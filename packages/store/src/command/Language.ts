/**
 * Says which version of the command language an operation needs, according to `languageTable.ts`.
 *
 * A node stops at a command that it does not understand (ST13). So each command carries the lowest version
 * that can express it, and a version may be used only after `SetLanguage` has enabled it.
 *
 * To add an operation, field, operator or kind of index, implement it and list it in a new row of the table.
 * `latest` and the nodes' reports follow from the rows. On release, pin the row in `Language.test.ts`.
 *
 * **Gotchas**
 *
 * The table knows only names. A new meaning, limit or type of value for an existing name needs a new name, or
 * a test of its own in `newFeatureOf`.
 *
 * A node drops the fields of a request that it does not know. So a new field of a client's write also needs a
 * new service.
 */
import { needsLongLists } from "../filter/Filter.ts"
import { isObject } from "../value/Compare.ts"
import type { Operation } from "./Command.ts"
import { type KeywordKind, rows } from "./languageTable.ts"
import { depthMax } from "./Limits.ts"

/** The highest version that this release supports. @category configuration */
export const latest: number = rows.length

/**
 * The version that every cloud enables before its first write. The earlier ones only replay stored entries.
 *
 * @category configuration
 */
export const floor = 5

/**
 * The lowest version that can express the operation. Ignores names that no version has: validation and
 * `CommandCodec.decode` refuse those.
 *
 * @category getters
 */
export const of = (operation: Operation): number => {
  let language = 1
  while (language < latest && newFeatureOf(operation, language) !== undefined) language += 1
  return language
}

/** Names a feature of the operation that came after `language`, such as `push`. @category getters */
export const newFeatureOf = (operation: Operation, language = 1): string | undefined =>
  newNameOf(operation, language) ??
  (language < 3 && hasLongLists(operation) ? "a long $in or $nin" : undefined)

/** Like `newFeatureOf`, without limits: a command that exceeds those of its language is refused. */
export const newNameOf = (operation: Operation, language: number): string | undefined =>
  findInOperation(operation, language, "features")

/** Whether a read, which may be malformed, has a keyword that came after `language`. @category predicates */
export const isNewRead = (
  { filter, sort }: { readonly filter?: unknown; readonly sort?: unknown },
  language: number
): boolean =>
  (findKeyword(filter, "filter", language, 0) ?? findKeyword(sort, "sort", language, 0)) !==
  undefined

/** Takes an operation or a read, which may be malformed. */
const hasLongLists = (part: unknown): boolean => {
  if (!isObject(part)) return false
  const { filter = part["if"], operations, reads } = part
  return (
    (filter !== undefined && needsLongLists(filter)) ||
    (Array.isArray(operations) && operations.some(hasLongLists)) ||
    (Array.isArray(reads) && reads.some(hasLongLists))
  )
}

/** Names a tag or field of the operation that `language` cannot decode, if any. @category getters */
export const newFieldOf = (operation: Operation, language = 1): string | undefined =>
  findInOperation(operation, language, "fields")

/**
 * Removes `constraints` and `previewed`, by which a typed collection enforces its schema. They are no part of a
 * write's fingerprint.
 *
 * @category combinators
 */
export const withoutSchemaChecks = <O extends Operation>(operation: O): O => {
  const { constraints: _, previewed: __, ...rest } = operation as Record<string, unknown>
  if (operation._tag === "Batch") rest["operations"] = operation.operations.map(withoutSchemaChecks)
  return rest as O
}

/** A name in the table: the version that added it, and the names that may appear in its value. */
interface Entry {
  readonly since: number
  readonly inside: Map<string, Entry>
  /** The names of `inside` that are plain data of version 1. A short array is faster than the map. */
  readonly plain: Array<string>
  /** The keywords that its value may have. Undefined for plain data. */
  readonly keywords: KeywordKind | undefined
}

/** These make up most writes, and never hold a keyword, so they are not searched. */
const plainFields = new Set(
  "collection id newId ifRev upsert document replace set unset inc".split(" ")
)

const keywordKindOf = (field: string): KeywordKind | undefined => {
  if (plainFields.has(field)) return undefined
  if (field === "keys") return "index"
  return field === "push" || field === "addToSet" || field === "sort" ? field : "filter"
}

const makeEntry = (name: string, since: number): Entry => ({
  since,
  inside: new Map(),
  plain: [],
  keywords: keywordKindOf(name)
})

/** The names inside it are the tags of the operations. */
const root = makeEntry("", 1)
/** The version that added each keyword. */
const keywordsSince: Record<KeywordKind, Map<string, number>> = {
  filter: new Map(),
  $type: new Map(),
  push: new Map(),
  addToSet: new Map(),
  index: new Map(),
  sort: new Map()
}

for (const [at, { fields = {}, keywords = {} }] of rows.entries()) {
  const since = at + 1
  const add = ({ inside, plain }: Entry, name: string) => {
    if (!inside.has(name)) inside.set(name, makeEntry(name, since))
    if (since === 1 && plainFields.has(name)) plain.push(name)
    return inside.get(name)!
  }
  for (const [place, names] of Object.entries(fields)) {
    const parent = place.split(".").reduce(add, root)
    for (const name of names) add(parent, name)
  }
  for (const [kind, names] of Object.entries(keywords))
    for (const name of names) keywordsSince[kind as KeywordKind].set(name, since)
}

/** `features`: the fields and keywords in the table. `fields`: all fields, even unlisted, but no keywords. */
type Search = "features" | "fields"

// The functions below return the first name that came after `language`. Their input may be malformed.

const findInOperation = (operation: Operation, language: number, search: Search) => {
  const entry = root.inside.get(operation._tag)
  if (entry === undefined) return search === "fields" ? operation._tag : undefined
  return entry.since > language ? operation._tag : findInFields(operation, entry, language, search)
}

const findInFields = (
  fields: Readonly<Record<string, unknown>>,
  { inside, plain }: Entry,
  language: number,
  search: Search
): string | undefined => {
  for (const name in fields) {
    if (name === "_tag" || plain.includes(name)) continue
    const value = fields[name]
    if (value === undefined) continue
    const entry = inside.get(name)
    if (entry === undefined) {
      if (search === "fields") return name
    } else if (entry.since > language) return name
    else if (entry.inside.size > 0) {
      const found = findInValue(value, entry, language, search)
      if (found !== undefined) return found
    } else if (typeof value === "object" && entry.keywords !== undefined && search === "features") {
      const found = findKeyword(value, entry.keywords, language, 0)
      if (found !== undefined) return found
    }
  }
  return undefined
}

const findInValue = (
  value: unknown,
  entry: Entry,
  language: number,
  search: Search
): string | undefined => {
  if (Array.isArray(value))
    return findMap(value, (item) => findInValue(item, entry, language, search))
  if (typeof value === "string" && entry.keywords === "sort" && search === "features")
    return findKeyword(value, "sort", language, 0)
  if (typeof value !== "object" || value === null)
    return (entry.inside.get(String(value))?.since ?? 1) > language ? String(value) : undefined
  const operation = value as Operation
  if (operation._tag === undefined) return findInFields(operation, entry, language, search)
  return (entry.inside.get(operation._tag)?.since ?? 1) > language
    ? operation._tag
    : findInOperation(operation, language, search)
}

const findKeyword = (
  value: unknown,
  kind: KeywordKind,
  language: number,
  depth: number
): string | undefined => {
  if (typeof value === "string") {
    if (kind === "index" || kind === "sort")
      return ifNewer(kind, value.slice(value.lastIndexOf(".") + 1), language)
    return kind === "$type" ? ifNewer(kind, value, language) : undefined
  }
  if (typeof value !== "object" || depth >= depthMax) return undefined
  if (Array.isArray(value))
    return findMap(value, (item) => findKeyword(item, kind, language, depth + 1))
  if (!isObject(value)) return undefined
  for (const name in value) {
    const found =
      (name.startsWith("$") ? ifNewer(kind, name, language) : undefined) ??
      findKeyword(value[name], name === "$type" ? name : kind, language, depth + 1)
    if (found !== undefined) return found
  }
  return undefined
}

const ifNewer = (kind: KeywordKind, name: string, language: number) =>
  (keywordsSince[kind].get(name) ?? 1) > language ? name : undefined

const findMap = <A>(items: ReadonlyArray<A>, find: (item: A) => string | undefined) => {
  for (const item of items) {
    const found = find(item)
    if (found !== undefined) return found
  }
  return undefined
}
