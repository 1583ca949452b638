/** `distri db add`, `update`, `delete` and `drop`. */
import * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { Client, LogIndex } from "@distri/core"
import { listTriggers } from "@distri/core/operator/triggers"
import {
  operatorNames,
  UpdateDocument,
  UpdateDocuments,
  type UserOperation
} from "@distri/store/command/Command"
import { isObject } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import { editByFilter } from "@distri/core/operator/bulkEditing"
import type { EditByFilter } from "@distri/features/admin/services/BulkEditServices"
import { matchesMax } from "@distri/store/command/Limits"
import { withClient } from "../terminal/Connection.ts"
import { argument, booleanFlag, countFlag, optionalArgument, textFlag } from "../terminal/Flags.ts"
import { describe, formatNumber, note, notFound, plural, report } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import { collection, createIfMissing, readFields, suggestCollection } from "./Arguments.ts"
import { announce, edit, skipTriggers, unchecked } from "./checks.ts"
import { explainRefusal, idsOf, listChecked, noteIncomplete } from "./dataPath.ts"
import { fetchReferences } from "./deletions.ts"
import { checkWriter, warnOfMistakes, warnUpdater } from "./filterChecks.ts"
import * as Progress from "../terminal/Progress.ts"
import * as Deletions from "./deletions.ts"

const execute = Effect.fnUntraced(function* (operation: UserOperation) {
  const { _tag, ...written } = yield* (yield* Client).documents.execute(operation, {
    timeout: "1 minute"
  })
  return written
})

/** Parses to the field `ifRev` of a command, or to no field if the flag is absent. */
const ifRevFlag = countFlag(
  "if-rev",
  "Fails unless the document is at this revision (distri db get --rev)"
).pipe(Flag.map((rev) => (rev === undefined ? {} : { ifRev: LogIndex.make(rev) })))

const yes = booleanFlag(
  "yes",
  "Confirms a change to many documents. Without it, the command only shows what it would change"
)

export const add = Command.make(
  "add",
  { collection, document: argument("DOCUMENT", "JSON, @FILE, or - for standard input"), unchecked },
  Effect.fnUntraced(function* ({ collection, ...flags }) {
    const document = yield* readFields(collection, "DOCUMENT", flags.document)
    const write = edit({ _tag: "AddDocument", collection, document }, flags.unchecked)
    const written = yield* Effect.catchTag(write, "CollectionNotFound", () =>
      Effect.andThen(createIfMissing(collection), write)
    )
    yield* report(written, written.id!)
  }, skipTriggers)
).pipe(
  describe(
    "Adds one document, and prints its id. A missing collection is created",
    `distri db add products '{"name":"lamp","stock":10}'`
  ),
  withClient
)

const operators = operatorNames.map((name) => `$${name}`)

/** Converts a MongoDB-style update to the fields of a command. An update without operators means `$set`. */
const toChangeFields = Effect.fnUntraced(function* (mongoUpdate: Fields) {
  const names = Object.keys(mongoUpdate)
  // Handlers and HTTP write operators without the dollar sign.
  const bare = names.find(
    (name) => operators.includes(`$${name}`) && isOperand(name, mongoUpdate[name])
  )
  if (bare !== undefined)
    return yield* failCommand(
      `here the operator is written "$${bare}"; to store a field that is named ${bare}, write {"$set":{"${bare}":...}}`
    )
  if (!names.some((name) => name.startsWith("$"))) return { set: mongoUpdate }
  for (const name of names)
    if (!operators.includes(name)) yield* notFound("operator", name, operators)
  return Object.fromEntries(
    Object.entries(mongoUpdate).map(([name, operand]) => [
      name.slice(1),
      name === "$unset" && isObject(operand) ? Object.keys(operand) : operand
    ])
  )
})

const isOperand = (name: string, value: unknown) =>
  isObject(value) || (name === "unset" && Array.isArray(value))

