import { db, Mutation, Service } from "distri"
import { App } from "distri/app"
import { ClusterDistri, CronJob, Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Products } from "./shop.ts"

/** A placeholder for the client of a payment provider. */
const chargeCard = async (_card: string, _idempotencyKey: string) => {}

const Order = Schema.Struct({ id: Schema.String, product: Schema.String, card: Schema.String })

export class PlaceOrder extends Mutation.make("PlaceOrder", { payload: Order }) {}

class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", {}) {}

const Fulfil = Workflow.make("Fulfil", {
  payload: Order,
  error: SoldOut,
  idempotencyKey: (order) => order.id
})

const fulfil = Fulfil.toLayer(
  Effect.fnUntraced(function* ({ card, product }) {
    const takeOne = Effect.gen(function* () {
      const inStock = { _id: product, stock: { $gt: 0 } }
      const { matched } = yield* db(Products).updateOne(inStock, { inc: { stock: -1 } })
      if (matched === 0) return yield* new SoldOut()
    })
    const reserve = transact("reserve", () => takeOne, { error: SoldOut })
    const putBack = transact("put back", function* () {
      yield* db(Products).update(product, { inc: { stock: 1 } })
    })
    const charge = Activity.make({
      name: "charge",
      execute: Effect.gen(function* () {
        const key = yield* Activity.idempotencyKey("charge")
        yield* Effect.promise(() => chargeCard(card, key))
      })
    })

    yield* Fulfil.withCompensation(reserve, () => putBack)
    yield* DurableClock.sleep({ name: "hold", duration: "1 hour" })
    yield* charge
  })
)

const placeOrder = PlaceOrder.toLayer(function* (order) {
  yield* ClusterDistri.start(Fulfil, order)
})

const restock = CronJob.make("Restock", "0 6 * * *", { zone: "UTC" }, () =>
  transact(function* () {
    yield* db(Products).updateAll({ stock: 0 }, { set: { stock: 10 } })
  })
)

export const app = App.make({
  name: "shop",
  api: [PlaceOrder],
  collections: [Products],
  handlers: [placeOrder],
  workers: [fulfil, restock]
})

class NotifyPaid extends Service.make("NotifyPaid", { payload: Order }) {}
class Pay extends Mutation.make("Pay", { payload: Order }) {}

const Paid = DurableDeferred.make("paid", { success: Schema.String })

const signalPaid = Effect.fnUntraced(function* (order: typeof Order.Type) {
  const token = yield* DurableDeferred.tokenFromPayload(Paid, { workflow: Fulfil, payload: order })
  yield* DurableDeferred.succeed(Paid, { token, value: order.card })
})

// From a plain service:
export const notifyPaid = NotifyPaid.toLayer((order) => ClusterDistri.provide(signalPaid(order)))

// From a mutation, through a job that exists only if the mutation commits:
class Payments extends Queue.make("payments", Order) {}

export const pay = Pay.toLayer(function* (order) {
  yield* Payments.offer(order)
})
export const forwardPayments = Payments.consume(signalPaid)
