/** Turns better-auth's conditions into a filter. `contains` ignores case and accents, as it does on MySQL. */
import { DbRead } from "@distri/core/functions/DbRead"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import type { Fields } from "@distri/store/value/Value"
import type { CleanedWhere } from "better-auth/adapters"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { fallbackOf, keyOf, type Model } from "./models.ts"

type Query = Omit<Parameters<DbRead["Service"]["find"]>[1], "collection">

export const find = ({ definition }: Model, query: Query) =>
  Effect.map(
    DbRead.use((read) => read.find(definition, { ...query, collection: definition.collection })),
    (found) => found.map(({ document }) => document)
  )

/** As in better-auth's adapters for SQL: all conditions with `AND` hold, and one of those with `OR`. */
export const filterOf = Effect.fnUntraced(function* (
  model: Model,
  where: ReadonlyArray<CleanedWhere> = []
) {
  const [all, some]: [Array<Fields>, Array<Fields>] = [[], []]
  for (const condition of where) {
    const group = condition.connector === "OR" ? some : all
    group.push(yield* clauseOf(model, condition))
  }
  if (some.length > 0) all.push({ $or: some })
  return all.length > 1 ? { $and: all } : (all[0] ?? {})
})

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

const clauseOf = Effect.fnUntraced(function* (model: Model, condition: CleanedWhere) {
  const { field, mode, operator = "eq", value } = condition
  const key = keyOf(model, field)
  const texts = [value].flat().filter((each) => typeof each === "string")
  const ignoresCase = mode === "insensitive" && texts.length > 0
  if (ignoresCase && operator === "starts_with") return { [key]: { $startsWith: value } } as Fields
  if (operator !== "ends_with" && !(ignoresCase && ["eq", "ne", "in", "not_in"].includes(operator)))
    return comparison(model, key, renamed[operator] ?? `$${operator}`, value)

  // No filter says these exactly, and `é` must not pass for `e` in a login. So they become a list of ids.
  const normal = (text: unknown) => (ignoresCase ? String(text).toLowerCase() : String(text))
  const isSuffix = operator === "ends_with"
  const search = isSuffix ? "$contains" : "$startsWith"
  const filter = { $or: texts.map((text) => ({ [key]: { [search]: text } })) }
  const matches = (stored: string) =>
    texts.map(normal).some((text) => (isSuffix ? stored.endsWith(text) : stored === text))
  const ids = (yield* find(model, { filter }))
    .filter((document) => matches(normal(document[key])))
    .map((document) => document["_id"])
  return { _id: { [operator === "ne" || operator === "not_in" ? "$nin" : "$in"]: ids } } as Fields
})
