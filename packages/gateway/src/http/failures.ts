/** Hands the gateway's own defects and refusals to the node in its process, if there is one, for `distri logs`. */
import { FailureSink, type Subject } from "@distri/rpc/request/FailureSink"
import type * as Cause from "effect/Cause"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { Exchange } from "./exchange.ts"
import { Problem } from "./problem.ts"
import type { Route } from "./route.ts"

export interface About {
  readonly exchange: Exchange
  readonly params?: unknown
  readonly route?: (Pick<Route, "permissions"> & Record<"method" | "path", string>) | undefined
}

const currentSink = () =>
  Fiber.getCurrent()!.context.mapUnsafe.get(FailureSink.key) as FailureSink | undefined

/** A route is named by its pattern, since the path of a request may hold a secret. */
const subjectOf = ({ exchange: { body, payload, request }, params, route }: About): Subject => {
  const called = route?.permissions?.find(({ action }) => action === "call")?.name
  const { authorization, cookie } = request.headers
  return {
    service: called ?? (route && `${route.method} ${route.path}`),
    party: body.party,
    payload: [
      payload,
      params,
      authorization?.split(" ").at(-1),
      cookie?.split(/;\s*[^=]*=|^[^=]*=/)
    ]
  }
}

/** Logs `cause`. The client gets only a reference to it. */
export const defectProblem = Effect.fnUntraced(function* (
  random: SecureRandom["Service"],
  cause: Cause.Cause<unknown>,
  about: About
) {
  const reference = (yield* random.uuidV4()).slice(0, 8)
  const line = `the gateway failed to serve a request (${reference})`
  const sink = currentSink()
  sink?.defect(line, { ...subjectOf(about), cause, reference })
  yield* Effect.logError(line, cause)
  const where = sink === undefined ? " under" : ": distri logs"
  return new Problem(500, `the gateway failed; its log has the cause${where} ${reference}`)
})

/** These two never reach a node. The typed error of a service is no refusal, whatever its name. */
export const keepRefusal = (
  { detail: message, details: { code, error } }: Problem,
  about: About
) => {
  if (error !== undefined || (code !== "InvalidPayload" && code !== "Forbidden")) return
  const _tag = code === "Forbidden" ? "NotAuthorized" : code
  currentSink()?.refusal({ _tag, message }, subjectOf(about))
}
