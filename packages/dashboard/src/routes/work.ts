/**
 * The routes that show and steer runs, jobs and held messages. Each passes its parameter `payload`, which is
 * JSON, to the service of its name: `GET /api/distri/ListRuns?payload={}`.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Client } from "@distri/core/Client"
import { badRequest, queryDecoder, type Route } from "@distri/gateway/Http"
import { type Allowed, requireCalls } from "./allowed.ts"
import {
  reading,
  type ReadingService,
  steering,
  type SteeringService
} from "../protocol/workServices.ts"

const decodeQuery = queryDecoder({ payload: Schema.String })

export const workRoutes = (client: Client["Service"], allowed: Allowed): ReadonlyArray<Route> => {
  const route = (method: "GET" | "POST", service: ReadingService | SteeringService): Route => {
    // A misspelt field must not widen an action: without `id`, `SteerJobs` acts on all failed jobs.
    const decodePayload = Schema.decodeUnknownEffect(
      Schema.fromJsonString(Schema.toCodecJson(service.payloadSchema)),
      { onExcessProperty: "error" }
    )
    return {
      method,
      path: `/api/${service._tag}`,
      permissions: [],
      handle: Effect.fnUntraced(function* (exchange) {
        if (method === "POST") yield* requireCalls(allowed)
        const { payload = "{}" } = yield* decodeQuery(exchange)
        const decoded = yield* Effect.mapError(decodePayload(payload), ({ message }) =>
          badRequest(message)
        )
        yield* exchange.sendJson(JSON.stringify((yield* client.call(service, decoded)) ?? null))
      })
    }
  }
  return [
    ...reading.map((service) => route("GET", service)),
    ...steering.map((service) => route("POST", service))
  ]
}
