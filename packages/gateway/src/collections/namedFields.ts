/** Finds the fields that a read or a write names, and that the collection's schema does not declare. */
import type { Read, Update } from "@distri/store/command/Command"
import type { Aggregation } from "@distri/store/query/Aggregation"
import type { Query } from "@distri/store/query/Query"
import { fieldOf } from "@distri/store/text/TextIndex"
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import { malformedDateText, misplacedText, type Types, typesAt } from "../storedTypes.ts"

type KeysOf<Union> = Union extends unknown ? keyof Union : never

/** `path` is that of `distinct`. */
export type Member = KeysOf<Aggregation | Query | Read | Update> | "path"
export type Request = { readonly [Name in Member]?: unknown }

export interface Mistake {
  readonly member: Member
  readonly path: string
  readonly issue: string
}

type Check = (value: never, types: Types, request: Request) => Omit<Mistake, "member"> | undefined

const noSuchField = (path: string | undefined) =>
  path === undefined ? undefined : { path, issue: "the schema has no such field" }

/** What is not a path is left to the database, which refuses it. */
const paths = (list: ReadonlyArray<unknown>, types: Types) =>
  noSuchField(
    list.find((path): path is string => typeof path === "string" && !typesAt(types, path).length)
  )

const sort = (keys: ReadonlyArray<unknown>, types: Types) =>
  paths(
    keys.map((key) =>
      Array.isArray(key) && key[0] !== "$score" ? fieldOf(String(key[0])) : undefined
    ),
    types
  )

/** In a filter, or in the operand of an update. `types` are those that the schema allows for `value`. */
const undeclaredIn = (value: Value, types: Types): string | undefined => {
  if (Array.isArray(value)) return firstOf(value, (item: Value) => undeclaredIn(item, types))
  if (!isObject(value)) return undefined
  return firstOf(Object.keys(value), (name) => {
    const member = value[name]!
    if (name === "$sort" && Array.isArray(member)) return sort(member, types)?.path
    if (name === "$search")
      return isObject(member) ? paths([member["fields"]].flat(), types)?.path : undefined
    if (name === "$near")
      return isObject(member) ? paths([member["field"]], types)?.path : undefined
    // An operator, such as `$in`, applies to the same value.
    const memberTypes = name.startsWith("$") ? types : typesAt(types, name)
    if (memberTypes.length === 0) return name
    const inner = undeclaredIn(member, memberTypes)
    return inner === undefined ? undefined : `${name}.${inner}`
  })
}

const firstOf = <A, B>(items: ReadonlyArray<A>, find: (item: A) => B | undefined) => {
  for (const item of items) {
    const found = find(item)
    if (found !== undefined) return found
  }
  return undefined
}

const operands = (value: Fields, types: Types) => noSuchField(undeclaredIn(value, types))

const operandsWithout =
  (findIssue: (value: Value, types: Types) => string | undefined) =>
  (value: Fields, types: Types) => {
    const undeclared = operands(value, types)
    if (undeclared !== undefined) return undeclared
    const issue = findIssue(value, types)
    return issue === undefined ? undefined : { path: "", issue }
  }

/** A wrong name, or text in place of a date, would match no document, or with `$ne` all of them. */
const filter = operandsWithout(misplacedText)
const newValues = operandsWithout(malformedDateText)

const onePath = (path: string, types: Types) => paths([path], types)

/** Lists every member, so that a new one in `@distri/store` does not compile until it is classified here. */
const checks: Readonly<Record<Member, Check | undefined>> = {
  // An upsert stores the values of its filter.
  filter: (value: Fields, types, { upsert }) =>
    filter(value, types) ?? (upsert === true ? newValues(value, types) : undefined),
  if: filter,
  constraints: (all: ReadonlyArray<{ readonly filter: Fields }>, types) =>
    firstOf(all, (each) => operands(each.filter, types)),
  sort,
  due: onePath,
  path: onePath,
  projection: (lists: Record<string, Array<string>>, types) =>
    paths(Object.values(lists).flat(), types),
  groupBy: (by: string | Array<string>, types) => paths([by].flat(), types),
  fields: (byName: Record<string, object | null>, types) =>
    paths(
      Object.values(byName).flatMap((field) => Object.values(field ?? {})),
      types
    ),
  replace: newValues,
  set: newValues,
  setOnInsert: newValues,
  inc: operands,
  mul: operands,
  min: newValues,
  max: newValues,
  push: newValues,
  addToSet: newValues,
  pull: filter,
  pop: operands,
  unset: paths,
  rename: (moves: Fields, types) => paths(Object.entries(moves).flat(), types),
  currentDate: (offsets: Fields, types) => paths(Object.keys(offsets), types),
  _tag: undefined,
  collection: undefined,
  count: undefined,
  cursor: undefined,
  id: undefined,
  ifRev: undefined,
  limit: undefined,
  newId: undefined,
  previewed: undefined,
  returning: undefined,
  skip: undefined,
  upsert: undefined
}

export const findMistake = (request: Request, types: Types): Mistake | undefined =>
  firstOf(Object.keys(request) as Array<Member>, (member) => {
    const value = request[member]
    const found = value === undefined ? undefined : checks[member]?.(value as never, types, request)
    return found && { member, ...found }
  })
