/** `distri db index`: the indexes of a collection, and the builds that add them. */
import { type BuildStatus, Client, IndexBuilds, IndexNotFound } from "@distri/core"
import type { IndexSchema, UserOperation } from "@distri/store/command/Command"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { withClient } from "../terminal/Connection.ts"
import { booleanFlag, optionalArgument, splitList, textFlag } from "../terminal/Flags.ts"
import { describe, formatNumber, note, plural, reportAll } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { suggestCollection } from "./Arguments.ts"
import { warnOfPaths } from "./filterChecks.ts"

export const index = Command.make(
  "index",
  {
    collection: optionalArgument(
      "COLLECTION",
      "The name of the collection. Without it, lists the index builds of all collections"
    ),
    fields: optionalArgument("FIELDS", "Creates an index on these fields, separated by commas"),
    name: textFlag("name", "NAME", "The name of the new index. Default: derived from its fields"),
    unique: booleanFlag("unique", "Creates a unique index, which rejects duplicate values"),
    indexToDrop: textFlag("drop", "NAME", "Deletes this index"),
    expires: textFlag(
      "expires",
      "FIELD",
      "Sets a TTL: deletes each new or existing document once the date in this field has passed. '' removes the TTL"
    ),
    cancel: booleanFlag(
      "cancel",
      "Cancels the collection's index build, or dismisses a failed build"
    )
  },
  Effect.fnUntraced(function* ({ cancel, collection, expires, fields, indexToDrop, name, unique }) {
    const lacksFields = fields === undefined && (unique || name !== undefined)
    const isMongoSyntax = fields !== undefined && /[{:]/.test(fields) // such as {city:1}
    if (lacksFields || isMongoSyntax)
      return yield* failCommand(
        `name the fields of the new index, as in: distri db index ${collection ?? "users"} city,age`
      )
    if (collection === undefined)
      return yield* cancel || (indexToDrop ?? expires) !== undefined
        ? failCommand(`name the collection; "distri db index" lists the builds`)
        : listBuilds
    if (cancel && (fields ?? indexToDrop) !== undefined)
      return yield* failCommand("give --cancel without FIELDS and --drop")
    if (expires !== undefined && (cancel || (fields ?? indexToDrop) !== undefined))
      return yield* failCommand("give --expires without FIELDS, --drop and --cancel")
    yield* warnOfPaths(collection, splitList(fields ?? expires ?? "").filter(Boolean))
    if (cancel) yield* cancelBuild(collection)
    else if (expires !== undefined) yield* setExpiry(collection, expires)
    else if (fields !== undefined) {
      const defaultName = `by_${fields.replaceAll(/\W+/g, "_")}`.slice(0, 64)
      const created = { name: name ?? defaultName, keys: splitList(fields), unique }
      yield* indexToDrop === undefined
        ? build({ _tag: "CreateIndex", collection, index: created })
        : replace(collection, indexToDrop, created)
    } else if (indexToDrop !== undefined) yield* drop(collection, indexToDrop)
    yield* listIndexes(collection)
  }, suggestCollection)
).pipe(
  describe(
    "Lists, creates and deletes indexes, and lists and cancels their builds. An index on a large collection is built in the background, and the build continues after Ctrl-C",
    "distri db index users",
    "distri db index users email --unique",
    "distri db index users --drop by_email",
    "distri db index sessions --expires until",
    "distri db index",
    "distri db index users --cancel"
  ),
  withClient
)

/** A small collection is indexed by one write, which may take longer than the default timeout. */
const getDocuments = Effect.map(Client, ({ documents }) => ({
  ...documents,
  execute: (operation: UserOperation) => documents.execute(operation, { timeout: "1 minute" })
}))

const getBuilds = Effect.flatMap(getDocuments, ({ builds }) => builds())

const buildOf = (collection: string) =>
  Effect.map(getBuilds, (builds) => builds.find((each) => each.collection === collection))

const definitionOf = (collection: string) =>
  Effect.flatMap(getDocuments, ({ describe }) => describe(collection))

const build = Effect.fnUntraced(function* (operation: IndexBuilds.Operation) {
  const documents = yield* getDocuments
  const command = `distri db index ${operation.collection}`
  let hasBegun = false
  const wait = Effect.flatMap(Progress.line, (show) =>
    IndexBuilds.run(documents, operation, {
      onProgress: (status) =>
        Effect.sync(() => {
          hasBegun = true
          show(`building: ${progressOf(status)}`)
        })
    })
  )
  yield* Effect.onInterrupt(Effect.scoped(wait), () =>
    note(
      hasBegun
        ? `the build goes on; "${command}" shows it, and "${command} --cancel" cancels it`
        : `the index may still be created; "${command}" shows it`
    )
  )
})

/** Replaces an index atomically: the old one serves until the new one is whole. */
const replace = Effect.fnUntraced(function* (
  collection: string,
  dropped: string,
  created: typeof IndexSchema.Type
) {
  const { indexes, ...options } = yield* definitionOf(collection)
  const kept = indexes.filter(({ name }) => name !== dropped)
  if (kept.length === indexes.length)
    return yield* new IndexNotFound({ collection, index: dropped })
  const running = yield* buildOf(collection)
  // The same command again joins its own build.
  if (running?.indexes.join() !== created.name) yield* noteCancelled(running)
  yield* build({ _tag: "AlterCollection", collection, ...options, indexes: [...kept, created] })
})

const setExpiry = Effect.fnUntraced(function* (collection: string, expires: string) {
  const definition = yield* definitionOf(collection)
  const running = yield* buildOf(collection)
  // The same command again joins its own build.
  if (running?.expires !== expires || running.indexes.length > 0) yield* noteCancelled(running)
  const { expires: _, ...rest } = definition
  yield* build({ _tag: "AlterCollection", collection, ...rest, ...(expires !== "" && { expires }) })
})

const drop = Effect.fnUntraced(function* (collection: string, name: string) {
  const running = yield* buildOf(collection)
  yield* (yield* getDocuments).execute({ _tag: "DeleteIndex", collection, index: name })
  yield* noteCancelled(running)
})

/** Stores the present definition again, which discards the build. */
const cancelBuild = Effect.fnUntraced(function* (collection: string) {
  // Read first: if the build ends in between, the write undoes it.
  const definition = yield* definitionOf(collection)
  const running = yield* buildOf(collection)
  if (running === undefined) return yield* failCommand(`${collection} has no build to cancel`)
  yield* (yield* getDocuments).execute({ _tag: "AlterCollection", collection, ...definition })
  yield* noteCancelled(running)
})

const noteCancelled = (status: BuildStatus | undefined) =>
  status === undefined || status.failure !== undefined
    ? Effect.void
    : note(`cancelled the build of ${subjectOf(status)}`)

const listIndexes = Effect.fnUntraced(function* (collection: string) {
  const status = yield* buildOf(collection)
  const definition = yield* definitionOf(collection)
  yield* reportAll([{ name: "_id", keys: ["_id"], unique: true }, ...definition.indexes], {
    INDEX: (one) => one.name,
    FIELDS: (one) => one.keys.join(", "),
    UNIQUE: (one) => (one.unique ? "yes" : "no")
  })
  if (definition.expires !== undefined) yield* note(`documents expire by "${definition.expires}"`)
  if (status !== undefined) yield* note(`the build of ${subjectOf(status)} ${stateOf(status)}`)
})

const listBuilds = Effect.gen(function* () {
  const builds = (yield* getBuilds) ?? []
  if (builds.length === 0)
    yield* note(`no index is being built; "distri db index COLLECTION" lists those that exist`)
  yield* reportAll(
    builds.map(({ failure, ...status }) => ({
      ...status,
      ...(failure !== undefined && { failure: { ...failure, message: failure.message } })
    })),
    {
      COLLECTION: ({ collection }) => collection,
      BUILD: subjectOf,
      STATE: ({ failure, ...status }) =>
        failure === undefined ? progressOf(status) : `failed: ${failure.message}`
    }
  )
})

const subjectOf = ({ expires, indexes }: Pick<BuildStatus, "expires" | "indexes">) =>
  [...indexes, ...(expires === undefined ? [] : [`expires: ${expires ?? "none"}`])].join(", ")

const progressOf = ({ done, total }: Pick<BuildStatus, "done" | "total">) =>
  `${formatNumber(done)} of ${plural(total, "document")} (${Math.floor((100 * done) / Math.max(1, total))} %)`

const stateOf = (status: BuildStatus) =>
  status.failure === undefined
    ? `is at ${progressOf(status)}`
    : `has failed: ${status.failure.message}`
