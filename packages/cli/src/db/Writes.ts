/** `distri db add`, `update`, `delete`, `drop` and `index`. */
import { Client, LogIndex } from "@distri/core"
import {
  operatorNames,
  type SingleOperation,
  UpdateDocument,
  type UserOperation
} from "@distri/store/command/Command"
import { matchesMax } from "@distri/store/command/Limits"
import { isObject } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { withClient } from "../Connection.ts"
import {
  argument,
  booleanFlag,
  countFlag,
  optionalArgument,
  splitList,
  textFlag
} from "../Flags.ts"
import { describe, note, notFound, plural, report, reportAll } from "../Output.ts"
import { unusable } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { collection, createIfMissing, id, readObject, suggestCollection } from "./Arguments.ts"

const execute = Effect.fnUntraced(function* (operation: UserOperation) {
  const { _tag, ...written } = yield* (yield* Client).documents.execute(operation, {
    timeout: "1 minute"
  })
  return written
})

const guard = countFlag(
  "if-rev",
  "Fails unless the document is at this revision (distri db get --rev)"
).pipe(Flag.map((rev) => (rev === undefined ? {} : { ifRev: LogIndex.make(rev) })))

const yes = booleanFlag(
  "yes",
  "Confirms the deletion. Without it, the command only counts the documents"
)

export const add = Command.make(
  "add",
  { collection, document: argument("DOCUMENT", "JSON, @FILE, or - for standard input") },
  Effect.fnUntraced(function* ({ collection, ...flags }) {
    const write = execute({
      _tag: "AddDocument",
      collection,
      document: yield* readObject("DOCUMENT", flags.document)
    })
    const written = yield* Effect.catchTag(write, "CollectionNotFound", () =>
      Effect.andThen(createIfMissing(collection), write)
    )
    yield* report(written, written.id!)
  })
).pipe(
  describe(
    "Adds one document, and prints its id. A missing collection is created",
    `distri db add products '{"name":"lamp","stock":10}'`
  ),
  withClient
)

const operators = operatorNames.map((name) => `$${name}`)

/** Converts MongoDB's update document. Fields without an operator are set. */
const changesOf = Effect.fnUntraced(function* (given: Fields) {
  const names = Object.keys(given)
  if (!names.some((name) => name.startsWith("$"))) return { set: given }
  for (const name of names)
    if (!operators.includes(name)) yield* notFound("operator", name, operators)
  return Object.fromEntries(
    Object.entries(given).map(([name, operand]) => [
      name.slice(1),
      name === "$unset" && isObject(operand) ? Object.keys(operand) : operand
    ])
  )
})

export const update = Command.make(
  "update",
  {
    collection,
    id,
    changes: argument(
      "CHANGES",
      "Fields to set, or update operators: JSON, @FILE, or - for standard input"
    ),
    replace: booleanFlag("replace", "Replaces the whole document with CHANGES"),
    upsert: booleanFlag("upsert", "Adds the document if it is missing"),
    condition: textFlag("if", "FILTER", "Fails unless the document matches this filter"),
    guard
  },
  Effect.fnUntraced(function* ({ changes, condition, guard, replace, ...target }) {
    const given = yield* readObject("CHANGES", changes)
    const fields = replace ? { replace: given } : yield* changesOf(given)
    const written = yield* execute(
      yield* Schema.decodeUnknownEffect(UpdateDocument)({
        _tag: "UpdateDocument",
        ...target,
        ...guard,
        ...(condition !== undefined && { if: yield* readObject("--if", condition) }),
        ...fields
      })
    )
    const outcome =
      written.matched === 0 ? "added" : written.modified === 0 ? "unchanged:" : "updated"
    yield* report(written, `${outcome} ${target.id}`)
  }, suggestCollection)
).pipe(
  describe(
    `Changes one document. The operators are ${operators.join(", ")}`,
    `distri db update users u1 '{"address.city":"Cairo"}'`,
    `distri db update products lamp '{"$inc":{"stock":-1}}' --if '{"stock":{"$gt":0}}'`
  ),
  withClient
)

