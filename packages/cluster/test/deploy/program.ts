/**
 * A shop in several releases. The new one differs from the old one in three ways:
 *
 * - It has the workflow `Gift`, which it starts directly, and as a child of the orders that it has priced.
 * - The step `price` returns a currency too. The old release cannot read that.
 * - Its queue has a second kind of job, `sms`.
 *
 * The `careless` release is the new one, except that it cannot read the prices of the old one either.
 */
import { CloudNode, type CloudNodeOptions, db, Mutation, Service } from "@distri/core"
import { Effect, Layer, References, Schema } from "effect"
import { ClusterSchema } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import { ClusterDistri } from "../../src/index.ts"
import { Ledger, record, recordIdempotently, step } from "../ledger.ts"

export type Release = "old" | "new" | "careless"

/** `sleepMs`: how long its runs sleep between their steps, and its jobs are delayed. */
export const Purchase = Schema.Struct({ id: Schema.String, cents: Schema.Int, sleepMs: Schema.Int })
export type Purchase = typeof Purchase.Type

/** Starts all the work that the node's release has for a purchase. */
export class Buy extends Mutation.make("Buy", { payload: Purchase }) {}

/** Waits for the order of a purchase, and returns its price. */
export class AwaitOrder extends Service.make("AwaitOrder", {
  payload: Purchase,
  success: Schema.Int,
  repeat: "keyed",
  // Otherwise each stopping node would wait for these calls until its `drainTimeout`.
  waits: true
}) {}

const byId = { payload: Purchase, idempotencyKey: ({ id }: Purchase) => id }
const Order = Workflow.make("Order", { ...byId, success: Schema.Int })
const Gift = Workflow.make("Gift", byId)

const Money = Schema.Struct({ cents: Schema.Int, currency: Schema.String })
const prices: Record<Release, Schema.Codec<number | typeof Money.Type>> = {
  old: Schema.Int,
  new: Schema.Union([Money, Schema.Int]),
  careless: Money
}

const queueOf = (release: Release) => ({
  name: "notices",
  schema: Schema.Struct({
    id: Schema.String,
    kind: Schema.Literals(release === "old" ? ["mail"] : ["mail", "sms"])
  })
})

const sleep = (duration: number) =>
  DurableClock.sleep({ name: "wait", duration, inMemoryThreshold: 0 })

const order = (release: Release) =>
  Order.toLayer(
    Effect.fnUntraced(function* ({ cents, id, sleepMs }) {
      yield* Order.withCompensation(step(id, "reserve"), () => step(id, "undo"))
      const price = yield* Activity.make({
        name: "price",
        success: prices[release],
        execute:
          release === "old"
            ? Effect.as(record(id, "price"), cents)
            : Effect.as(record(id, "price in euros"), { cents, currency: "EUR" })
      }).annotate(ClusterSchema.WithTransaction, true)
      yield* sleep(sleepMs)
      if (typeof price !== "number") yield* Gift.execute({ id: `${id}/child`, cents, sleepMs: 0 })
      yield* step(id, "ship")
      return typeof price === "number" ? price : price.cents
    })
  )

const gift = Gift.toLayer(
  Effect.fnUntraced(function* ({ id, sleepMs }) {
    yield* Gift.withCompensation(step(id, "wrap"), () => step(id, "undo"))
    if (sleepMs > 0) yield* Effect.andThen(sleep(sleepMs), step(id, "give"))
  })
)

const worker = Effect.fnUntraced(function* (release: Release) {
  const queue = yield* PersistedQueue.make(queueOf(release))
  yield* queue
    .take(({ id, kind }) => recordIdempotently(id, kind))
    .pipe(Effect.catch(Effect.logWarning), Effect.forever, Effect.forkScoped)
})

const buy = (release: Release) =>
  Buy.toLayer(function* (purchase) {
    const { id, sleepMs: delay } = purchase
    const notify = (kind: "mail" | "sms") =>
      ClusterDistri.offer(queueOf(release), { id, kind }, { id: `${id}/${kind}`, delay })
    yield* db(Ledger).add({ work: id, step: release === "old" ? "buy" : "buy with gift" })
    yield* ClusterDistri.start(Order, purchase)
    yield* notify("mail")
    if (release === "old") return
    yield* ClusterDistri.start(Gift, purchase)
    yield* notify("sms")
  })

export const layer = (node: CloudNodeOptions, release: Release, options: ClusterDistri.Options) =>
  Layer.mergeAll(
    order(release),
    release === "old" ? Layer.empty : gift,
    Layer.effectDiscard(worker(release))
  ).pipe(
    Layer.provide(ClusterDistri.layer(options)),
    Layer.provideMerge(
      CloudNode.layer(RpcGroup.make(Buy, AwaitOrder), { ...node, collections: [Ledger] })
    ),
    Layer.provide([
      buy(release),
      AwaitOrder.toLayer((purchase) => ClusterDistri.provide(Order.execute(purchase)))
    ]),
    Layer.provide(Layer.succeed(References.TracerEnabled, false))
  )
