/** Warns of a filter or a field path that may not mean what its author expects, and stops a write by a typo (CM21). */
import { Client } from "@distri/core"
import { ifAvailable } from "@distri/core/operator/editing"
import { ListMigrations } from "@distri/features/upgrades/DataServices"
import { findMatches } from "@distri/core/operator/bulkEditing"
import type { Operators } from "@distri/store/command/Command"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import type { Query } from "@distri/store/query/Query"
import { pathsOf } from "@distri/store/update/Changes"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { note, plural } from "../terminal/Output.ts"
import { failCommand, type UserError } from "../terminal/Program.ts"
import { findMistakes, findUnknownPaths } from "./schema/filterMistakes.ts"
import { describeDocuments } from "./schema/records.ts"

const mistakesOf = Effect.fnUntraced(function* (collection: string, filter: Fields) {
  if (Object.keys(filter).length === 0) return []
  const types = yield* describeDocuments(collection)
  return types ? findMistakes(types.current, filter) : []
})

export const warnOfMistakes = (collection: string, filter: Fields) =>
  Effect.flatMap(mistakesOf(collection, filter), (all) =>
    Effect.forEach(all, ({ message }) => note(message))
  )

/** Only warns, because the field may be of an earlier release, or of the next one. */
export const warnOfPaths = Effect.fnUntraced(
  function* (collection: string, paths: ReadonlyArray<string>) {
    const types = paths.length > 0 ? yield* describeDocuments(collection) : undefined
    for (const { message } of types ? findUnknownPaths(types.current, paths) : [])
      yield* note(message)
  },
  (warning) => Effect.ignore(Effect.timeout(warning, "2 seconds"))
)

/** A node rejects a new field that the schema lacks, but an operator such as `$unset` would just do nothing. */
export const warnUpdater = (collection: string, update: Operators) =>
  warnOfPaths(collection, pathsOf(update))

/** A read must also work while the nodes that have the schema do not answer. */
export const warnReader = Effect.fnUntraced(
  function* ({ collection, filter = {}, projection, sort = [] }: Query) {
    const paths = [...sort.map(([path]) => path), ...Object.values(projection ?? {}).flat()]
    yield* warnOfPaths(collection, paths)
    yield* warnOfMistakes(collection, filter)
    const client = yield* Client
    const asking = client.call(ListMigrations, { count: false })
    const all = yield* ifAvailable(client, ListMigrations, asking)
    const status = all?.find((each) => each.collection === collection)
    if (status === undefined || status.outdated === 0 || status.documents === 0) return
    const amount = status.outdated
      ? `has ${plural(status.outdated, "outdated document")}`
      : "may have outdated documents"
    yield* note(
      `${collection} ${amount}; this command reads the stored form, whereas the program, db update and db delete see upgrades and defaults; distri migrate stores those`
    )
  },
  (warning) => Effect.ignore(Effect.timeout(warning, "2 seconds"))
)

/** For a collection on the data path. The filter of a restore also applies to the documents of its `backup`. */
export const checkWriter = Effect.fnUntraced(function* (
  collection: string,
  filter: Fields,
  backup: Stream.Stream<Document, UserError> = Stream.empty
) {
  const client = yield* Client
  const hasMatch = (condition: Fields) =>
    findMatches(client, collection, condition).pipe(
      Stream.concat(Stream.filter(backup, matcherOf(condition))),
      Stream.runHead,
      Effect.map(Option.isSome)
    )
  for (const { message, unknownPath: path } of yield* mistakesOf(collection, filter)) {
    const isNowhere = path !== undefined && !(yield* hasMatch({ [path]: { $exists: true } }))
    if (isNowhere && (yield* hasMatch(filter)))
      return yield* failCommand(
        `${message}\nno document of ${collection} has it either, so nothing was written; correct or remove that condition`
      )
    yield* note(message)
  }
})

const matcherOf = (filter: Fields): ((document: Document) => boolean) => {
  const parsed = Filter.parse(filter)
  return parsed._tag === "Filter" ? compile(parsed.node) : () => false
}
