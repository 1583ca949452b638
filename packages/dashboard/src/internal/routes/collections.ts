/** The routes that read a collection: a page of documents, the plan of a query, and live changes. */
import type { Client } from "@distri/core/client/Client"
import { jsonOf } from "@distri/core/rpc/codec/JsonCodec"
import {
  badRequest,
  event,
  eventsType,
  type Exchange,
  parseDate,
  queryDecoder,
  type Route
} from "@distri/gateway/Http"
import { isFields } from "@distri/store/value/Compare"
import { fromJson, toJson } from "@distri/store/value/Json"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import type { Change } from "../api.ts"

/** Reads at this consistency level need no leader, so the page works during an outage. */
const consistency = "session"
const pageSize = 10
const bufferedChangesMax = 8
const summaryMaxLength = 300

export const collectionRoutes = ({ documents }: Client["Service"]): ReadonlyArray<Route> => [
  route(
    "documents",
    Effect.fnUntraced(function* (exchange) {
      const { cursor, ...query } = yield* parametersOf(exchange)
      const { found, next = null } = yield* documents.read(query, {
        consistency,
        cursor,
        limit: pageSize
      })
      yield* exchange.sendJson(
        stringify({ documents: found.map(({ document }) => document), next })
      )
    })
  ),
  route(
    "explain",
    Effect.fnUntraced(function* (exchange) {
      const { collection, filter } = yield* parametersOf(exchange)
      yield* exchange.sendJson(
        JSON.stringify(yield* documents.explain({ collection, filter }, { consistency }))
      )
    })
  ),
  route(
    "changes",
    Effect.fnUntraced(function* (exchange) {
      const { collection, filter } = yield* parametersOf(exchange)
      const events = documents.watch({ collection, filter }).pipe(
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
                summary: summarize(before, after)
              }))
            return [event(JSON.stringify(changes))] as const
          })
        )
      )
      yield* exchange.sendStream(eventsType, events)
    }, Effect.withTracerEnabled(false))
  )
]

/** A GET route that requires a login, but no particular permission. */
const route = (name: string, handle: Route["handle"]): Route => ({
  method: "GET",
  path: `/api/${name}`,
  permissions: [],
  handle
})

const decodeQuery = queryDecoder({
  collection: Schema.String,
  filter: Schema.String,
  cursor: Schema.String
})

const parametersOf = Effect.fnUntraced(function* (exchange: Exchange) {
  const { collection = "", cursor, filter = "{}" } = yield* decodeQuery(exchange)
  return { collection, cursor, filter: yield* parseFilter(filter) }
})

/** Like `toJson`, but writes a date as text, not as a number: `{"$date":"2026-01-31T12:00:00.000Z"}`. */
const stringify = (value: Value) =>
  JSON.stringify(toJson(value), (name, member) =>
    name === "$date" ? new Date(member).toISOString() : member
  )

/** Parses a filter in which dates may be written as `stringify` writes them. */
const parseFilter = Effect.fnUntraced(
  function* (text: string) {
    // The pattern cannot match inside a JSON string, where the quotes would be escaped. An invalid date
    // becomes null, which `fromJson` rejects.
    const withMillis = text.replaceAll(
      /\{\s*"\$date"\s*:\s*"([^"]*)"/g,
      (_, date: string) => `{"$date":${parseDate(date)?.getTime() ?? null}`
    )
    const parsed = fromJson(yield* jsonOf(withMillis))
    if (parsed._tag !== "Value") return yield* Effect.fail(parsed.issue)
    return isFields(parsed.value) ? parsed.value : yield* Effect.fail("it is not an object")
  },
  Effect.mapError((issue) =>
    badRequest(
      `the filter is invalid (${issue}); write JSON like {"age":{"$gt":30},"joined":{"$gte":{"$date":"2026-01-31"}}}`
    )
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
