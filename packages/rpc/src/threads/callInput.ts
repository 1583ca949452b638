/**
 * Gives a thread the payload and the user that an ordinary handler would get (TH14). The thread decodes what the caller
 * has sent, because a schema's `encode` need not reverse its `decode`.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Result from "effect/Result"
import * as Bytes from "effect/Bytes"
import { codecsByMode } from "../wire/bodies.ts"
import { compiledJson } from "../codec/json/compiledJson.ts"
import { jsonText } from "../codec/json/jsonText.ts"
import { bodyCodecsOf, type OnBody } from "../server/serverCodecs.ts"
import type { Request } from "../request/RequestContext.ts"
import * as Service from "../service/Service.ts"
import type { Body } from "./messages.ts"

const bodies = new WeakMap<Request, Body>()

/** The `decode` of a service's option `bytes` gets the body itself, and may change it. */
export const keepBody: OnBody = (request, { mode, params = [] }, body) =>
  void bodies.set(request, { mode, params, bytes: mode === "bytes" ? new Uint8Array(body) : body })

/** `service` is the thread's definition, and `served` the node's, which may add middleware. */
export const bodyOf = (
  service: Service.Any,
  served: Service.Any,
  request: Request,
  payload: unknown
): Effect.Effect<Body> => {
  const body = bodies.get(request)
  if (body === undefined || served.payloadSchema !== service.payloadSchema)
    return Effect.die(
      new TypeError(
        `a thread cannot decode this call of ${service._tag}; give the node and Threads.layer the same definition, and call it through a Client`
      )
    )
  if (served.middlewares.size === 0) return Effect.succeed(body)
  return Effect.map(snapshotOf(service, payload), (snapshot) => ({ ...body, snapshot }))
}

/** Empty if the schema cannot encode the payload. A copy, since a message would take all of a view's buffer along. */
const snapshotOf = (service: Service.Any, payload: unknown) =>
  Effect.match(codecsByMode.compact(service).payload.encode(payload), {
    onSuccess: (bytes) => new Uint8Array(bytes),
    onFailure: () => new Uint8Array()
  })

/** Runs on the thread. */
export const makePayloadDecoder = (service: Service.Any) => {
  const codecFor = bodyCodecsOf(service)
  return Effect.fnUntraced(function* ({ bytes, mode, params, snapshot }: Body) {
    const decoding = codecFor({ service: service._tag, mode }).decode(bytes, params)
    const payload = yield* decoding.pipe(Effect.catch(({ error }) => Effect.die(error)))
    if (snapshot === undefined || Bytes.Equivalence(snapshot, yield* snapshotOf(service, payload)))
      return payload
    throw new TypeError(
      `the thread of ${service._tag} decoded a different payload than its middleware has; do not modify the payload in middleware, and keep random values and the time out of its schema`
    )
  })
}

/** The JSON that decodes to the user in `context`. A middleware may have replaced the caller's user. */
export const userTextOf = (
  served: Service.Any,
  request: Request,
  context: Context.Context<never>
): string | undefined => {
  const { user: key } = Service.optionsOf(served)
  const user: unknown = key && Context.getOrUndefined(context, key)
  if (key === undefined || user === undefined) return undefined
  const isExact = (text: string | undefined) =>
    text !== undefined &&
    Equal.equals(Result.getOrUndefined(compiledJson(key.schema).decode(text)), user)
  if (served.middlewares.size === 0 || isExact(request.user)) return request.user
  const encoded = Result.getOrUndefined(jsonText(key.schema).encode(user))
  if (isExact(encoded)) return encoded
  throw new TypeError(
    `the schema of ${key.key} would change the user on its way from the middleware of ${served._tag} to a thread; declare all of its fields, and make encode reverse decode`
  )
}
