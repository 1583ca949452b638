/** The application of 0.6.0's archives: schedules, debounced jobs, a trigger, a history and a bound. */
import { Collection, db, History, Mutation } from "distri"
import { App } from "distri/app"
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import { randomUUID } from "node:crypto"
import type { Place } from "../shared/cloud.ts"
import { ReadTrace, readTrace, trace, Traces } from "../shared/traces.ts"

class Customers extends Collection.make("customers", {
  document: Schema.Struct({ _id: Schema.String }),
  open: true
}) {}

const Order = Schema.Struct({
  _id: Schema.String,
  customerId: Schema.String,
  cents: Schema.Int,
  due: Schema.Date
})

class Orders extends Collection.make("orders", {
  document: Order,
  references: { customerId: { to: Customers, onDelete: "cascade" } },
  triggers: ["total"],
  open: true
}) {}

class Totals extends Collection.make("totals", {
  document: Schema.Struct({ _id: Schema.String, cents: Schema.Int }),
  references: { _id: { to: Customers, onDelete: "cascade" } },
  open: true
}) {}

class OrderHistory extends History.make("order-history", {
  of: Orders,
  fields: ["cents", "due"],
  tenant: "customerId",
  retention: "36000 days",
  open: true
}) {}

class Results extends Collection.make("results", {
  document: Schema.Struct({ _id: Schema.String, monitorId: Schema.String, at: Schema.Date }),
  keep: { newest: 3, per: "monitorId", by: "at" },
  open: true
}) {}

/** A pinned result stays beyond the bound. */
class Pins extends Collection.make("pins", {
  document: Schema.Struct({ _id: Schema.String, resultId: Schema.String }),
  references: { resultId: { to: Results, onDelete: "refuse" } },
  open: true
}) {}

const addToTotal = (customerId: string, cents: number) =>
  db(Totals)
    .update(customerId, { inc: { cents } }, { upsert: true })
    // The customer is being deleted, and the total with it.
    .pipe(Effect.catchTag("DocumentNotFound", () => Effect.void))

const total = Orders.trigger("total", function* ({ after, before }) {
  if (before) yield* addToTotal(before.customerId, -before.cents)
  if (after) yield* addToTotal(after.customerId, after.cents)
})

/** Returns a random receipt, which only the stored outcome can give again. */
export class SaveOrder extends Mutation.make("SaveOrder", {
  payload: Order,
  success: Schema.String
}) {}

const saveOrder = SaveOrder.toLayer(function* (order) {
  yield* Effect.orDie(db(Customers).replace({ _id: order.customerId }, { upsert: true }))
  yield* Effect.orDie(db(Orders).replace(order, { upsert: true }))
  return randomUUID()
})

/** Deletes an order, and erases the values in its history. */
export class EraseOrder extends Mutation.make("EraseOrder", { payload: Schema.String }) {}

const eraseOrder = EraseOrder.toLayer(function* (id) {
  yield* db(Orders).delete(id)
  yield* History.erase(OrderHistory, id)
})

export class DeleteCustomer extends Mutation.make("DeleteCustomer", { payload: Schema.String }) {}

const deleteCustomer = DeleteCustomer.toLayer(function* (id) {
  yield* db(Customers).delete(id)
})

/** Adds the results from `first` to `last`. A higher number is newer. */
export class AddResults extends Mutation.make("AddResults", {
  payload: Schema.Struct({ monitorId: Schema.String, first: Schema.Int, last: Schema.Int })
}) {}

const addResults = AddResults.toLayer(function* ({ first, last, monitorId }) {
  for (let number = first; number <= last; number++) {
    const _id = `${monitorId}${number}`
    yield* Effect.orDie(db(Results).add({ _id, monitorId, at: new Date(number) }))
    if (_id === "a1") yield* Effect.orDie(db(Pins).add({ _id, resultId: _id }))
  }
})

class Reports extends Queue.make("reports", Schema.String, { group: (team) => team }) {}

export class PlanReports extends Mutation.make("PlanReports") {}

const planReports = PlanReports.toLayer(() =>
  Effect.all([
    Reports.schedule("ticking", "red", { every: "2 seconds" }),
    Reports.schedule("running", "red", { cron: "*/2 * * * * *", zone: "UTC", priority: 2 }),
    Reports.schedule("paused", "blue", { cron: "0 6 29 2 *", zone: "Europe/Berlin" }),
    Reports.pauseSchedule("paused"),
    Reports.schedule("owned", "blue", {
      every: "366 days",
      owner: { collection: Customers, id: "bob" }
    })
  ]).pipe(Effect.orDie, Effect.asVoid)
)

const Page = Schema.Struct({ id: Schema.String, text: Schema.String })

class Indexings extends Queue.make("indexings", Page) {}

export const yearMs = 365 * 86_400_000

/** Offers a debounced job, which waits for 99 years at most. */
export class Edit extends Mutation.make("Edit", {
  payload: Schema.Struct({ ...Page.fields, waitMs: Schema.Number })
}) {}

const edit = Edit.toLayer(function* ({ id, text, waitMs }) {
  yield* Indexings.offer({ id, text }, { id, debounce: { wait: waitMs, maxWait: 99 * yearMs } })
})

/** While `isRecording`, the jobs of the schedule and the page `running` stop after their first step. */
const workers = (isRecording: boolean) => {
  const run = Effect.fnUntraced(function* (kind: string, id: string, text: string) {
    yield* transact("begin", () => trace(`${kind} ${id}`, `begin ${text}`))
    if (isRecording && id === "running") return yield* Effect.never
    yield* transact("end", () => trace(`${kind} ${id}`, `end ${text}`))
  })
  return [
    Reports.consume(
      (team, { idempotencyKey, occurrence }) =>
        run(
          "schedule",
          occurrence!.schedule,
          `${occurrence!.at.toISOString()} ${team} ${idempotencyKey}`
        ),
      { concurrency: 4 }
    ),
    Indexings.consume(
      ({ id, text }, { idempotencyKey }) => run("page", id, `${text} ${idempotencyKey}`),
      {
        concurrency: 4
      }
    )
  ] as const
}

const cluster = "record"

export const wiki = ({ isRecording = false } = {}) => {
  const app = App.make({
    name: cluster,
    api: [SaveOrder, EraseOrder, DeleteCustomer, AddResults, PlanReports, Edit, ReadTrace],
    collections: [Customers, Orders, Totals, OrderHistory, Results, Pins, Traces],
    handlers: [
      total,
      saveOrder,
      eraseOrder,
      deleteCustomer,
      addResults,
      planReports,
      edit,
      readTrace
    ],
    workers: workers(isRecording),
    work: { keepFinished: 200 * yearMs }
  })
  return { cluster, node: (place: Place) => app.node(place) }
}

/** A node allocates whole segments, so small ones keep the archive small. */
export const log = { segmentBytes: 256 * 1024 }

export const schema = "record"