export const update = Command.make(
  "update",
  {
    collection,
    id: optionalArgument("ID", "The _id of the document. Leave it out with --filter"),
    changes: optionalArgument(
      "CHANGES",
      "Fields to set, or update operators: JSON, @FILE, or - for standard input"
    ),
    filter: textFlag("filter", "FILTER", "Updates all documents that match, instead of one"),
    yes,
    replace: booleanFlag("replace", "Replaces the whole document with CHANGES"),
    upsert: booleanFlag("upsert", "Adds the document if it is missing"),
    condition: textFlag("if", "FILTER", "Fails unless the document matches this filter"),
    ifRevField: ifRevFlag,
    unchecked
  },
  Effect.fnUntraced(
    function* ({
      changes,
      collection,
      condition,
      filter,
      id,
      ifRevField,
      replace,
      unchecked,
      upsert,
      yes
    }) {
      // With --filter the only argument is CHANGES, which the parser puts into `id`.
      if (filter !== undefined && id !== undefined && changes === undefined) {
        if (replace || upsert || condition !== undefined || "ifRev" in ifRevField)
          return yield* failCommand(
            "--replace, --upsert, --if and --if-rev need an ID instead of --filter"
          )
        const operation = yield* Schema.decodeUnknownEffect(UpdateDocuments)({
          _tag: "UpdateDocuments",
          collection,
          filter: yield* readFields(collection, "--filter", filter),
          ...(yield* toChangeFields(yield* readFields(collection, "CHANGES", id)))
        })
        if (!unchecked) yield* warnUpdater(collection, operation)
        const counts = yield* editAll(operation, { unchecked, yes })
        return yield* report(
          counts,
          `updated ${formatNumber(counts.modified)} of ${plural(counts.matched, "matching document")}`
        )
      }
      if (filter !== undefined || changes === undefined || looksLikeFilter(id))
        return yield* failCommand("give either ID and CHANGES, or CHANGES and --filter FILTER")
      const parsedChanges = yield* readFields(collection, "CHANGES", changes)
      const fields = replace ? { replace: parsedChanges } : yield* toChangeFields(parsedChanges)
      const guard =
        condition === undefined ? undefined : yield* readFields(collection, "--if", condition)
      if (guard && !unchecked) yield* Effect.ignore(warnOfMistakes(collection, guard))
      const operation = yield* Schema.decodeUnknownEffect(UpdateDocument)({
        _tag: "UpdateDocument",
        collection,
        id,
        upsert,
        ...ifRevField,
        ...(guard && { if: guard }),
        ...fields
      })
      if (!unchecked) yield* warnUpdater(collection, operation)
      const written = yield* edit(operation, unchecked)
      // Only an upsert succeeds without a match.
      const outcome =
        written.matched === 0 ? "added" : written.modified === 0 ? "unchanged:" : "updated"
      yield* report(written, `${outcome} ${id}`)
    },
    skipTriggers,
    suggestCollection
  )
).pipe(
  describe(
    `Changes one document, or all that match a filter. Writes in atomic batches. The operators are ${operators.join(", ")}`,
    `distri db update users u1 '{"address.city":"Cairo"}'`,
    `distri db update products lamp '{"$inc":{"stock":-1}}' --if '{"stock":{"$gt":0}}'`,
    `distri db update orders '{"status":"open"}' --filter '{"status":"new"}' --yes`
  ),
  withClient
)

/** Detects a filter that was given as the ID, as is usual in MongoDB's shell. */
const looksLikeFilter = (id = "") => /^\{(\s*\}|.*:)/s.test(id)

export const deleteCommand = Command.make(
  "delete",
  {
    collection,
    id: optionalArgument("ID", "The _id of the document"),
    filter: textFlag("filter", "FILTER", "Deletes all documents that match, instead of one"),
    yes,
    ifRevField: ifRevFlag,
    unchecked
  },
  Effect.fnUntraced(
    function* ({ collection, filter, id, ifRevField, unchecked, yes }) {
      if (id !== undefined && filter === undefined && !looksLikeFilter(id))
        return yield* report(
          yield* edit({ _tag: "DeleteDocument", collection, id, ...ifRevField }, unchecked),
          `deleted ${id}`
        )
      if (id !== undefined || filter === undefined || "ifRev" in ifRevField)
        return yield* failCommand("give either an ID, with or without --if-rev, or --filter")
      const { modified } = yield* editAll(
        {
          _tag: "DeleteDocuments",
          collection,
          filter: yield* readFields(collection, "--filter", filter)
        },
        { unchecked, yes }
      )
      yield* report({ modified }, `deleted ${plural(modified, "document")}`)
    },
    skipTriggers,
    suggestCollection
  )
).pipe(
  describe(
    "Deletes one document, or all that match a filter. Writes in atomic batches",
    "distri db delete users u1",
    `distri db delete orders --filter '{"status":"cancelled"}' --yes`
  ),
  withClient
)

