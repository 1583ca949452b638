/** Finds the paths of a filter that a schema lacks, and the operands of a type that their field cannot have (CM21). */
import { similarName } from "@distri/rpc/base/similarName"
import type { StoredType } from "@distri/features/admin/services/StoredTypes"
import * as Filter from "@distri/store/filter/Filter"
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import { namesOf, parentsFor, typeAt, withItems } from "./fields.ts"

export interface Mistake {
  readonly message: string
  readonly unknownPath?: string
}

export const dateAdvice = `write a date as {"$date":"2026-01-31T00:00:00Z"}`

/** An invalid filter has none, because the command itself refuses it. */
export const findMistakes = (document: StoredType, filter: Fields): ReadonlyArray<Mistake> =>
  Filter.parse(filter)._tag === "Filter"
    ? Arr.dedupeWith(inCondition(document, [], filter), (a, b) => a.message === b.message)
    : []

/** A path may end in a suffix that is no field, such as `.$folded` or `$score`. */
export const findUnknownPaths = (
  document: StoredType,
  paths: ReadonlyArray<string>
): Array<Mistake> =>
  [...new Set(paths)].flatMap((path) => {
    const names = Arr.takeWhile(path.split("."), (name) => !name.startsWith("$"))
    return inField(document, [], names, null)
  })

type Path = ReadonlyArray<string>

const inCondition = (type: StoredType, path: Path, condition: Value): Array<Mistake> =>
  Object.entries(isObject(condition) ? condition : {}).flatMap(([key, operand]) => {
    const listed = (Array.isArray(operand) ? operand : [operand]) as ReadonlyArray<Value>
    if (!key.startsWith("$")) return inField(type, path, key.split("."), operand)
    if (key === "$near") return inNear(type, path, operand as Fields)
    if (key === "$search")
      return findUnknownPaths(type, (operand as Fields)["fields"] as ReadonlyArray<string>)
    if (/^\$(and|or|nor|not|elemMatch)$/.test(key))
      return listed.flatMap((each) => inCondition(type, path, each))
    if (/^\$(in|nin|all)$/.test(key)) return listed.flatMap((each) => inOperand(type, path, each))
    return /^\$(eq|ne|[gl]te?)$/.test(key) ? inOperand(type, path, operand) : []
  })

const inNear = (type: StoredType, path: Path, { field, vector }: Fields): Array<Mistake> => {
  const names = (field as string).split(".")
  const forms = names.reduce((parent, name) => typeAt(parent, name), type)
  if (forms.length === 0) return inField(type, path, names, null)
  const { length } = vector as ArrayLike<unknown>
  if (forms.some(({ dimensions, kind }) => kind === "any" || dimensions === length)) return []
  const declared = forms.find(({ dimensions }) => dimensions)?.dimensions
  const stored = declared ? `has ${declared}` : "is no vector"
  return [{ message: `$near has a vector of ${length} dimensions, but "${field}" ${stored}` }]
}

const inField = (type: StoredType, path: Path, names: Path, operand: Value): Array<Mistake> => {
  const [name, ...rest] = names
  if (name === undefined) return inOperand(type, path, operand)
  const parents = parentsFor(type, name)
  const inner = typeAt(parents, name)
  if (inner.length > 0) return inField(inner, [...path, name], rest, operand)
  const unknownPath = [...path, ...names].join(".")
  const meant = similarName(name, [...namesOf(parents), ...(path.length === 0 ? ["_id"] : [])])
  const hint = meant === undefined ? "" : `; did you mean "${[...path, meant, ...rest].join(".")}"?`
  return [{ unknownPath, message: `the schema has no field "${unknownPath}"${hint}` }]
}

const inOperand = (type: StoredType, path: Path, operand: Value): Array<Mistake> => {
  if (isObject(operand) && Object.keys(operand).some((key) => key.startsWith("$")))
    return inCondition(type, path, operand)
  const kinds = new Set(
    withItems(type).map(({ kind }) =>
      kind.endsWith("AsText") ? "string" : kind === "dateAsMillis" ? "number" : kind
    )
  )
  // A null also stands for a missing field.
  if (operand === null || kinds.has("any") || kinds.has(kindOf(operand))) return []
  const issue = `"${path.join(".")}" is stored as ${[...kinds].join(" or ")}, but the filter compares it with a value of type ${kindOf(operand)}`
  return [{ message: kinds.has("date") ? `${issue}; ${dateAdvice}` : issue }]
}

const kindOf = (value: Value) => {
  if (value instanceof Date) return "date"
  if (value instanceof Uint8Array) return "bytes"
  return Array.isArray(value) ? "list" : typeof value
}
