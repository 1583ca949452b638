import { asSystem, Collection, db, DuplicateKey, History, Mutation, Query, User } from "distri"
import { App } from "distri/app"
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import { Id } from "./shop.ts"

export class Me extends User.make("Me", Schema.Struct({ id: Schema.String })) {}

export class Customers extends Collection.make("customers", {
  document: Schema.Struct({ _id: Schema.String })
}) {}

export class Orders extends Collection.make("orders", {
  document: Schema.Struct({
    _id: Schema.String,
    customerId: Schema.String,
    cents: Schema.Int,
    isPaid: Schema.Boolean
  }),
  references: { customerId: { to: Customers, onDelete: "cascade" } },
  triggers: ["total", "reminder"]
}) {}

export class Totals extends Collection.make("totals", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  references: { _id: { to: Customers, onDelete: "cascade" } }
}) {}

const addToTotal = (customerId: string, cents: number) =>
  db(Totals)
    .update(customerId, { inc: { cents } }, { upsert: true })
    // The customer is being deleted, and the total with it.
    .pipe(Effect.catchTag("DocumentNotFound", () => Effect.void))

const total = Orders.trigger("total", function* ({ before, after }) {
  if (before) yield* addToTotal(before.customerId, -before.cents)
  if (after) yield* addToTotal(after.customerId, after.cents)
})

export class Backfill extends Mutation.make("Backfill") {}
class Recounts extends Queue.make("recounts", Schema.String) {}

const backfill = Backfill.toLayer(() => Effect.asVoid(Recounts.offer("")))

const recount = Recounts.consume((lastId) =>
  transact(() =>
    asSystem(function* () {
      const [next] = yield* db(Customers).find({ filter: { _id: { $gt: lastId } }, limit: 1 })
      if (next === undefined) return
      const filter = { customerId: next._id }
      const [sum] = yield* db(Orders).aggregate({ filter, fields: { cents: { $sum: "cents" } } })
      yield* db(Totals).replace({ _id: next._id, cents: sum?.cents ?? 0 }, { upsert: true })
      yield* Recounts.offer(next._id)
    })
  )
)

export class Reminders extends Queue.make("reminders", Schema.String) {}

const reminder = Orders.trigger("reminder", function* ({ id, after }) {
  if (after && !after.isPaid) yield* Reminders.offer(id, { id, delay: "3 days", ifExists: "keep" })
  else yield* Reminders.withdraw(id)
})

export class OrderHistory extends History.make("order-history", {
  of: Orders,
  fields: ["cents", "isPaid"],
  tenant: "customerId",
  retention: "90 days"
}) {}

const historyRules = OrderHistory.rules(Me, { read: (me) => Effect.succeed({ tenant: me.id }) })

export class OrderChanges extends Query.make("OrderChanges", {
  user: Me,
  payload: Schema.Struct({ orderId: Schema.String }),
  success: Schema.Array(OrderHistory.document)
}) {}

const orderChanges = OrderChanges.toLayer(({ orderId }) =>
  db(OrderHistory).find({ filter: { documentId: orderId }, sort: [["at", -1]], limit: 50 })
)

export class SaveOrder extends Mutation.make("SaveOrder", {
  user: Me,
  payload: Schema.Struct({ _id: Id, cents: Schema.Int, isPaid: Schema.Boolean }),
  error: DuplicateKey
}) {}

const saveOrder = SaveOrder.toLayer(function* (order) {
  const { id: customerId } = yield* Me
  yield* db(Customers).replace({ _id: customerId }, { upsert: true })
  yield* db(Orders).replace({ ...order, customerId }, { upsert: true })
})

const own = (me: { id: string }) => Effect.succeed({ _id: me.id })
const ownOrders = (me: { id: string }) => Effect.succeed({ customerId: me.id })

const rules = [
  Customers.rules(Me, { read: own, write: own }),
  Orders.rules(Me, { read: ownOrders, write: ownOrders }),
  Totals.rules(Me, { read: own }),
  historyRules
]

const remind = Reminders.consume((orderId) => Effect.log(`order ${orderId} is unpaid`))

export const app = App.make({
  name: "orders",
  api: [SaveOrder, OrderChanges],
  internal: [Backfill],
  collections: [Customers, Orders, Totals, OrderHistory],
  handlers: [total, reminder, backfill, orderChanges, saveOrder, rules],
  workers: [recount, remind]
})
