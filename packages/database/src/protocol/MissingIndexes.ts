/** Names the indexes and the expiry that a definition declares and the cloud lacks (DB65). */
import * as Schema from "effect/Schema"
import { IndexSchema } from "@distri/store/command/Command"
import { equals } from "@distri/store/value/Compare"
import * as Service from "@distri/rpc/service/Service"
import type { Description } from "./Documents.ts"

/** The part of a collection's definition that a program relies on. */
export const Declared = Schema.Struct({
  collection: Schema.String,
  indexes: Schema.Array(IndexSchema),
  expires: Schema.optionalKey(Schema.String)
})
export type Declared = typeof Declared.Type

/** The header in which a request of the database says what it relies on (DB88). Release 0.6.0 ignores it. */
export const reliedHeader = "distri-relied"

/** The value of `reliedHeader`, as JSON. `mayAdd`: the request adds or updates documents. */
export const Relied = Schema.Array(Schema.Struct({ ...Declared.fields, mayAdd: Schema.Boolean }))

export const MissingIndex = Schema.Struct({
  collection: Schema.String,
  /** Such as `the unique index "email"`. */
  what: Schema.String,
  /** The command that adds it. */
  command: Schema.String,
  /** The uses that fail without it (DB88). */
  refuses: Schema.optionalKey(Schema.Literals(["all", "adding"]))
})
export type MissingIndex = typeof MissingIndex.Type

/**
 * Lists what a node misses. For a client's definition, `declared`, it lists the unique indexes and the expiry that an
 * unlisted collection lacks, and without `refuses` if that does not exist. A caller that may not read the database
 * gets an empty list, and is not heard.
 */
export class MissingIndexes extends Service.make("distri/MissingIndexes", {
  payload: Schema.Struct({ declared: Schema.optionalKey(Declared) }),
  success: Schema.Array(MissingIndex),
  repeat: "read",
  always: true,
  bodyBytesMax: 32 * 1024
}) {}

/** Undefined if the definition declares nothing that could be missing. */
export const declaredBy = ({ collection, expires, indexes }: Declared): Declared | undefined =>
  indexes.length === 0 && expires === undefined
    ? undefined
    : { collection, indexes, ...(expires !== undefined && { expires }) }

/** An index with the same keys serves under any name, and a unique one serves for one that is not. */
export const missingIn = (stored: Description, declared: Declared): ReadonlyArray<MissingIndex> => {
  const { collection, expires } = declared
  const missing = (what: string, ...words: ReadonlyArray<string>): MissingIndex => ({
    collection,
    what,
    command: ["distri db index", ...[collection, ...words].map(quoted)].join(" ")
  })
  const indexes = declared.indexes.flatMap(({ keys, name, unique }) => {
    if (stored.indexes.some((index) => equals(index.keys, keys) && (index.unique || !unique)))
      return []
    const isTaken = stored.indexes.some((index) => index.name === name)
    const flags = [...(unique ? ["--unique"] : []), ...(isTaken ? ["--drop", name] : [])]
    const what = `the ${unique ? "unique " : ""}index "${name}"`
    return [missing(what, keys.join(","), "--name", name, ...flags)]
  })
  return expires === undefined || expires === stored.expires
    ? indexes
    : [...indexes, missing(`the expiry by "${expires}"`, "--expires", expires)]
}

/** For a shell, which would expand the `$` of `title.$folded`. */
const quoted = (word: string) =>
  /^[\w.,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`

export const describeMissing = ({ collection, command, what }: MissingIndex): string =>
  `"${collection}" lacks ${what} of its definition. To add it, run: ${command}`

export const restrictionsOf = ({ collection, expires, indexes }: Declared): Declared => ({
  collection,
  indexes: indexes.filter(({ unique }) => unique),
  ...(expires !== undefined && { expires })
})

/** Why a use is refused, if it is. `mayAdd`: it adds or updates documents. */
export const refusalIn = (lacking: ReadonlyArray<MissingIndex>, mayAdd: boolean) => {
  const missing = lacking.find(({ refuses }) => refuses === "all" || (refuses && mayAdd))
  return missing && `${describeMissing(missing)}\nOr list "${missing.collection}" in collections`
}