export const deleteCommand = Command.make(
  "delete",
  {
    collection,
    id: optionalArgument("ID", "The _id of the document"),
    filter: textFlag("filter", "FILTER", "Deletes all documents that match, instead of one"),
    yes,
    guard
  },
  Effect.fnUntraced(function* ({ collection, filter, guard, id, yes }) {
    if (id !== undefined && filter === undefined)
      return yield* report(
        yield* execute({ _tag: "DeleteDocument", collection, id, ...guard }),
        `deleted ${id}`
      )
    if (id !== undefined || filter === undefined || "ifRev" in guard)
      return yield* unusable("give either an ID, with or without --if-rev, or --filter")
    const modified = yield* deleteAll(collection, yield* readObject("--filter", filter), yes)
    yield* report({ modified }, `deleted ${plural(modified, "document")}`)
  }, suggestCollection)
).pipe(
  describe(
    "Deletes one document, or all that match a filter. Each 10,000 documents are one atomic write",
    "distri db delete users u1",
    `distri db delete orders --filter '{"status":"cancelled"}' --yes`
  ),
  withClient
)

/** Counts the documents to delete, and fails unless the deletion is confirmed. */
const confirm = Effect.fnUntraced(function* (collection: string, filter: Fields, yes: boolean) {
  const count = yield* (yield* Client).documents.count(collection, filter)
  return yes
    ? count
    : yield* unusable(
        `this would delete ${plural(count, "document")} of ${collection}; confirm with --yes`
      )
})

const deleteAll = Effect.fnUntraced(function* (collection: string, filter: Fields, yes: boolean) {
  const progress = yield* Progress.counter("deleting", yield* confirm(collection, filter, yes))
  for (let deleted = 0; ; deleted += matchesMax) {
    const { modified } = yield* execute({
      _tag: "DeleteDocuments",
      collection,
      filter,
      limit: matchesMax
    })
    if (modified < matchesMax) return deleted + modified
    yield* progress(modified)
  }
}, Effect.scoped)

export const drop = Command.make(
  "drop",
  { collection, yes },
  Effect.fnUntraced(function* ({ collection, yes }) {
    yield* confirm(collection, {}, yes)
    const written = yield* execute({ _tag: "DeleteCollection", collection })
    yield* report(written, `dropped ${collection} with ${plural(written.modified, "document")}`)
  }, suggestCollection)
).pipe(
  describe(
    "Deletes a collection with its documents and indexes",
    "distri db drop orders-old --yes"
  ),
  withClient
)

export const index = Command.make(
  "index",
  {
    collection,
    fields: optionalArgument("FIELDS", "Creates an index on these fields, separated by commas"),
    name: textFlag("name", "NAME", "The name of the new index. Default: made from its fields"),
    unique: booleanFlag("unique", "The new index rejects two documents with the same values"),
    dropped: textFlag("drop", "NAME", "Deletes this index")
  },
  Effect.fnUntraced(function* ({ collection, dropped, fields, name, unique }) {
    if (fields === undefined ? unique || name !== undefined : /[{:]/.test(fields))
      return yield* unusable(
        `name the fields of the new index, as in: distri db index ${collection} city,age`
      )
    const operations: Array<SingleOperation> = []
    if (dropped !== undefined) operations.push({ _tag: "DeleteIndex", collection, index: dropped })
    if (fields !== undefined) {
      const defaultName = `by_${fields.replaceAll(/\W+/g, "_")}`.slice(0, 64)
      operations.push({
        _tag: "CreateIndex",
        collection,
        index: { name: name ?? defaultName, keys: splitList(fields), unique }
      })
    }
    if (operations.length > 0)
      yield* Effect.catchTag(execute({ _tag: "Batch", operations }), "BatchRefused", ({ reason }) =>
        Effect.fail(reason)
      )
    const description = yield* (yield* Client).documents.describe?.(collection) ?? Effect.undefined
    if (description === undefined)
      return yield* note("the nodes run a release that cannot list indexes")
    yield* reportAll([{ name: "_id", keys: ["_id"], unique: true }, ...description.indexes], {
      INDEX: (one) => one.name,
      FIELDS: (one) => one.keys.join(", "),
      UNIQUE: (one) => (one.unique ? "yes" : "no")
    })
  }, suggestCollection)
).pipe(
  describe(
    "Lists, creates and deletes indexes. Other writes wait while an index is built",
    "distri db index users",
    "distri db index users email --unique",
    "distri db index users --drop by_email"
  ),
  withClient
)
