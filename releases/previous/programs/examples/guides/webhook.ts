/** The incoming webhook of docs/guides/routes.md. */
import { Client, Collection, db, Mutation } from "distri"
import { App } from "distri/app"
import { Config, Effect, Redacted, Schema } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { createHmac, timingSafeEqual } from "node:crypto"
import { Id } from "./shop.ts"

export class Payments extends Collection.make("payments", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  open: true
}) {}

const Payment = Schema.Struct({ id: Id, cents: Schema.Int })

class RecordPayment extends Mutation.make("RecordPayment", { payload: Payment }) {}

const recordPayment = RecordPayment.toLayer(function* ({ id, cents }) {
  yield* db(Payments).update(id, { set: { cents } }, { upsert: true })
})

const isSigned = (body: string, signature: string, secret: string) => {
  const expected = createHmac("sha256", secret).update(body).digest()
  const given = Buffer.from(signature, "hex")
  return given.length === expected.length && timingSafeEqual(given, expected)
}

const webhook = HttpRouter.add("POST", "/webhooks/payments", (request) =>
  Effect.gen(function* () {
    const secret = yield* Config.Redacted("WEBHOOK_SECRET")
    const body = yield* request.text
    const signature = request.headers["x-signature"] ?? ""
    if (!isSigned(body, signature, Redacted.value(secret)))
      return HttpServerResponse.empty({ status: 401 })

    const payment = yield* Schema.decodeEffect(Schema.fromJsonString(Payment))(body)
    const client = yield* Client
    yield* client.call(RecordPayment, payment)
    return HttpServerResponse.empty()
  })
)

export const app = App.make({
  name: "shop",
  api: [],
  internal: [RecordPayment],
  collections: [Payments],
  handlers: [recordPayment],
  routes: webhook
})

export { RecordPayment, recordPayment, webhook }
