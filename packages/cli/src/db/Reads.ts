/** `distri db ls`, `find`, `get` and `watch`. */
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { Client, DocumentNotFound, ResumeToken } from "@distri/core"
import * as Projection from "@distri/store/query/Projection"
import type { Query } from "@distri/store/query/Query"
import * as Near from "@distri/store/vector/Near"
import type { Fields } from "@distri/store/value/Value"
import { withClient } from "../terminal/Connection.ts"
import { toStdout } from "../terminal/Files.ts"
import { booleanFlag, countFlag, textFlag } from "../terminal/Flags.ts"
import { stringify } from "../values/extendedJson.ts"
import { toLines } from "../formats/jsonRecords.ts"
import {
  describe,
  formatBytes,
  formatNumber,
  JsonFlag,
  note,
  noteIgnored,
  report,
  reportAll
} from "../terminal/Output.ts"
import { print, StandardStreams } from "../terminal/Program.ts"
import * as Arguments from "./Arguments.ts"
import { warnReader } from "./filterChecks.ts"

const { consistencyOf, suggestCollection } = Arguments

export const ls = Command.make(
  "ls",
  {},
  Effect.fnUntraced(function* () {
    const collections = yield* Arguments.collections
    if (collections.length === 0)
      yield* note(`there is no collection; "distri db add" and "distri db import" create one`)
    yield* reportAll(collections, {
      COLLECTION: ({ name }) => name,
      DOCUMENTS: ({ documents }) => documents,
      SIZE: ({ bytes }) => formatBytes(bytes),
      VERSION: ({ version }) => version
    })
  })
).pipe(
  describe("Lists the collections. VERSION is the log index of the last change", "distri db ls"),
  withClient
)

const ttyDocumentsMax = 20

export const find = Command.make(
  "find",
  {
    ...Arguments.queryFlags,
    count: booleanFlag("count", "Prints only the number of matches"),
    explain: booleanFlag("explain", "Prints only the query plan and its cost")
  },
  Effect.fnUntraced(function* ({ count, explain, limit, local, ...flags }) {
    const { documents } = yield* Client
    const { query, show } = withScores(yield* Arguments.queryOf(flags))
    yield* warnReader(query)
    const options = consistencyOf(local)
    const countMatches = documents.count(query.collection, query.filter, options)
    if (count) {
      const [sort, fields] = [flags.sort.length > 0, flags.fields.length > 0]
      yield* noteIgnored({ explain, sort, fields, limit: limit !== undefined }, "with --count")
      return yield* print(String(yield* countMatches))
    }
    if (explain) {
      yield* noteIgnored({ limit: limit !== undefined }, "with --explain")
      return yield* print(stringify(yield* documents.explain(query, options)))
    }
    const isLimitedForTty = limit === undefined && (yield* StandardStreams).stdout.isTTY
    const found = Arguments.streamDocuments(
      query,
      isLimitedForTty ? ttyDocumentsMax : (limit ?? Infinity),
      options
    )
    yield* Stream.runForEach(toLines(Stream.map(found, show)), toStdout)
    if (!isLimitedForTty) return
    const total = yield* countMatches
    if (total === 0) yield* note("no document matches")
    if (total > ttyDocumentsMax)
      yield* note(
        `${ttyDocumentsMax} of ${formatNumber(total)} documents; --limit N or a pipe shows more`
      )
  }, suggestCollection)
).pipe(
  describe(
    `Prints the documents that match a filter, one per line. On a terminal, prints only the first ${ttyDocumentsMax}; in a pipe, prints all`,
    `distri db find users '{"age":{"$gte":18}}' --sort age:desc --limit 10`,
    "distri db find users --fields name,address.city | jq .name"
  ),
  withClient
)

export const get = Command.make(
  "get",
  {
    collection: Arguments.collection,
    id: Arguments.id,
    local: Arguments.local,
    rev: booleanFlag("rev", "Prints {document, rev}, with the revision for --if-rev")
  },
  Effect.fnUntraced(function* ({ collection, id, local, rev }) {
    const found = yield* (yield* Client).documents.get(collection, id, consistencyOf(local))
    if (Option.isNone(found)) return yield* new DocumentNotFound({ collection, id })
    const value = rev ? found.value : found.value.document
    yield* report(value, stringify(value, 2))
  }, suggestCollection)
).pipe(describe("Prints one document", "distri db get users u1"), withClient)

export const watch = Command.make(
  "watch",
  {
    collection: Arguments.collection,
    filter: Arguments.filter,
    from: textFlag(
      "from",
      "start|TOKEN",
      "Starts with the existing documents (start), or resumes after the event with this token. Default: now"
    ),
    limit: countFlag("limit", "Stops after N events. Default: runs until Ctrl-C")
  },
  Effect.fnUntraced(function* ({ collection, from = "now", limit = Infinity, ...flags }) {
    const filter = yield* Arguments.readFilter(collection, flags.filter)
    yield* warnReader({ collection, filter })
    const isJson = yield* JsonFlag
    const events = (yield* Client).documents.watch({
      collection,
      filter,
      // `make` only brands the string, so "start" and "now" keep their meaning.
      from: ResumeToken.make(from)
    })
    let eventCount = 0
    yield* events.pipe(
      // "ready" only marks where the changes begin, so it does not count.
      Stream.takeUntil(({ kind }) => kind !== "ready" && ++eventCount >= limit),
      Stream.runForEach((event) => {
        if (isJson) return toStdout(`${stringify(event)}\n`)
        if (event.kind === "ready") return note(`watching ${collection}`)
        if (event.kind === "initial") return toStdout(`stored   ${stringify(event.document)}\n`)
        // Shows the cause, except for an update after which the document no longer matches the filter.
        const label = event.kind === "left" && event.cause === "updated" ? "left" : event.cause
        return toStdout(
          `${label.padEnd(8)} ${stringify(event.after ?? event.before ?? { _id: event.id })}\n`
        )
      })
    )
  }, suggestCollection)
).pipe(
  describe(
    `Prints the changes of a collection as they happen. "left" marks a document that no longer matches the filter. With --json, each change has a token for --from`,
    `distri db watch orders '{"status":"open"}' --from start`
  ),
  withClient
)

/**
 * Lets `distri db find --fields` name `$score`, which no document stores (VE9).
 *
 * Returns the query to send, and the function that makes the output for each of its documents.
 */
export const withScores = (query: Query): { query: Query; show: (document: Fields) => Fields } => {
  const near = Near.parse(query.filter?.["$near"])
  const fields = query.projection && "include" in query.projection ? query.projection.include : []
  const others = fields.filter((path) => path !== "$score")
  const wanted = Projection.parse({ include: others.length > 0 ? others : ["_id"] })
  if (near._tag !== "Near" || others.length === fields.length || wanted._tag === "InvalidQuery")
    return { query, show: (document) => document }
  const isIncluded = others.some((path) => `${near.path.text}.`.startsWith(`${path}.`))
  return {
    query: { ...query, projection: { include: isIncluded ? others : [...others, near.path.text] } },
    show: (document) => ({ ...wanted.project(document), $score: Near.score(near, document) })
  }
}
