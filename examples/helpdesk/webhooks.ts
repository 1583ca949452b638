/** Webhooks, out and in. `x-signature` is the HMAC of the body, with the organisation's secret. */
import { Client, db } from "distri"
import { Queue } from "distri/cluster"
import { Effect, Schema } from "effect"
import { HttpBody, HttpClient, HttpRouter, HttpServerResponse } from "effect/http"
import { createHmac } from "node:crypto"
import { Draft, Inbound, Refused } from "./api.ts"
import { Orgs, Tickets } from "./model.ts"

const sign = (secret: string, raw: string) => createHmac("sha256", secret).update(raw).digest("hex")

const Hook = Schema.Struct({
  url: Schema.String,
  raw: Schema.String,
  signature: Schema.String
})

class Hooks extends Queue.make("hooks", Hook) {}

/** Queues a webhook, if the organisation has named a URL. It is sent only if the caller's writes are stored. */
export const notify = Effect.fnUntraced(function* (ticketId: string, event: string) {
  const { orgId, number, status } = yield* db(Tickets).getOrFail(ticketId)
  const { url, secret } = yield* db(Orgs).getOrFail(orgId)
  if (url === undefined) return
  const raw = JSON.stringify({ event, ticketId, number, status })
  yield* Hooks.offer({ url, raw, signature: sign(secret, raw) })
})

/** The queue repeats a request that fails. `x-delivery` stays the same, so the receiver can tell. */
export const delivery = Hooks.consume(
  function* ({ url, raw, signature }, job) {
    const http = HttpClient.filterStatusOk(yield* HttpClient.HttpClient)
    const headers = { "x-signature": signature, "x-delivery": job.idempotencyKey }
    const body = HttpBody.text(raw, "application/json")
    yield* http.post(url, { headers, body }).pipe(Effect.timeout("10 seconds"))
  },
  { concurrency: 8 }
)

const decodeDraft = Schema.decodeEffect(Schema.fromJsonString(Draft))

/** Returns the draft in an incoming request, if its signature is right. */
export const verified = Effect.fnUntraced(function* (request: typeof Inbound.payloadSchema.Type) {
  const { secret } = yield* db(Orgs).getOrFail(request.orgId)
  const expected = sign(secret, request.raw)
  // Both sides are signed once more, so that the time of the comparison tells nothing.
  if (sign(secret, request.signature) !== sign(secret, expected))
    return yield* new Refused({ message: "The signature is wrong." })
  return yield* decodeDraft(request.raw).pipe(
    Effect.mapError(({ message }) => new Refused({ message }))
  )
})

/** A route of the gateway. It passes the body on as text, since the signature is that of its exact bytes. */
export const inbound = HttpRouter.add("POST", "/inbound/:orgId", (request) =>
  Effect.gen(function* () {
    const { orgId = "" } = yield* HttpRouter.params
    const raw = yield* request.text
    // Without this header, the call fails with `InvalidPayload`.
    const signature = request.headers["x-signature"]!
    const client = yield* Client
    // With the key, a request that is sent again opens no second ticket.
    const options = { idempotencyKey: signature }
    const opened = yield* client.call(Inbound, { orgId, raw, signature }, options)
    return HttpServerResponse.jsonUnsafe(opened)
  }).pipe(
    Effect.catchTag(["Refused", "DocumentNotFound", "InvalidPayload"], ({ message }) =>
      HttpServerResponse.json({ message }, { status: 400 })
    )
  )
)
