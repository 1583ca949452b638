/**
 * The routes that report the cloud's status, and inject a fault. `permissions: []` requires a
 * login, but no particular permission.
 */
import { Problem, queryDecoder, type Route } from "@distri/gateway/Http"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Supervisor } from "../protocol/Supervisor.ts"
import type { Status } from "../protocol/api.ts"
import type { Sampler } from "../overview/sampler.ts"
import type { Allowed } from "./allowed.ts"

export const statusRoute = (
  sampleStatus: Sampler,
  allowed: Allowed,
  supervisor: Supervisor["Service"] | undefined
): Route => ({
  method: "GET",
  path: "/api/status",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    const status: Status = {
      ...(yield* sampleStatus),
      allowsCalls: allowed.calls,
      allowsEdits: allowed.edits,
      supervisor: supervisor?.status()
    }
    yield* exchange.sendJson(JSON.stringify(status))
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
    // The dashboard stops with the cloud, but its server finishes this request first.
    yield* resize(Number(count))
    yield* exchange.sendJson(JSON.stringify(status()))
  })
})
