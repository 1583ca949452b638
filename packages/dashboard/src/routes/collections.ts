/** The routes that read a collection: a page of documents, the plan of a query, and live changes. */
import type { Client } from "@distri/core/Client"
import { checkDocuments } from "@distri/core/operator/editing"
import {
  badRequest,
  event,
  eventsType,
  type Exchange,
  queryDecoder,
  type Route
} from "@distri/gateway/Http"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Change } from "../protocol/api.ts"
import { parseObject, stringify } from "../protocol/documentJson.ts"
import { mask, namesIn, refuseSecrets } from "../protocol/secrets.ts"
import { readingRoute } from "./readingRoute.ts"

/** Reads at this consistency level need no leader, so the page works during an outage. */
const consistency = "session"
const pageSize = 10
const tablePageSize = 25
const bufferedChangesMax = 8
const summaryMaxLength = 300

export const collectionRoutes = (client: Client["Service"]): ReadonlyArray<Route> => [
  readingRoute("documents", (exchange) => sendPage(client, exchange)),
  readingRoute("explain", (exchange) =>
    parametersOf(exchange).pipe(
      Effect.flatMap(({ query }) => client.documents.explain(query, { consistency })),
      Effect.flatMap((plan) => exchange.sendJson(JSON.stringify(plan)))
    )
  ),
  readingRoute("changes", (exchange) => sendChanges(client, exchange))
]

/** For a table, the page is longer, and names the documents that do not fit their schema. */
const sendPage = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const { cursor, isTable, query } = yield* parametersOf(exchange)
  const { collection } = query
  const limit = isTable ? tablePageSize : pageSize
  const { found, next = null } = yield* client.documents.read(query, { consistency, cursor, limit })
  const stored = found.map(({ document }) => document)
  const page = { documents: stored.map((document) => mask(collection, document)), next }
  if (!isTable) return yield* exchange.sendJson(stringify(page))
  const misfits = yield* checkDocuments(client, collection, stored)
  yield* exchange.sendJson(stringify({ ...page, misfits: misfits.map(({ position }) => position) }))
})

const sendChanges = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const { collection, filter } = (yield* parametersOf(exchange)).query
  const masked = (fields: Fields | undefined) => fields && mask(collection, fields)
  const events = client.documents.watch({ collection, filter }).pipe(
    // The page shows only the latest changes, so the buffer drops older ones.
    Stream.buffer({ capacity: bufferedChangesMax, strategy: "sliding" }),
    Stream.throttle({ cost: () => 1, units: 1, duration: "250 millis" }),
    Stream.mapArrayEffect((batch) =>
      Effect.map(Clock.currentTimeMillis, (atMs) => {
        // Skips the watch's `ready` event, which is not a change and so has no `cause`.
        const changes = batch
          .filter((change) => "cause" in change)
          .map(({ after, before, cause, id }): Change => ({
            atMs,
            id,
            cause,
            summary: summarize(masked(before), masked(after))
          }))
        return [event(JSON.stringify(changes))] as const
      })
    )
  )
  yield* exchange.sendStream(eventsType, events)
}, Effect.withTracerEnabled(false))

const decodeQuery = queryDecoder({
  collection: Schema.String,
  filter: Schema.String,
  cursor: Schema.String,
  sort: Schema.String,
  table: Schema.String
})

const parametersOf = Effect.fnUntraced(function* (exchange: Exchange) {
  const { collection = "", cursor, sort = "", table, ...given } = yield* decodeQuery(exchange)
  const filter = yield* parseFilter(given.filter ?? "{}")
  // As in `-createdAt`, for descending.
  const [path, direction] = sort.startsWith("-") ? [sort.slice(1), -1 as const] : [sort, 1 as const]
  yield* refuseSecrets(collection, [...namesIn(filter), path])
  const query = { collection, filter, ...(path !== "" && { sort: [[path, direction] as const] }) }
  return { query, cursor, isTable: table !== undefined }
})

const parseFilter = (text: string) =>
  Effect.mapError(parseObject(text), (issue) =>
    badRequest(
      `the filter is invalid (${issue}); write JSON like {"age":{"$gt":30},"joined":{"$gte":{"$date":"2026-01-31"}}}`
    )
  )

const show = (value: Value | undefined) => (value === undefined ? "none" : stringify(value))

/** Lists the changed fields, as in `age: 30 → 31`. For an added or deleted document: `age: 30`. */
const summarize = (before: Fields | undefined, after: Fields | undefined) =>
  Object.keys({ ...before, ...after })
    .flatMap((name) => {
      const values = [before, after].flatMap((fields) => (fields ? show(fields[name]) : []))
      return name === "_id" || values[0] === values[1] ? [] : `${name}: ${values.join(" → ")}`
    })
    .join(", ")
    .slice(0, summaryMaxLength)
