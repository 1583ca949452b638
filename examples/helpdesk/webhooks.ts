/** Webhooks, out and in. `x-signature` is the HMAC of the body, with the organisation's secret. */
import { Client, db } from "distri"
import { Queue } from "distri/cluster"
import { Effect, Schema } from "effect"
import { HttpBody, HttpClient, HttpRouter, HttpServerResponse } from "effect/http"
import { createHmac } from "node:crypto"
import { Draft, Inbound, Refused } from "./api.ts"
import { Orgs, Tickets } from "./model.ts"

const { String, Struct } = Schema
class Hooks extends Queue.make("hooks", Struct({ url: String, raw: String, signature: String })) {}
const sign = (secret: string, raw: string) => createHmac("sha256", secret).update(raw).digest("hex")

export const notify = Effect.fnUntraced(function* (ticketId: string, event: string) {
  const { orgId, number, status } = yield* db(Tickets).getOrFail(ticketId)
  const { url, secret } = yield* db(Orgs).getOrFail(orgId)
  const raw = JSON.stringify({ event, ticketId, number, status })
  if (url !== undefined) yield* Hooks.offer({ url, raw, signature: sign(secret, raw) })
})

export const delivery = Hooks.consume(
  function* ({ url, raw, signature }, job) {
    const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
    const headers = { "x-signature": signature, "x-delivery": job.id }
    const body = HttpBody.text(raw, "application/json")
    yield* Effect.timeout(http.post(url, { headers, body }), "10 seconds")
  },
  { concurrency: 8 }
)

export const verified = Effect.fnUntraced(function* (request: typeof Inbound.payloadSchema.Type) {
  const { orgId, raw, signature } = request
  const { secret } = yield* db(Orgs).getOrFail(orgId)
  // Both sides are signed once more, so that the time of the comparison tells nothing.
  if (sign(secret, signature) !== sign(secret, sign(secret, raw)))
    return yield* new Refused({ message: "The signature is wrong." })
  const draft = Schema.decodeEffect(Schema.fromJsonString(Draft))(raw)
  return { ...(yield* Effect.mapError(draft, ({ message }) => new Refused({ message }))), orgId }
})

export const inbound = HttpRouter.add("POST", "/inbound/:orgId", (request) =>
  Effect.gen(function* () {
    const { orgId = "" } = yield* HttpRouter.params
    const payload = { orgId, raw: yield* request.text, signature: request.headers["x-signature"]! }
    const once = { idempotencyKey: payload.signature }
    return HttpServerResponse.jsonUnsafe(yield* (yield* Client).call(Inbound, payload, once))
  }).pipe(
    Effect.catchTag(["Refused", "DocumentNotFound", "InvalidPayload"], ({ message }) =>
      HttpServerResponse.json({ message }, { status: 400 })
    )
  )
)
