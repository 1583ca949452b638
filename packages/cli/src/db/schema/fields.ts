/** Finds the field of a schema that a name in a file stands for, and the type in which a CSV column is read. */
import type { Form, StoredType, StoredTypes } from "@distri/features/admin/services/StoredTypes"
import { memoize } from "effect/Function"
import type { Type } from "../../formats/csvTypes.ts"
import { lettersOf } from "../../formats/names.ts"

const fieldsOf = memoize(
  ({ fields = [] }: Form) => new Map(fields.map((each) => [each.name, each]))
)

/** Empty if no form has such a member. */
export const typeAt = (type: StoredType, name: string): StoredType =>
  type.flatMap((form) =>
    form.kind === "any" ? [form] : (fieldsOf(form).get(name)?.type ?? form.rest ?? [])
  )

export const typesAt = ({ current, earlier }: StoredTypes, name: string): StoredTypes => ({
  current: typeAt(current, name),
  earlier: typeAt(earlier, name)
})

export const isDeclared = ({ current, earlier }: StoredTypes) => current.length + earlier.length > 0

export const isRequired = (objects: StoredType, name: string) =>
  objects.length > 0 && objects.every((form) => fieldsOf(form).get(name)?.isOptional === false)

/** The top-level fields with a single value, such as `version: Schema.tag(2)`. */
export const tagsOf = (type: StoredType) =>
  namesOf(type).flatMap((name) => {
    const value = only(typeAt(type, name))?.literal
    return value === undefined ? [] : [{ name, value }]
  })

/** The names of the tags that some earlier schema lacks, or has with another value. */
export const versionTagsOf = ({ current, earlier }: StoredTypes) =>
  tagsOf(current)
    .filter(({ name, value }) => earlier.some((it) => only(typeAt([it], name))?.literal !== value))
    .map(({ name }) => name)

/** A condition on a list also applies to its items. */
export const withItems = (type: StoredType): StoredType =>
  type.flatMap((form) => {
    const { fields = [], kind, rest = [] } = form
    return kind === "list"
      ? [form, ...withItems([...fields.flatMap((each) => each.type), ...rest])]
      : [form]
  })

/** The forms in which a filter or an update looks for `name`: it enters a list without a position. */
export const parentsFor = (type: StoredType, name: string) =>
  withItems(type).filter(({ kind }) => kind !== "list" || /^\d+$/.test(name))

export const objectsOf = (type: StoredType) => type.filter(({ kind }) => kind === "object")

/** Without `_id`: only `--id` makes another field the id. */
export const namesOf = (type: StoredType): ReadonlyArray<string> =>
  [...new Set(objectsOf(type).flatMap((form) => [...fieldsOf(form).keys()]))].filter(
    (name) => name !== "_id"
  )

/** The one declared name that differs from `name` only in case and separators. */
export const respell = (type: StoredType, name: string): string | undefined => {
  const letters = lettersOf(name)
  return only(namesOf(type).filter((other) => lettersOf(other) === letters))
}

export const only = <A>(all: ReadonlyArray<A>) => (all.length === 1 ? all[0] : undefined)

type Path = ReadonlyArray<string>

const pathsSpelled = (type: StoredType, letters: string): ReadonlyArray<Path> =>
  namesOf(type).flatMap((name) => {
    const start = lettersOf(name)
    if (letters === start) return [[name]]
    if (!letters.startsWith(start)) return []
    return pathsSpelled(typeAt(type, name), letters.slice(start.length)).map((rest) => [
      name,
      ...rest
    ])
  })

/** `First Name` is `firstName`, and `address_city` is `address.city`. A path that some schema declares stays. */
export const pathOf = (types: StoredTypes, path: Path): Path => {
  if (path.length === 0 || isDeclared(path.reduce(typesAt, types))) return path
  const letters = lettersOf(path.join(""))
  return (
    only(pathsSpelled(types.current, letters)) ??
    only(pathsSpelled(types.earlier, letters)) ?? [
      ...pathOf(types, path.slice(0, -1)),
      path.at(-1)!
    ]
  )
}

const cellTypes: Readonly<Record<string, Type>> = {
  string: "string",
  otherAsText: "string",
  number: "number",
  numberAsText: "number",
  boolean: "boolean",
  date: "date",
  dateAsText: "date",
  list: "json",
  object: "json"
}

/** Undefined if the schema allows several. An export may have documents that are not migrated yet. */
export const columnTypeOf = (types: StoredTypes, path: Path, isExport: boolean) => {
  const { current, earlier } = path.reduce(typesAt, types)
  const forms = isExport || current.length === 0 ? [...current, ...earlier] : current
  const present = forms.filter(({ kind }) => kind !== "null")
  return only([...new Set(present.map(({ kind }) => cellTypes[kind]))])
}
