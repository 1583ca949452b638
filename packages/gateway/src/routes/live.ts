/** Serves `GET /live/NAME?payload=JSON` for a query: one event for each result. A GET, for `EventSource`. */
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as LiveGroups from "@distri/core/client/live/LiveGroups"
import type { Outcome } from "@distri/functions/protocol/LiveService"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import * as Parts from "@distri/rpc/codec/values/Parts"
import * as Service from "@distri/rpc/service/Service"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { selectHeaders } from "../auth.ts"
import { event, eventsType, type Exchange } from "../http/exchange.ts"
import { queryDecoder, stringParameter } from "../http/parameters.ts"
import type { ApiRoute } from "../http/route.ts"
import type { ExposedQuery, Pages } from "../live/pages.ts"
import {
  describeHeaders,
  errorResponses,
  failureMapper,
  groupErrorsByStatus,
  jsonEncoder
} from "./services.ts"

export const liveRoutes = (pages: Pages): ReadonlyArray<ApiRoute> =>
  Array.from(pages.queries.values(), (exposed) => liveRoute(pages, exposed))

const liveRoute = (pages: Pages, exposed: ExposedQuery): ApiRoute => {
  const name = exposed.query._tag
  const { error, payload, success } = Parts.of(exposed.query)
  const parameters = { payload: stringParameter("The payload, as JSON.") }
  const decodeQuery = queryDecoder(parameters)
  const { decode } = JsonCodec.fromSchemas(payload, success)
  const onFailure = failureMapper(groupErrorsByStatus(error))
  const toJson = jsonEncoder(success)
  // Once for each result, however many streams get it. Its JSON is plain already unless it has marks or a null.
  const plainOf = memoize((outcome: Outcome) =>
    /null|\r/.test(outcome.json)
      ? Effect.runSync(toJson(Result.getOrThrow(LiveGroups.decode(exposed.query, outcome))))
      : outcome.json
  )
  const result = Schema.Struct({ value: success, version: Schema.Natural })
  return {
    method: "GET",
    path: `/live/${name.split("/").map(encodeURIComponent).join("/")}`,
    permissions: [{ action: "call", name }],
    admitsGuests: Service.optionsOf(exposed.query).isUserOptional === true,
    hasEvents: true,
    decode: (_, exchange) =>
      Effect.flatMap(decodeQuery(exchange), ({ payload: text = "null" }) =>
        Effect.mapError(
          decode(new TextEncoder().encode(text), []),
          (issue) => new InvalidPayload({ service: name, issue })
        )
      ),
    handle: (exchange, value) => {
      const events = eventsOf(pages, exposed, plainOf, exchange, value)
      return exchange.sendStream(
        eventsType,
        events.pipe(Stream.catch((failure) => Stream.fromEffect(onFailure(failure))))
      )
    },
    operation: {
      id: `live${name}`,
      tag: "services",
      summary: `Follow ${name}`,
      query: parameters,
      headers: describeHeaders(pages.forwardHeaders),
      responses: { 200: { type: eventsType, schema: result }, ...errorResponses(exposed.query) }
    }
  }
}

/** Subscribes as the user of `exchange`, and anew whenever a repeated login returns a different user. */
const eventsOf = (
  pages: Pages,
  exposed: ExposedQuery,
  plainOf: (outcome: Outcome) => string,
  exchange: Exchange,
  payload: unknown
) => {
  const headers = selectHeaders(pages.forwardHeaders, exchange.request.headers)
  let follow: (() => void) | undefined
  exchange.recheck = Effect.map(exchange.recheck, () => follow?.())
  return LiveGroups.latest<string, unknown, Scope.Scope>((emit) => {
    const page = pages.open<undefined>(([changed], version) => {
      const { answer } = changed!
      const outcome = exposed.conform(answer)
      emit(
        outcome.kind === "success"
          ? Result.succeed(event(`{"value":${plainOf(outcome)},"version":${version}}`))
          : (LiveGroups.decode(exposed.query, answer.kind === "broken" ? answer : outcome) as never)
      )
    })
    let current: { readonly user: string | undefined; readonly leave: () => void } | undefined
    const subscribe = (traceparent?: string) => {
      const message = exposed.messageOf(payload, exchange.user, headers, exchange.body.party)
      if (message instanceof Error) return emit(Result.fail(message))
      if (current !== undefined && current.user === message.user) return
      current?.leave()
      current = {
        user: message.user,
        leave: page.subscribe({ ...message, traceparent }, undefined)
      }
    }
    const start = Effect.map(Effect.context<never>(), (context) => {
      follow = subscribe
      subscribe(Tracing.toTraceparent(Tracing.spanOf(context)))
    })
    return Effect.acquireRelease(start, () =>
      Effect.sync(() => {
        follow = undefined
        current?.leave()
      })
    )
  })
}
