/** The route that lists the failures of all nodes: `GET /api/failures?search=3f9a1c07`. */
import type { Client } from "@distri/core/Client"
import { gatherFailures } from "@distri/core/operator/gatherFailures"
import { queryDecoder, type Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

const text = Schema.optionalKey(Schema.String)

/** `after` has the `cursors` of the previous response, as JSON. */
const decodeQuery = queryDecoder({
  search: text,
  service: text,
  user: text,
  kind: text,
  node: text,
  after: Schema.optionalKey(Schema.fromJsonString(Schema.Record(Schema.String, Schema.String)))
})

/** As many as the page shows. */
const limit = 200

export const failureRoutes = (client: Client["Service"]): ReadonlyArray<Route> => [
  {
    method: "GET",
    path: "/api/failures",
    permissions: [],
    handle: Effect.fnUntraced(function* (exchange) {
      const query = yield* decodeQuery(exchange)
      yield* exchange.sendJson(JSON.stringify(yield* gatherFailures(client, { ...query, limit })))
    })
  }
]
