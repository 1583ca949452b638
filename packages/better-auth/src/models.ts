/**
 * Makes a collection of each of better-auth's models (AC21).
 *
 * The names are a stored format: `auth-MODEL`, and an index is named after its fields. `modelName` and `fields`,
 * which rename the tables and columns of SQL, change none of them.
 */
import type { BetterAuthOptions } from "better-auth"
import { type BetterAuthDBSchema, type DBFieldAttribute, getAuthTables } from "better-auth/db"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Schema from "effect/Schema"
import { chunksOf, dedupe } from "effect/Array"
import * as Collection from "@distri/database/collection/Collection"
import type { Fields } from "@distri/store/value/Value"
import { batchMember } from "@distri/database/collection/batchMember"
import type { Find, WriteCheck } from "@distri/database/collection/writeChecks"
import { ownerRoleOf, requiredOwner } from "./owners.ts"

type Table = BetterAuthDBSchema[string]

export interface Model {
  readonly name: string
  readonly fields: Table["fields"]
  readonly definition: Collection.Any
  /** By field: whether a stored value fits the schema. */
  readonly accepts: Readonly<Record<string, (value: unknown) => boolean>>
}
export type Models = Readonly<Record<string, Model>>

/** Other models have a use for what has expired, such as an invitation or a signing key. */
const expiring = ["session", "verification", "apikey"]

/** What better-auth searches or sorts by without declaring it. */
const undeclared: Readonly<Record<string, Table["indexes"]>> = {
  user: [{ fields: ["createdAt"] }],
  account: [{ fields: ["accountId", "providerId"] }],
  apikey: [{ fields: ["expiresAt"] }]
}

/** An operator bans without the plugin `admin` too (DA39). */
const ban = { banned: Schema.optional(Schema.NullOr(Schema.Boolean)) }

export const make = (options: BetterAuthOptions): Models => {
  const core = getAuthTables({})
  const tables = getAuthTables(options)
  const models: Models = Record.map(tables, (table, name) => {
    const { id: _, ...fields } = table.fields
    // Documents may be older than a field that the program or another plugin adds to their model.
    const schemas = Record.map(fields, (field, key) =>
      schemaOf(
        field,
        core[name]
          ? !(key in core[name].fields)
          : isAdded(options, name, key) && fallbackOf(field) === null
      )
    )
    const definition = Collection.make(`auth-${name}`, {
      document: Schema.Struct({ _id: Schema.String, ...(name === "user" && ban), ...schemas }),
      indexes: indexesOf(fields, [...(undeclared[name] ?? []), ...(table.indexes ?? [])]),
      ...(expiring.includes(name) && { expires: "expiresAt" })
    } as never)
    const accepts = Record.map(schemas, (schema) => Schema.is(schema as Schema.Codec<unknown>))
    Object.assign(definition, {
      declaredReferences: referencesOf(tables, name),
      lookupSpellings: spellingsOf(options, name)
    })
    return { name, fields, definition, accepts }
  })
  const [{ member }, role] = [models, ownerRoleOf(options)]
  if (member && role) {
    const members = member.definition
    Object.assign(members, {
      requiredMember: requiredOwner(role),
      writeCheck: ownerCheck(members, "_id")
    })
    Object.assign(models["user"]!.definition, { writeCheck: ownerCheck(members, "userId") })
  }
  return models
}

/** better-auth normalizes these before it searches, so any other spelling locks a user out (AC46). */
const spellingsOf = ({ plugins = [] }: BetterAuthOptions, model: string) => {
  const { schema } = plugins.find(({ id }) => id === "username") ?? {}
  const username = schema?.[model]?.fields["username"]?.transform?.input
  return {
    ...(["user", "invitation"].includes(model) && {
      email: (text: string) => text.trim().toLowerCase()
    }),
    ...(username && { username })
  }
}

/** Whether a plugin knows the model without this field, or has it from its option `additionalFields`. */
const isAdded = ({ plugins = [] }: BetterAuthOptions, model: string, key: string) =>
  plugins.some(
    ({ options, schema }) =>
      schema?.[model] !== undefined &&
      (!(key in schema[model].fields) || options?.["schema"]?.[model]?.additionalFields?.[key])
  )

const referencesOf = (
  tables: BetterAuthDBSchema,
  name: string
): Array<Collection.DeclaredReference> => {
  const declared = Object.entries(tables[name]!.fields).flatMap(([path, field]) =>
    field.references ? [{ ...field.references, path, mayBeNull: field.required === false }] : []
  )
  // The plugin declares none, so a key would outlive its owner.
  const owners = (name === "apikey" ? ["user", "organization"] : []).map((model) => ({
    path: "referenceId",
    to: `auth-${model}`,
    model
  }))
  return [
    ...declared
      .filter(({ model }) => model in tables)
      .map(({ field, mayBeNull, model, onDelete = "cascade", path }) => ({
        path,
        to: `auth-${model}`,
        key: keyOf(tables[model]!, field),
        onDelete: actionOf(onDelete, mayBeNull),
        isUnchecked: true
      })),
    ...owners
      .filter(({ model }) => model in tables)
      .map(({ path, to }) => ({
        path,
        to,
        onDelete: "cascade" as const,
        isUnchecked: true,
        isShared: true
      }))
  ]
}