export const drop = Command.make(
  "drop",
  { collection, yes, unchecked },
  Effect.fnUntraced(
    function* ({ collection, ...flags }) {
      const total = yield* (yield* Client).documents.count(collection)
      const triggers = yield* Client.use(listTriggers)
      const hasTriggers = triggers.some((each) => each.collection === collection)
      const cascades =
        (hasTriggers ||
          (yield* fetchReferences).some(({ from, to }) => to === collection && from !== to)) &&
        (yield* listChecked(flags.unchecked)).has(collection)
      if (cascades) yield* editAll({ _tag: "DeleteDocuments", collection, filter: {} }, flags)
      else if (!flags.yes) return yield* askForYes("delete", collection, total)
      yield* announce(`drops "${collection}"`)
      const dropped = yield* execute({ _tag: "DeleteCollection", collection })
      const written = cascades ? { ...dropped, matched: total, modified: total } : dropped
      yield* report(written, `dropped ${collection} with ${plural(written.modified, "document")}`)
    },
    skipTriggers,
    suggestCollection
  )
).pipe(
  describe(
    "Deletes a collection with its documents and indexes",
    "distri db drop orders-old --yes"
  ),
  withClient
)

// Updates or deletes all matches of a filter in atomic batches, after a preview (CM8, DA44).

interface Flags {
  readonly unchecked: boolean
  readonly yes: boolean
}

const editAll = Effect.fnUntraced(function* (edit: EditByFilter, flags: Flags) {
  const client = yield* Client
  const isUpdate = edit._tag === "UpdateDocuments"
  const { ids, total } = yield* preview(edit, flags)
  const action = isUpdate ? "updates" : "deletes"
  yield* announce(`${action} ${plural(total, "document")} of "${edit.collection}"`)
  const progress = yield* Progress.counter(isUpdate ? "updating" : "deleting", total)
  const counts = { matched: 0, modified: 0 }
  const add = ({ matched, modified }: typeof counts) => {
    counts.matched += matched
    counts.modified += modified
    return progress(matched)
  }
  const noteIfPartial = () =>
    counts.matched === 0 || !isUpdate
      ? Effect.void
      : note(
          `at least ${plural(counts.matched, "document")} already got the update, in the order of _id; exclude them if you repeat it`
        )
  yield* Effect.gen(function* () {
    if (ids === undefined) yield* Stream.runForEach(editStored(client, edit), add)
    else yield* Stream.runForEach(editByFilter(client, edit, ids, false), add)
  }).pipe(Effect.onError(noteIfPartial))
  return counts
}, Effect.scoped)

/** Returns the `ids` of the matches if the edit takes the data path. */
const preview = Effect.fnUntraced(function* (edit: EditByFilter, { unchecked, yes }: Flags) {
  const { collection, filter } = edit
  const action = edit._tag === "UpdateDocuments" ? "update" : "delete"
  const checked = yield* listChecked(unchecked)
  if (checked.has(collection)) yield* checkWriter(collection, filter)
  const ids = checked.has(collection) ? yield* idsOf(checked, collection, filter) : undefined
  const total = ids?.length ?? (yield* (yield* Client).documents.count(collection, filter))
  if (ids !== undefined) yield* dryRun(edit, ids)
  const references = action === "delete" ? yield* Deletions.fetchReferences : []
  if (references.some(({ to }) => to === collection)) {
    const root = { collection, ids: ids ?? (yield* idsOf(checked, collection, filter)) }
    const { consequences } = yield* Deletions.follow(checked, [root])
    yield* Effect.forEach(consequences, (each) => note(Deletions.describe(each)))
  }
  return yes ? { ids, total } : yield* askForYes(action, collection, total)
})

const askForYes = (action: string, collection: string, total: number) =>
  failCommand(
    `this would ${action} ${plural(total, "document")} of ${collection}; confirm with --yes`
  )

const dryRun = Effect.fnUntraced(function* (edit: EditByFilter, ids: ReadonlyArray<string>) {
  const progress = yield* Progress.counter("checking", ids.length)
  const replies = yield* editByFilter(yield* Client, edit, ids, true).pipe(
    Stream.tap(({ matched }) => progress(matched)),
    Stream.runCollect,
    Effect.catchTag("EditRefused", ({ id, reason }) =>
      failCommand(explainRefusal(reason, id && JSON.stringify(id), "would"))
    )
  )
  if (replies.some(({ lacks }) => lacks)) yield* noteIncomplete
}, Effect.scoped)

/** Each batch of an update starts at the cursor of the previous one, so no document is updated twice. */
const editStored = ({ documents }: Client["Service"], edit: EditByFilter) =>
  Stream.paginate({} as { readonly cursor?: string }, (cursorField) =>
    Effect.map(
      documents.execute({ ...edit, limit: matchesMax, ...cursorField }, { timeout: "1 minute" }),
      (written) => {
        const { modified, next } = written
        // Unlike an update, a delete has no limit in bytes, so a short batch is the last.
        const isFull = edit._tag === "DeleteDocuments" && modified === matchesMax
        const rest = isFull ? {} : next === undefined ? undefined : { cursor: next }
        return [[written], Option.fromUndefinedOr(rest)] as const
      }
    )
  )
