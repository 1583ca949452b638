import { Client, Mutation, Service } from "distri"
import { TestCloud } from "distri/simulation"
import { Effect, Schema } from "effect"
import { Me } from "./shop.ts"

const Order = Schema.Struct({ cents: Schema.Int })
const Payment = Schema.Struct({ receipt: Schema.String })

const charge = ({ cents }: typeof Order.Type) => Effect.succeed({ receipt: `${cents} cents` })

class Record extends Mutation.make("Record", { user: Me, payload: Payment, callers: "nodes" }) {}
class Pay extends Service.make("Pay", { user: Me, payload: Order, repeat: "keyed" }) {}

const pay = Pay.toLayer(
  Effect.fn(function* (order) {
    const client = yield* Client
    yield* client.call(Record, yield* charge(order)).pipe(Effect.orDie)
  })
)

const record = Record.toLayer(() => Effect.void)

export const cloud = TestCloud.layer([Pay, Record], pay, record)
