import { db, DocumentNotFound, Mutation } from "distri"
import { App } from "distri/app"
import { ClusterDistri, Queue } from "distri/cluster"
import { Effect, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Orders, People, Products } from "./shop.ts"

class SoldOut extends Schema.TaggedError<SoldOut>()("SoldOut", {}) {}

class Buy extends Mutation.make("Buy", {
  payload: Schema.Struct({ product: Schema.String }),
  success: Schema.String,
  error: Schema.Union([SoldOut, DocumentNotFound])
}) {}

const buy = Buy.toLayer(function* ({ product }) {
  const { stock } = yield* db(Products).getOrFail(product)
  if (stock === 0) return yield* new SoldOut()
  yield* db(Products).update(product, { set: { stock: stock - 1 } })
  return yield* db(Orders).add({ product })
})

class NameInUse extends Schema.TaggedError<NameInUse>()("NameInUse", {}) {}

class Rename extends Mutation.make("Rename", {
  payload: Schema.Struct({
    id: Schema.String.annotate({ examples: ["ada", "bob"] }),
    name: Schema.String
  }),
  error: Schema.Union([NameInUse, DocumentNotFound])
}) {}

const rename = Rename.toLayer(function* ({ id, name }) {
  yield* db(People)
    .update(id, { set: { name } })
    .pipe(Effect.catchTag("DuplicateKey", () => new NameInUse()))
})

class Order extends Mutation.make("Order", {
  payload: Schema.Struct({ product: Schema.String, email: Schema.String }),
  success: Schema.String
}) {}

const Fulfil = Workflow.make("Fulfil", {
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})

const Warehouse = Entity.make("Warehouse", [
  Rpc.make("Reserve", { payload: { order: Schema.String } })
]).annotateRpcs(ClusterSchema.Persisted, true)

class Mails extends Queue.make("mails", Schema.Struct({ to: Schema.String })) {}

const order = Order.toLayer(function* ({ product, email }) {
  const id = yield* db(Orders).add({ product })
  yield* Mails.offer({ to: email }, { delay: "1 minute" })
  yield* ClusterDistri.start(Fulfil, { id })
  yield* ClusterDistri.send(Warehouse, product, "Reserve", { order: id })
  return id
})

const mailer = Mails.consume(({ to }) => Effect.log(`a mail to ${to}`))

const fulfil = Fulfil.toLayer(({ id }) => Effect.log(`order ${id} is shipped`))

const warehouse = Warehouse.toLayer({
  Reserve: ({ payload }) => Effect.log(`order ${payload.order} is reserved`)
})

export const app = App.make({
  name: "shop",
  api: [Buy, Rename, Order],
  collections: [Products, Orders, People],
  handlers: [buy, rename, order],
  workers: [mailer, fulfil, warehouse]
})
