import { CloudNode, db, Mutation } from "distri"
import { ClusterDistri, transact } from "distri/cluster"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import { Order, Products } from "../orders/shop.ts"

const options = { listen: "127.0.0.1:7400", closed: true, collections: [Products] }
declare const chargeCard: (card: string, idempotencyKey: string) => Promise<void>

class PlaceOrder extends Mutation.make("PlaceOrder", { payload: Order }) {}
const Api = RpcGroup.make(PlaceOrder)

const Fulfil = Workflow.make("Fulfil", { payload: Order, idempotencyKey: ({ id }) => id })

const fulfil = Fulfil.toLayer(
  Effect.fnUntraced(function* ({ card, product }) {
    const addStock = (step: string, stock: number) =>
      transact(step, function* () {
        yield* db(Products).update(product, { inc: { stock } })
      })
    yield* Fulfil.withCompensation(addStock("reserve", -1), () => addStock("return", 1))
    yield* DurableClock.sleep({ name: "hold", duration: "1 hour" })
    yield* Activity.make({
      name: "charge",
      execute: Effect.gen(function* () {
        const key = yield* Activity.idempotencyKey("charge")
        yield* Effect.promise(() => chargeCard(card, key))
      })
    })
  })
)

const placeOrder = PlaceOrder.toLayer(function* (order) {
  yield* ClusterDistri.start(Fulfil, order)
})

export const Node = fulfil.pipe(
  Layer.provideMerge(ClusterDistri.layer({ keepFinished: "7 days" })),
  Layer.provideMerge(CloudNode.layer(Api, options)),
  Layer.provide(placeOrder)
)
