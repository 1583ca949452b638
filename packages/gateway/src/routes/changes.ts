/**
 * Serves `GET /collections/NAME/changes` as Server-Sent Events. The id of an event is its resume token, so a
 * client that reconnects with `Last-Event-ID`, to any gateway, misses no change (GW6). The events `initial`
 * and `undecodable` have no event id.
 */
import type { Client } from "@distri/core/Client"
import { type ChangeEvent, ResumeToken } from "@distri/database/protocol/Documents"
import { WatchedChange } from "@distri/database/protocol/WatchPoll"
import { Watch } from "@distri/database/protocol/WatchService"
import { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { permissionsTo, type Rules } from "../collections/rules.ts"
import { event, eventsType } from "../http/exchange.ts"
import { queryDecoder, stringParameter } from "../http/parameters.ts"
import type { Failure } from "../http/problem.ts"
import type { ApiRoute } from "../http/route.ts"
import { toJson } from "../storedTypes.ts"
import type { DocumentJson } from "./documentJson.ts"
import { describeStored } from "./documentSchemas.ts"

export const filterParameter = { filter: stringParameter('A filter as JSON: `{"done":false}`.') }

const parameters = {
  ...filterParameter,
  from: stringParameter(
    "`now` (default), `start` for the existing documents first, or the id of an event."
  )
}
const decodeQuery = queryDecoder(parameters)

export const changesRoute = (
  client: Client["Service"],
  { checkRead, definition }: Rules,
  json: DocumentJson
): ApiRoute => {
  const { collection: name } = definition
  const collection = client.collection(definition)

  const formatEvent = Effect.fnUntraced(function* (change: ChangeEvent<{ readonly _id: string }>) {
    if (change.kind === "ready") return event(toJson(change), { id: change.token })
    if (change.kind === "initial")
      return event(toJson({ ...change, document: yield* json.encode(change.document) }))
    const before = change.before && (yield* json.encode(change.before))
    const after = change.after && (yield* json.encode(change.after))
    return event(toJson({ ...change, before, after }), { id: change.token })
  })

  /** Emits `undecodable` for a document that fails the schema, so that the client can drop its old copy. */
  const watch = (filter: Fields, from: ResumeToken) =>
    Stream.callback<string, Failure>(
      (queue) => {
        const onUndecodable = ({ id }: { readonly id: string }) =>
          Effect.asVoid(Queue.offer(queue, event(toJson({ kind: "undecodable", id }))))
        let isReady = from !== "now" && from !== "start"
        const format = (change: ChangeEvent<{ readonly _id: string }>) => {
          // An id without data moves `Last-Event-ID`, and is no event to the page.
          if (change.kind === "ready" && isReady) return Effect.succeed(`id: ${change.token}\n\n`)
          isReady ||= change.kind === "ready"
          return formatEvent(change)
        }
        return collection
          .watch({ filter: filter as never, from, onUndecodable, progress: true })
          .pipe(Stream.mapEffect(format), Stream.runIntoQueue(queue))
      },
      { bufferSize: 1 }
    )

  /**
   * Validates the resume token with one poll, and emits an SSE comment. The HTTP status is sent with the
   * first output, so the comment lets the client see it before the next change.
   */
  const confirmResume = (filter: Fields, after: ResumeToken) =>
    client.call(Watch, { collection: name, filter, after, limit: 1 }).pipe(
      Effect.as([": resumed\n\n"]),
      // If the token has expired on this node, another may still have the changes. The watch tries each.
      Effect.catchTag("ResumeExpired", () => Effect.succeed([])),
      Stream.fromIterableEffect
    )

  return {
    method: "GET",
    path: `/collections/${name}/changes`,
    permissions: permissionsTo("read", name),
    hasEvents: true,
    // Tracing is off, because each poll of the watch would add a span to the request's trace.
    handle: Effect.fnUntraced(function* (exchange) {
      const query = yield* decodeQuery(exchange)
      const filter = yield* json.decodeFilter(query.filter)
      yield* checkRead({ filter })
      const from = ResumeToken.make(exchange.header("last-event-id") || (query.from ?? "now"))
      const events = watch(filter, from)
      const isResuming = from !== "now" && from !== "start"
      yield* exchange.sendStream(
        eventsType,
        isResuming ? Stream.concat(confirmResume(filter, from), events) : events
      )
    }, Effect.withTracerEnabled(false)),
    operation: {
      id: `${name}.changes`,
      tag: name,
      summary: "Follow changes",
      query: parameters,
      headers: { "Last-Event-ID": stringParameter("Resumes after this event. Overrides `from`.") },
      responses: {
        200: { type: eventsType, schema: eventSchemaOf(describeStored(definition.document)) }
      }
    }
  }
}

const eventSchemaOf = (document: Schema.Top) =>
  Schema.Union([
    Schema.Struct({
      ...WatchedChange.fields,
      before: Schema.optionalKey(document),
      after: Schema.optionalKey(document)
    }),
    Schema.Struct({ kind: Schema.Literal("initial"), id: Schema.String, document, rev: LogIndex }),
    Schema.Struct({ kind: Schema.Literal("undecodable"), id: Schema.String }),
    Schema.Struct({ kind: Schema.Literal("ready"), token: ResumeToken })
  ])
