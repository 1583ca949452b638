/**
 * The route that calls a service of the application: `POST /api/call?service=X`, with the payload as its body.
 *
 * `as` names an account by its id or address, and `user` is the user as JSON, for a program without accounts. A node
 * logs each call with either (DA42, DA43).
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { CallError } from "@distri/rpc/calls/CallError"
import type { Client } from "@distri/core/Client"
import { NoteCallAs } from "@distri/features/admin/services/AccessServices"
import { borrowUser } from "@distri/core/operator/borrowUser"
import { isBuiltIn } from "@distri/features/monitoring/StatusServices"
import { jsonOf } from "@distri/rpc/codec/json/JsonCodec"
import { kindOfDenial } from "@distri/rpc/request/denial"
import { badRequest, bytesType, Problem, queryDecoder, type Route } from "@distri/gateway/Http"
import { type Allowed, requireCalls, requireEdits } from "./allowed.ts"
import { explainAccounts } from "./users.ts"

export const callRoutes = (client: Client["Service"], allowed: Allowed): ReadonlyArray<Route> => [
  callRoute(client, allowed)
]

const decodeCall = queryDecoder({ service: Schema.String, as: Schema.String, user: Schema.String })

const callRoute = (client: Client["Service"], allowed: Allowed): Route => ({
  method: "POST",
  path: "/api/call",
  permissions: [],
  handle: Effect.fnUntraced(function* (exchange) {
    yield* requireCalls(allowed)
    const { as, service, user: json } = yield* decodeCall(exchange)
    if (as !== undefined || json !== undefined) yield* requireEdits(allowed)
    if (service === undefined || isBuiltIn(service))
      return yield* Effect.fail(
        badRequest("the parameter service must name a service of the application")
      )
    if (as !== undefined && json !== undefined)
      return yield* Effect.fail(badRequest("as and user both name the user; leave one out"))
    const body = yield* exchange.body.read()
    const reply = yield* Effect.gen(function* () {
      const user =
        as === undefined
          ? yield* namedUser(client, service, json)
          : yield* explainAccounts(borrowUser(client, as, service))
      return yield* Effect.mapError(client.sendData(body, service, { user }), explain(allowed))
    }).pipe(Effect.scoped)
    yield* exchange.send(200, bytesType, reply)
  })
})

const hasId = Schema.is(Schema.Struct({ id: Schema.String }))

const namedUser = Effect.fnUntraced(function* (
  { call }: Client["Service"],
  service: string,
  json: string | undefined
) {
  if (json === undefined) return undefined
  const advice = `write a JSON object with an id, such as {"id":"ada"}`
  const user = yield* Effect.mapError(jsonOf(json), (issue) =>
    badRequest(`user: ${issue}; ${advice}`)
  )
  if (!hasId(user)) return yield* Effect.fail(badRequest(`user: ${advice}`))
  yield* call(NoteCallAs, { service, user: user.id })
  return user
})

/** Each problem keeps the status and the code that the gateway would give it. */
const explain = (allowed: Allowed) => (error: CallError) => {
  const { _tag: code, message } = error
  switch (error._tag) {
    case "ServiceNotFound":
      return new Problem(404, message)
    // `sendData` fails with this error if the service takes or returns a stream.
    case "VersionMismatch":
      return badRequest(`${message}; "distri call" can call a service with streams`)
    case "ServiceError":
      return new Problem(409, message, { code, error: error.error })
    // Never 401, which would log the operator out of the dashboard when the session of a user has ended.
    case "NotAuthorized":
      return new Problem(
        403,
        kindOfDenial(error.reason) === "NoUser"
          ? `${error.service} needs a user, and the call has none; ${allowed.edits ? 'choose one in "Call as"' : "to call as one, start the dashboard with the option allowEdits"}`
          : message,
        { code }
      )
    case "ServiceFailed":
      // In development, the text of the defect follows the reference.
      return withReference(new Problem(500, message, { code }), error.reference.split(":")[0]!)
    default:
      return error
  }
}

const withReference = (problem: Problem, reference: string): Problem =>
  Object.assign(problem, { json: JSON.stringify({ ...problem.details, reference }) })
