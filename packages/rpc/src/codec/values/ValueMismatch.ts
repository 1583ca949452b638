/** Describes where and how a received value fails to match the schema of its receiver (the reader). */
import * as Data from "effect/Data"
import * as Predicate from "effect/Predicate"
import type * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"

/**
 * The reader's schema rejects the value at `path`. `writerType` describes the value that was sent, and
 * `readerType` the expected type.
 */
export class ValueMismatch extends Data.TaggedError("ValueMismatch")<{
  readonly path: string
  readonly writerType: string
  readonly readerType: string
}> {}

const formatIssue = SchemaIssue.makeFormatterStandardSchemaV1()

/**
 * Converts the first issue of a schema error. `part` is the first segment of the path, such as `payload` or
 * `result`. `received` is the whole value that failed to decode, if available.
 */
export const mismatchOf = (
  part: string,
  { issue }: Schema.SchemaError,
  received?: unknown
): ValueMismatch => {
  const { message, path = [] } = formatIssue(issue).issues[0]!
  const keys = path as ReadonlyArray<PropertyKey>
  const value = keys.reduce(
    (parent, key) => (Predicate.hasProperty(parent, key) ? parent[key] : undefined),
    received
  )
  const segments = keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`))
  // Reduces Effect's message to a type: `Expected { readonly "kind": "A", ... }` to `{ kind: "A" }`.
  const readerType = message
    .replace(/^Missing key$/, "a required field")
    .replace(/^Expected never$/, "nothing")
    .replace(/^Expected /, "")
    // Unquotes field names. For `, ...` the group is empty, so that match is removed.
    .replaceAll(/readonly "(\w+)"|, \.\.\./g, "$1")
  return new ValueMismatch({
    path: part + segments.join(""),
    writerType: describeValue(value, readerType),
    readerType
  })
}

/**
 * Describes a received value for an error message. A string may be a secret, so it is quoted only if the
 * reader expects a string literal.
 */
const describeValue = (value: unknown, readerType: string): string => {
  if (value === undefined) return "nothing"
  if (typeof value === "string")
    return readerType.startsWith('"') ? JSON.stringify(value) : "string"
  if (typeof value !== "object" || value === null) return String(value)
  // For an object, shows its discriminant: the first field of the expected type, or else `_tag`.
  const tagKey = /^\{ (\w+):/.exec(readerType)?.[1] ?? "_tag"
  if (Predicate.hasProperty(value, tagKey) && typeof value[tagKey] === "string")
    return `{ ${tagKey}: ${JSON.stringify(value[tagKey])} }`
  return Object.prototype.toString.call(value).slice("[object ".length, -1)
}
