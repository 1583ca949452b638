/**
 * Gives a document of a file the names and types of its collection's schema (CM19).
 *
 * Nothing is guessed: what cannot be converted without loss stays, and a node refuses it. A name or a value that an
 * earlier schema accepts stays too, because only its upgrade knows what it means. Only a vector is stored with loss.
 */
import type { Form, StoredType, StoredTypes } from "@distri/features/admin/services/StoredTypes"
import { own } from "@distri/store/filter/Path"
import { quantize } from "@distri/store/vector/Vector"
import * as Base64 from "@distri/store/value/Base64"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import { parseDate } from "../../values/dates.ts"
import type { LocatedDocument } from "../../formats/jsonRecords.ts"
import { parseExactNumber } from "../../values/numbers.ts"
import { isDeclared, isRequired, objectsOf, only, respell, typeAt, typesAt } from "./fields.ts"

/** `prefix` is the path of a field's object with a final dot, and without the positions in lists. */
export interface Observer {
  readonly declared?: (prefix: string, name: string, spelled: string) => void
  readonly undeclared?: (prefix: string, name: string, parent: StoredType) => void
  readonly empty?: (path: ReadonlyArray<string>) => void
  readonly omittedNull?: (path: string) => void
  readonly invalid?: (issue: string) => void
  readonly emptyRequired?: (issue: string) => void
}

/** A record whose `document` is the row as a whole document. */
export interface Row extends LocatedDocument {
  /** Only the values that the file has. Without a schema, those are the `document`. */
  readonly values?: Fields
  /** The optional fields outside of lists that have null, which their schema does not allow. */
  readonly nulls?: ReadonlyArray<ReadonlyArray<string>>
}

export const conform = (types: StoredTypes, record: LocatedDocument, observer?: Observer): Row => {
  const nulls: Array<ReadonlyArray<string>> = []
  const omittedNull = (path: string) => nulls.push(path.split("."))
  const values = convert(record.document, types, "", { ...observer, omittedNull }) as Fields
  const { isExport = false, paths = [] } = record.emptyCells ?? {}
  for (const path of paths) observer?.empty?.(path)
  // The value that a field gets in every schema does not decide which schema the row has.
  const shared = (types.earlier.length === 0 ? [] : paths).reduce((fields, path) => {
    const filled = fill(fields, types.current, path)
    const isShared = (form: Form) => equals(fill(fields, [form], path), filled)
    return filled !== undefined && filled !== fields && types.earlier.every(isShared)
      ? filled
      : fields
  }, values)
  const isLeft = paths.length === 0 || mayBeEarlier(types, shared, isExport)
  const document = (isLeft ? [] : paths).reduce((fields, path) => {
    const filled = fill(fields, types.current, path)
    if (filled === undefined) observer?.emptyRequired?.(requiresValue(path))
    return filled ?? fields
  }, shared)
  return { ...record, document, values, nulls }
}

export const requiresValue = (path: ReadonlyArray<string>) =>
  `the cell for "${path.join(".")}" is empty, but the schema requires a value`

export const insideList = (path: ReadonlyArray<string>, list: string) =>
  `"${path.join(".")}" is a part of the list "${list}", which an import writes only as a whole; remove that column, or put the whole list as JSON into a column "${list}"`

const convert = (value: Value, types: StoredTypes, prefix: string, observer?: Observer): Value => {
  const { current, earlier } = types
  const forms = earlier.length === 0 ? current : [...current, ...earlier]
  if (has(forms, "any")) return value
  const vector = forms.some(({ dimensions }) => dimensions) ? toVector(value, forms) : undefined
  if (vector instanceof Uint8Array) return vector
  if (vector !== undefined) observer?.invalid?.(`${prefix.slice(0, -1)}: ${vector}`)
  if (Array.isArray(value)) {
    // A list is one value, so a null in it does not make it empty.
    const { omittedNull: _, ...inList } = observer ?? {}
    return value.map((item, at) => convert(item, typesAt(types, String(at)), prefix, inList))
  }
  if (isObject(value)) {
    if (has(forms, "object")) return convertFields(value, types, prefix, observer)
    const [list, [position = ""]] = [prefix.slice(0, -1), Object.keys(value)]
    if (has(forms, "list") && /^\d+$/.test(position))
      observer?.invalid?.(insideList([list, position], list))
    return value
  }
  if (forms.some((form) => accepts(form, value))) return value
  const targets = current.length > 0 ? current : earlier
  const results = new Map(
    targets.map((form) => convertTo(form, value)).map((each) => [JSON.stringify(each), each])
  )
  const result = only([...results.values()].filter((each) => each !== undefined))
  // The program would read these in the American order, or as a day of the next month.
  if (result === undefined && has(forms, "dateAsText") && /^\d+([-/.])\d+\1/.test(String(value)))
    observer?.invalid?.(
      `${prefix.slice(0, -1)}: "${String(value).slice(0, 60)}" is an ambiguous or invalid date; write it like 2026-01-31`
    )
  if (result === undefined && has(forms, "numberAsText") && typeof value === "string")
    observer?.invalid?.(`${prefix.slice(0, -1)}: "${value.slice(0, 60)}" is not a number`)
  return result ?? value
}

