import { Client, Mutation, Service } from "distri"
import { App } from "distri/app"
import { Effect, Schema } from "effect"
import { Me } from "./shop.ts"

const Order = Schema.Struct({ cents: Schema.Int })
const Payment = Schema.Struct({ receipt: Schema.String })

const charge = ({ cents }: typeof Order.Type) => Effect.succeed({ receipt: `${cents} cents` })

class RecordPayment extends Mutation.make("RecordPayment", {
  user: Me,
  payload: Payment,
  callers: "nodes"
}) {}

export class Pay extends Service.make("Pay", { user: Me, payload: Order, repeat: "keyed" }) {}

const pay = Pay.toLayer(
  Effect.fn(function* (order) {
    const client = yield* Client
    const payment = yield* charge(order)
    yield* client.call(RecordPayment, payment).pipe(Effect.orDie)
  })
)

const recordPayment = RecordPayment.toLayer(() => Effect.void)

export const app = App.make({
  name: "shop",
  api: [Pay],
  internal: [RecordPayment],
  handlers: [pay, recordPayment]
})
