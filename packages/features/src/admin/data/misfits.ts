/** Finds all that is wrong with a document that an operator has written (DA44). */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import { documentMaxBytes } from "@distri/store/command/Limits"
import { own } from "@distri/store/filter/Path"
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import { decodeCopy } from "@distri/database/collection/schema/decodeCopy"
import { schemaAt } from "@distri/database/collection/schema/schemaFields"
import { similarName } from "@distri/rpc/base/similarName"
import type { FieldIssue } from "../services/EditServices.ts"

const issuesMax = 20
const messageMaxLength = 300
/** An issue takes far more memory than its value, so a document with more values gets only its first. */
const allIssuesValuesMax = 2000
/** A stored value takes at least two bytes. */
const valuesMax = documentMaxBytes / 2
export const tooLarge: FieldIssue = {
  path: [],
  message: `it is over the limit of ${documentMaxBytes} bytes for a document; split it, or store a file`
}

const format = SchemaIssue.makeFormatterStandardSchemaV1()

/**
 * The program ignores a field that its schema lacks, so a new one is most likely a typo. Those that `before` has may be
 * of another release, and pass. Without `before`, all pass.
 */
export const findIssues = (
  { document: schema, lookupSpellings = {} }: Collection.Any,
  document: Fields,
  before: Fields | undefined
): Effect.Effect<ReadonlyArray<FieldIssue>> => {
  const values = countValues(document)
  if (values > valuesMax) return Effect.succeed([tooLarge])
  const errors = values > allIssuesValuesMax ? "first" : "all"
  return decodeCopy(schema, document, { errors }).pipe(
    Effect.flatMap((value) => Schema.encodeUnknownEffect(schema)(value)),
    Effect.match({
      onSuccess: (shown) =>
        before === undefined
          ? []
          : [
              ...undeclared(schema, [], document, shown as Fields, before),
              ...misspelled(lookupSpellings, document, before)
            ],
      onFailure: ({ issue }) => format(issue).issues.map(toFieldIssue)
    }),
    Effect.catchDefect((defect) =>
      Effect.succeed([{ path: [], message: `the schema throws ${String(defect)}` }])
    ),
    Effect.map((issues) =>
      issues
        .slice(0, issuesMax)
        .map(({ message, path }) => ({ path, message: message.slice(0, messageMaxLength) }))
    )
  )
}

/** Whether no node would store it, so that any further work on it is wasted. */
export const isTooLarge = (document: Fields): boolean => countValues(document) > valuesMax

const countValues = (value: Value | undefined): number => {
  const members: ReadonlyArray<Value | undefined> = Array.isArray(value)
    ? value
    : isObject(value)
      ? Object.values(value)
      : []
  return members.reduce<number>((count, member) => count + countValues(member), 1)
}

/** No check of the schema, because what is stored already must stay readable. */
export const misspelled = (
  spellings: NonNullable<Collection.Any["lookupSpellings"]>,
  document: Fields,
  before: Fields
): ReadonlyArray<FieldIssue> =>
  Object.entries(spellings).flatMap(([name, spell]) => {
    const value = document[name]
    const spelled = typeof value === "string" && value !== before[name] ? spell(value) : value
    if (typeof spelled !== "string" || spelled === value) return []
    return [
      { path: [name], message: `a lookup would not find this; write ${JSON.stringify(spelled)}` }
    ]
  })

const toFieldIssue = ({ message, path = [] }: ReturnType<typeof format>["issues"][number]) => ({
  message,
  path: path
    .map((segment) => (typeof segment === "object" ? segment.key : segment))
    .map((key) => (typeof key === "number" ? key : String(key)))
})

/** `shown` is `value` after a round trip through the schema, which drops what it does not declare. */
const undeclared = (
  schema: Schema.Top,
  path: FieldIssue["path"],
  value: Value,
  shown: Value | undefined,
  before: Value | undefined
): ReadonlyArray<FieldIssue> => {
  if (Array.isArray(value) && Array.isArray(shown)) {
    // An item may have moved, so it may have the fields of any earlier one.
    const earlier = Object.assign({}, ...(Array.isArray(before) ? before.filter(isObject) : []))
    return value.flatMap((item, at) => undeclared(schema, [...path, at], item, shown[at], earlier))
  }
  if (!isObject(value) || !isObject(shown)) return []
  return Object.entries(value).flatMap(([name, member]) => {
    const earlier = isObject(before) ? own(before, name) : undefined
    const inner = [...path, name]
    if (Object.hasOwn(shown, name)) return undeclared(schema, inner, member, shown[name], earlier)
    if (earlier !== undefined || schemaAt(schema.ast, inner.join(".")) !== undefined) return []
    const similar = similarName(name, Object.keys(shown))
    const hint = similar === undefined ? "" : `; did you mean "${similar}"?`
    return [{ path: inner, message: `the schema has no such field${hint}` }]
  })
}
