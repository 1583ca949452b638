import type { FullClient } from "@distri/core/client/Client"
import type * as Query from "@distri/core/functions/Query"
import * as JsonCodec from "@distri/core/rpc/codec/JsonCodec"
import * as Parts from "@distri/core/rpc/codec/Parts"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { onBehalfOf } from "../auth.ts"
import { event, eventsType } from "../http/exchange.ts"
import { queryDecoder, stringParameter } from "../http/parameters.ts"
import type { ApiRoute } from "../http/route.ts"
import { failureMapper, groupErrorsByStatus, jsonEncoder } from "./services.ts"

/** Serves `GET /live/NAME?payload=JSON` for a query: one event for each result. A GET, for `EventSource`. */
export const liveRoute = (client: FullClient, query: Query.Any): ApiRoute => {
  const name = query._tag
  const { error, payload, success } = Parts.of(query)
  const parameters = { payload: stringParameter("The payload, as JSON.") }
  const decodeQuery = queryDecoder(parameters)
  const { decode } = JsonCodec.fromSchemas(payload, success)
  const result = Schema.Struct({ value: success, version: Schema.Natural })
  const toJson = jsonEncoder(result)
  const onFailure = failureMapper(groupErrorsByStatus(error))
  return {
    method: "GET",
    path: `/live/${name.split("/").map(encodeURIComponent).join("/")}`,
    permissions: [{ action: "call", name }],
    decode: (_, exchange) =>
      Effect.flatMap(decodeQuery(exchange), ({ payload: text = "null" }) =>
        Effect.mapError(
          decode(new TextEncoder().encode(text), []),
          (issue) => new JsonCodec.InvalidPayload({ service: name, issue })
        )
      ),
    handle: (exchange, value) => {
      const events = client.live(query, value).pipe(
        Stream.catch((failure) => Stream.fromEffect(onFailure(failure))),
        Stream.mapEffect((each) => Effect.map(toJson(each), (json) => event(JSON.stringify(json))))
      )
      return onBehalfOf(exchange.sendStream(eventsType, events), query, exchange.user)
    },
    operation: {
      id: `live${name}`,
      tag: "services",
      summary: `Follow ${name}`,
      query: parameters,
      responses: { 200: { type: eventsType, schema: result } }
    }
  }
}
