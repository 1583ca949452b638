/** The routes that call a service of the application. */
import type { Client } from "@distri/core/client/Client"
import { isBuiltIn } from "@distri/core/cloud/PublicServices"
import { badRequest, bytesType, Problem, queryDecoder, type Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { type Allowed, requireCalls } from "./allowed.ts"

export const callRoutes = (client: Client["Service"], allowed: Allowed): ReadonlyArray<Route> => [
  callRoute(client, allowed)
]

const decodeCall = queryDecoder({ service: Schema.String })

const callRoute = ({ sendData }: Client["Service"], allowed: Allowed): Route => ({
  method: "POST",
  path: "/api/call",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    yield* requireCalls(allowed)
    const { service } = yield* decodeCall(exchange)
    if (service === undefined || isBuiltIn(service))
      return yield* Effect.fail(
        badRequest("the parameter service must name a service of the application")
      )
    const reply = yield* sendData(yield* exchange.body.read(), service).pipe(
      Effect.catchTags({
        ServiceNotFound: ({ message }) => Effect.fail(new Problem(404, message)),
        // `sendData` fails with this error if the service takes or returns a stream.
        VersionMismatch: ({ message }) =>
          Effect.fail(badRequest(`${message}; "distri call" can call a service with streams`))
      })
    )
    yield* exchange.send(200, bytesType, reply)
  })
})
