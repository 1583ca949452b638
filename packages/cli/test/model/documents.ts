/** Filters, sorts and update operators, as the reference describes them. Shares no code with the store. */
import { isDeepStrictEqual } from "node:util"

export type Fields = Readonly<Record<string, any>>
export type Doc = Fields & { readonly _id: string }

export interface Query {
  readonly filter: Fields
  readonly sort?: ReadonlyArray<readonly [string, 1 | -1]>
  readonly skip?: number
  readonly limit?: number
}

/** Stands for any time during the run. */
export const now = new Date(0)

export const valueAt = (document: Fields, path: string): any =>
  path.split(".").reduce((value, key) => value?.[key], document)

/** `undefined` removes the field. */
const withValue = (document: Fields, path: string, value: unknown): Fields => {
  const [key, inner] = path.split(/\.(.*)/) as [string, string?]
  if (Array.isArray(document))
    return document.map((each, at) => (`${at}` === key ? withValue(each, inner!, value) : each))
  const { [key]: old, ...rest } = document
  if (old === undefined && value === undefined) return document
  if (inner !== undefined) return { ...rest, [key]: withValue(old ?? {}, inner, value) }
  return value === undefined ? rest : { ...rest, [key]: value }
}

const has = (value: unknown, operand: unknown) => [value ?? null].flat().includes(operand as never)

const conditions: Record<string, (value: any, operand: any) => boolean> = {
  $ne: (value, operand) => !has(value, operand),
  $in: (value, list) => list.some((operand: unknown) => has(value, operand)),
  $gte: (value, operand) => value >= operand,
  $lt: (value, operand) => value < operand,
  $exists: (value, operand) => (value !== undefined) === operand
}

export const matches = (document: Fields, filter: Fields): boolean =>
  Object.entries(filter).every(([path, wanted]) => {
    if (path === "$or" || path === "$nor")
      return wanted.some((each: Fields) => matches(document, each)) === (path === "$or")
    const value = valueAt(document, path)
    return wanted instanceof Object
      ? Object.entries(wanted).every(([name, operand]) => conditions[name]!(value, operand))
      : has(value, wanted)
  })

const compare = (a: any, b: any) => Number(a > b) - Number(a < b)

export const select = (all: ReadonlyArray<Doc>, { filter, limit, skip, sort }: Query) => {
  const [path, direction] = sort?.[0] ?? ["_id", 1]
  return all
    .filter((each) => matches(each, filter))
    .toSorted((a, b) => direction * (compare(a[path], b[path]) || compare(a._id, b._id)))
    .slice(skip)
    .slice(0, limit)
}

const operators: Record<string, (value: any, operand: any) => unknown> = {
  set: (_, operand) => operand,
  setOnInsert: (value) => value,
  inc: (value = 0, operand) => value + operand,
  mul: (value = 0, operand) => value * operand,
  min: (value = Infinity, operand) => Math.min(value, operand),
  max: (value = -Infinity, operand) => Math.max(value, operand),
  currentDate: () => now,
  push: (list = [], operand) => [...list, operand],
  addToSet: (list = [], operand) =>
    list.some((each: unknown) => isDeepStrictEqual(each, operand)) ? list : [...list, operand],
  pull: (list, operand) => list?.filter((each: unknown) => each !== operand),
  pop: (list, end) => (end === 1 ? list?.slice(0, -1) : list?.slice(1))
}

export const updated = (document: Doc, { rename = {}, unset = [], ...changes }: Fields) => {
  let result: Fields = document
  for (const path of unset) result = withValue(result, path, undefined)
  for (const [from, to] of Object.entries<string>(rename))
    if (from in result) result = withValue(withValue(result, to, result[from]), from, undefined)
  for (const [name, operands] of Object.entries(changes))
    for (const [path, operand] of Object.entries(operands))
      result = withValue(result, path, operators[name]!(valueAt(result, path), operand))
  return result as Doc
}
