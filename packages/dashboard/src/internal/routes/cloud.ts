/**
 * The routes that report the cloud's status, call a service, and inject a fault. `permissions: []` requires a
 * login, but no particular permission.
 */
import type { Client } from "@distri/core/client/Client"
import { isBuiltIn } from "@distri/core/cloud/PublicServices"
import { badRequest, bytesType, Problem, queryDecoder, type Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Supervisor } from "../../Supervisor.ts"
import type { Status } from "../api.ts"
import type { Sampler } from "../sampler.ts"

export const statusRoute = (
  sampleStatus: Sampler,
  allowsCalls: boolean,
  supervisor: Supervisor["Service"] | undefined
): Route => ({
  method: "GET",
  path: "/api/status",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    const status: Status = {
      ...(yield* sampleStatus),
      allowsCalls,
      supervisor: supervisor?.status()
    }
    yield* exchange.sendJson(JSON.stringify(status))
  })
})

export const readOnly = new Problem(
  403,
  "this dashboard is read-only; start it with the option allowCalls"
)

const decodeCall = queryDecoder({ service: Schema.String })

export const callRoute = ({ sendData }: Client["Service"], allowsCalls: boolean): Route => ({
  method: "POST",
  path: "/api/call",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    if (!allowsCalls) return yield* Effect.fail(readOnly)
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

const decodeFault = queryDecoder({ node: Schema.String, action: Schema.String })

/** Performs an action on a node's process, if the supervisor currently offers that action for it. */
export const faultRoute = ({ perform, status }: Supervisor["Service"]): Route => ({
  method: "POST",
  path: "/api/fault",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    const query = yield* decodeFault(exchange)
    const nodeProcess = status().processes.find(({ name }) => name === query.node)
    const action = nodeProcess?.actions.find((offered) => offered === query.action)
    if (nodeProcess === undefined || action === undefined)
      return yield* Effect.fail(
        new Problem(
          409,
          `cannot ${query.action} ${query.node}: it is ${nodeProcess?.state ?? "unknown"}`
        )
      )
    yield* Effect.uninterruptible(perform(nodeProcess.name, action))
    yield* exchange.sendJson(JSON.stringify(status()))
  })
})

const decodeResize = queryDecoder({ count: Schema.String })

/** Changes the number of nodes to the one that the supervisor offers. */
export const resizeRoute = ({ resize, status }: Supervisor["Service"]): Route => ({
  method: "POST",
  path: "/api/resize",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    const { count } = yield* decodeResize(exchange)
    if (resize === undefined || Number(count) !== status().otherCount)
      return yield* Effect.fail(new Problem(409, `cannot change to ${count} nodes now`))
    // The reply goes first, since the dashboard stops with the cloud.
    yield* Effect.ensuring(exchange.sendJson(JSON.stringify(status())), resize(Number(count)))
  })
})
