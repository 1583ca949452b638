/** Says where a value does not fit the schema of its reader. */
import * as Data from "effect/Data"
import * as Predicate from "effect/Predicate"
import type * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"

/** The reader's schema does not take the value that was written at `path`. @category errors */
export class ValueMismatch extends Data.TaggedError("ValueMismatch")<{
  readonly path: string
  readonly written: string
  readonly read: string
}> {}

const format = SchemaIssue.makeFormatterStandardSchemaV1()

/** `part`: how the path begins. `whole`: the value that was read, as far as it is known. */
export const mismatchOf = (
  part: string,
  { issue }: Schema.SchemaError,
  whole?: unknown
): ValueMismatch => {
  const { message, path = [] } = format(issue).issues[0]!
  const keys = path as ReadonlyArray<PropertyKey>
  const value = keys.reduce(
    (at, key) => (Predicate.hasProperty(at, key) ? at[key] : undefined),
    whole
  )
  const steps = keys.map((key) => (typeof key === "number" ? `[${key}]` : `.${String(key)}`))
  const read = message
    .replace(/^Missing key$/, "a required field")
    .replace(/^Expected never$/, "nothing")
    .replace(/^Expected /, "")
    .replaceAll(/readonly "(\w+)"|, \.\.\./g, "$1")
  return new ValueMismatch({ path: part + steps.join(""), written: describe(value, read), read })
}

/** A text may be a secret. It is shown only where the reader wants one of a few literals. */
const describe = (value: unknown, read: string): string => {
  if (value === undefined) return "nothing"
  if (typeof value === "string") return read.startsWith('"') ? JSON.stringify(value) : "string"
  if (typeof value !== "object" || value === null) return String(value)
  const tag = /^\{ (\w+):/.exec(read)?.[1] ?? "_tag"
  if (Predicate.hasProperty(value, tag) && typeof value[tag] === "string")
    return `{ ${tag}: ${JSON.stringify(value[tag])} }`
  return Object.prototype.toString.call(value).slice("[object ".length, -1)
}
