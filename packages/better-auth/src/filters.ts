/** Turns better-auth's conditions into a search. `contains` ignores case and accents, as it does on MySQL. */
import { longListMax } from "@distri/store/command/Limits"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { compare } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import type { CleanedWhere } from "better-auth/adapters"
import * as Arrays from "effect/Array"
import * as DateTime from "effect/DateTime"
import * as Option from "effect/Option"
import { fallbackOf, keyOf, type Model } from "./models.ts"
import { forBetterAuth } from "./refusals.ts"
import { pageSize, type Search } from "./search.ts"

/** As in better-auth's adapters for SQL: all conditions with `AND` hold, and one of those with `OR`. */
export const searchOf = (model: Model, where: ReadonlyArray<CleanedWhere> = []): Search => {
  const [all, some]: [Array<Search>, Array<Search>] = [[], []]
  for (const condition of where) {
    const group = condition.connector === "OR" ? some : all
    group.push(clauseOf(model, condition))
  }
  if (some.length > 0) all.push(joined("$or", some))
  return all.length > 1 ? joined("$and", all) : (all[0] ?? { filter: {} })
}

const joined = (operator: "$and" | "$or", parts: ReadonlyArray<Search>): Search => {
  const filter = { [operator]: parts.map((part) => part.filter) }
  if (parts.every(({ test }) => test === undefined)) return { filter }
  const tests = parts.map(testOf)
  const method = operator === "$and" ? "every" : "some"
  return { filter, test: (document) => tests[method]((test) => test(document)) }
}

const testOf = ({ filter, test }: Search): ((document: Fields) => boolean) => {
  if (test) return test
  const parsed = Filter.parse(filter)
  if (parsed._tag !== "Filter") throw forBetterAuth(parsed)
  return compile(parsed.node) as never
}

const renamed: Readonly<Record<string, string>> = { not_in: "$nin", starts_with: "$prefix" }

/** As in SQL, a date may be given as text, and a document that is older than a field has its default. */
const comparison = ({ fields }: Model, key: string, operator: string, value: unknown): Fields => {
  const field = fields[key]
  const time =
    field?.type === "date" && typeof value === "string" ? DateTime.make(value) : Option.none()
  const operand = Option.isSome(time) ? DateTime.toDateUtc(time.value) : value
  const clause = { [key]: { [operator]: operand } } as Fields
  const fallback = field ? fallbackOf(field) : null
  const parsed = fallback === null ? undefined : Filter.parse(clause)
  if (parsed?._tag !== "Filter") return clause
  return compile(parsed.node)({ [key]: fallback } as never)
    ? { $or: [clause, { [key]: { $exists: false } }] }
    : { $and: [clause, { [key]: { $exists: true } }] }
}

/** For a list that no filter can hold, such as the users of a large organisation. */
const amongMany = (key: string, texts: ReadonlyArray<string>): Search => {
  const wanted = new Set<unknown>(texts)
  const search: Search = { filter: {}, test: (document) => wanted.has(document[key]) }
  if (key !== "_id") return search
  const lists = Arrays.chunksOf([...new Set(texts)].toSorted(compare), pageSize)
  return { ...search, pieces: lists.map(($in) => ({ _id: { $in } })) }
}

const clauseOf = (model: Model, condition: CleanedWhere): Search => {
  const { field, mode, operator = "eq", value } = condition
  const key = keyOf(model, field)
  const texts = [value].flat().filter((each) => typeof each === "string")
  const ignoresCase = mode === "insensitive" && texts.length > 0
  // Half, since a filter is limited in bytes too.
  if (operator === "in" && !ignoresCase && texts.length > longListMax / 2)
    return amongMany(key, texts)
  if (ignoresCase && operator === "starts_with")
    return { filter: { [key]: { $startsWith: value } } as Fields }
  if (operator !== "ends_with" && !(ignoresCase && ["eq", "ne", "in", "not_in"].includes(operator)))
    return { filter: comparison(model, key, renamed[operator] ?? `$${operator}`, value) }

  // No filter says these exactly, and `é` must not pass for `e` in a login.
  const normal = (text: string) => (ignoresCase ? text.toLowerCase() : text)
  const isSuffix = operator === "ends_with"
  const wanted = texts.map(normal)
  const matches = ({ [key]: stored }: Fields) =>
    typeof stored === "string" &&
    wanted.some((text) => (isSuffix ? normal(stored).endsWith(text) : normal(stored) === text))
  if (operator === "ne" || operator === "not_in")
    return { filter: {}, test: (document) => !matches(document) }
  const search = isSuffix ? "$contains" : "$startsWith"
  return { filter: { $or: texts.map((text) => ({ [key]: { [search]: text } })) }, test: matches }
}