const actionOf = (onDelete: string, mayBeNull: boolean): "cascade" | "clear" | "refuse" => {
  if (onDelete === "cascade") return onDelete
  return onDelete === "set null" && mayBeNull ? "clear" : "refuse"
}

const schemaByType: Readonly<Record<string, Schema.Codec<unknown>>> = {
  number: Schema.Finite,
  boolean: Schema.Boolean,
  date: Schema.Date,
  "string[]": Schema.Array(Schema.String),
  "number[]": Schema.Array(Schema.Finite)
}

const schemaOf = (field: DBFieldAttribute, mayBeMissing: boolean) => {
  const type = (typeof field.type === "string" && schemaByType[field.type]) || Schema.String
  const schema =
    mayBeMissing || field.required === false ? Schema.optional(Schema.NullOr(type)) : type
  const fallback = fallbackOf(field)
  return fallback === null
    ? schema
    : schema.pipe(Schema.withDecodingDefaultKey(Effect.succeed(fallback)))
}

/** The value of a field in a document that is older than it. */
export const fallbackOf = ({ defaultValue = null, type }: DBFieldAttribute) =>
  typeof defaultValue === "function" || type === "json" ? null : defaultValue

const indexesOf = (fields: Table["fields"], declared: NonNullable<Table["indexes"]>) => {
  const single = Object.entries(fields)
    .filter(([, { index, references, unique }]) => index || references || unique)
    .map(([key, { unique }]) => ({ fields: [key], unique }))
  const byName = new Map<string, object>()
  for (const { fields: keys, unique = false } of [...single, ...declared]) {
    const name = keys.join("-")
    if (unique || !byName.has(name)) byName.set(name, { name, keys, unique })
  }
  return [...byName.values()]
}

/** The stored name of what better-auth calls `column`. */
export const keyOf = ({ fields }: Pick<Model, "fields">, column: string): string =>
  column === "id"
    ? "_id"
    : (Object.keys(fields).find((key) => fields[key]!.fieldName === column) ?? column)

export const toDocument = (model: Model, row: unknown): Fields =>
  Record.mapKeys(row as Fields, (column) => keyOf(model, column))

/** As in SQL, a row has every column. */
export const toRow = ({ fields }: Model, document: Fields): Record<string, unknown> => ({
  id: document["_id"],
  ...Record.mapEntries(fields, (field, key) => [
    field.fieldName ?? key,
    key in document ? document[key] : fallbackOf(field)
  ])
})

type Found = ReadonlyArray<{ readonly document: Fields }>

const pageSize = 200

const valuesAt = (found: Found, field: string) =>
  dedupe(found.map(({ document }) => String(document[field])))

/**
 * Refuses a typed client's write that takes the last owner from an organisation (AC45).
 *
 * The check for the collection whose ids `members` have at `path`: the members themselves, or their users.
 */
const ownerCheck = (members: Collection.Any, path: "_id" | "userId"): WriteCheck => ({
  batchMember,
  tags: path === "_id" ? /^(Update|Delete)Document/ : /^DeleteDocument/,
  findIssue: Effect.fnUntraced(function* <E>(selected: Found, before: Find<E>, after: Find<E>) {
    const { candidates, explain, groupBy, matches } = members.requiredMember!
    for (const $in of chunksOf(valuesAt(selected, "_id"), pageSize)) {
      const filter = { ...candidates, [path]: { $in } }
      const found = yield* before({ collection: members.collection, filter })
      const owners = found.filter(({ document }) => matches(document))
      for (const groups of chunksOf(valuesAt(owners, groupBy), pageSize)) {
        const ownerless = yield* groupsWithout(after, members, groups, candidates, matches)
        const empty = yield* groupsWithout(after, members, ownerless, {}, () => true)
        for (const id of ownerless) if (!empty.includes(id)) return explain(id)
      }
    }
    return undefined
  })
})

/** The `groups` that have no such member, apart from those that a cascade will delete. */
const groupsWithout = Effect.fnUntraced(function* <E>(
  find: Find<E>,
  { collection, declaredReferences = [], requiredMember }: Collection.Any,
  groups: ReadonlyArray<string>,
  filter: Fields,
  matches: (document: Fields) => boolean
) {
  const cascades = declaredReferences.filter(({ onDelete }) => onDelete === "cascade")
  const { groupBy } = requiredMember!
  const lacking = new Set(groups)
  for (let lastId = ""; lacking.size > 0;) {
    const rest = { ...filter, [groupBy]: { $in: [...lacking] }, _id: { $gt: lastId } }
    const page = yield* find({ collection, filter: rest, sort: [["_id", 1]], limit: pageSize })
    let kept = page.filter(({ document }) => matches(document))
    for (const { key = "_id", path, to } of cascades) {
      const parents = yield* find({
        collection: typeof to === "string" ? to : to.collection,
        filter: { [key]: { $in: valuesAt(kept, path) } }
      })
      const existing = new Set<unknown>([null, undefined, ...valuesAt(parents, key)])
      kept = kept.filter(({ document }) => existing.has(document[path]))
    }
    for (const id of valuesAt(kept, groupBy)) lacking.delete(id)
    if (page.length < pageSize) break
    lastId = String(page.at(-1)!.document["_id"])
  }
  return [...lacking]
})