/** From a list of numbers, from pgvector's text for it, or from base64. A string is the reason for a failure. */
const toVector = (value: Value, forms: StoredType): Uint8Array | string | undefined => {
  if (Array.isArray(value)) return has(forms, "list") ? undefined : quantize(value)
  if (typeof value !== "string" || has(forms, "string")) return undefined
  const [, listed] = /^\s*\[(.*)\]\s*$/s.exec(value) ?? []
  if (listed === undefined) return Base64.decode(value)
  return quantize(listed.split(",").map((number) => (number.trim() === "" ? NaN : Number(number))))
}

const convertFields = (fields: Fields, all: StoredTypes, prefix: string, observer?: Observer) => {
  const types = { current: membersFor(all.current, fields), earlier: objectsOf(all.earlier) }
  const result = new Map<string, Value>()
  for (const [spelled, value] of Object.entries(fields)) {
    const meant = isDeclared(typesAt(types, spelled)) ? spelled : respell(types.current, spelled)
    const name = meant === undefined || Object.hasOwn(fields, meant) ? spelled : meant
    const inner = typesAt(types, name)
    if (result.has(name)) {
      observer?.invalid?.(
        `"${prefix}${spelled}" and another field both stand for "${name}"; remove one`
      )
      result.set(spelled, value)
      continue
    }
    if (isDeclared(inner)) observer?.declared?.(prefix, name, spelled)
    else observer?.undeclared?.(prefix, name, types.current)
    // SQL and pandas write null for a missing value.
    const isMissing =
      value === null &&
      isDeclared(inner) &&
      !isRequired(inner.current.length > 0 ? types.current : types.earlier, name) &&
      ![...inner.current, ...inner.earlier].some((form) => accepts(form, null))
    if (isMissing) observer?.omittedNull?.(prefix + name)
    else result.set(name, convert(value, inner, `${prefix}${name}.`, observer))
  }
  return Object.fromEntries(result)
}

const has = (type: StoredType, kind: string) => type.some((form) => form.kind === kind)

/** The members of a union whose tags do not contradict `fields`. */
const membersFor = (type: StoredType, fields: Fields): StoredType => {
  const objects = objectsOf(type)
  if (objects.length < 2) return objects
  const matching = objects.filter((object) =>
    object.fields!.every(({ name, type: forms }) => {
      const value = own(fields, name) ?? null
      const allows = (form: Form) =>
        form.literal === undefined || convertTo(form, value) !== undefined
      return value === null || forms.some(allows)
    })
  )
  return matching.length > 0 ? matching : objects
}

const accepts = ({ kind, literal }: Form, value: Value): boolean => {
  if (literal !== undefined) return value === literal
  if (kind === "any") return true
  if (value === null) return kind === "null"
  if (value instanceof Date) return kind === "date"
  if (value instanceof Uint8Array) return kind === "bytes"
  if (kind === "numberAsText") return value === String(Number(value))
  if (kind === "otherAsText") return typeof value === "string"
  return typeof value === (kind === "dateAsMillis" ? "number" : kind)
}

const convertTo = ({ kind, literal }: Form, value: Value): Value | undefined => {
  const text = typeof value === "object" ? undefined : String(value).trim()
  if (literal !== undefined)
    return text?.toLowerCase() === String(literal).toLowerCase() ? literal : undefined
  const date = () => (value instanceof Date ? value : parseDate(text ?? ""))
  switch (kind) {
    case "string":
      // 1.10 has lost its zero by now.
      return Number.isSafeInteger(value) ? text : undefined
    case "otherAsText":
      return text
    case "number":
      return parseExactNumber(text ?? "")
    case "numberAsText":
      return parseExactNumber(text ?? "")?.toString()
    case "boolean":
      return /^(true|false|[01])$/i.test(text ?? "") ? /^[t1]/i.test(text!) : undefined
    case "date":
      return date()
    case "dateAsText":
      return date()?.toISOString()
    case "dateAsMillis":
      return date()?.getTime() ?? parseExactNumber(text ?? "")
    default:
      return undefined
  }
}

/** A value for an empty cell could make such a row pass for a current one, which no upgrade converts. */
const mayBeEarlier = ({ current, earlier }: StoredTypes, row: Fields, isExport: boolean) =>
  earlier.some(
    ({ fields = [] }) =>
      fields.every(({ isOptional, name }) => isOptional || name === "_id" || name in row) &&
      (isExport || fields.some(({ name }) => name in row && typeAt(current, name).length === 0))
  )

/** Gives a required field its empty value. Returns undefined if its type has none. */
export const fill = (
  fields: Fields,
  type: StoredType,
  path: ReadonlyArray<string>
): Fields | undefined => {
  const [name = "", ...rest] = path
  const members = membersFor(type, fields)
  const [present, inner] = [own(fields, name), typeAt(members, name)]
  const withValue = (value?: Value) => (value === undefined ? value : { ...fields, [name]: value })
  if (isObject(present) && rest.length > 0) return withValue(fill(present, inner, rest))
  if (present !== undefined || name === "_id" || !isRequired(members, name)) return fields
  if (inner.some((form) => accepts(form, null))) return withValue(null)
  if (has(inner, "object")) return withValue(fill({}, inner, rest))
  if (has(inner, "list")) return withValue([])
  return inner.some((form) => accepts(form, "") && form.kind === "string")
    ? withValue("")
    : undefined
}
