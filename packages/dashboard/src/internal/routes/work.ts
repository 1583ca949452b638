/**
 * The routes that show and steer runs, jobs and held messages. Each passes its parameter `payload`, which is
 * JSON, to the service of its name: `GET /api/distri/ListRuns?payload={}`.
 */
import type { Client } from "@distri/core/client/Client"
import {
  DescribeRun,
  ListJobs,
  ListRuns,
  ListSchedules,
  SteerJobs,
  SteerMessage,
  SteerQueue,
  SteerRun,
  SteerSchedule
} from "@distri/core/cloud/workflows/WorkflowServices"
import { badRequest, queryDecoder, type Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { type Allowed, requireCalls } from "./allowed.ts"

const reading = [ListRuns, DescribeRun, ListJobs, ListSchedules]
const steering = [SteerRun, SteerMessage, SteerJobs, SteerQueue, SteerSchedule]

export type ReadingService = (typeof reading)[number]
export type SteeringService = (typeof steering)[number]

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
