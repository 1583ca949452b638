/** A small shop, as its previous release and the ones that might follow it. */
import { ClusterDistri } from "@distri/cluster"
import { CloudNode, type CloudNodeOptions, Collection, db, Mutation, Query } from "@distri/core"
import { Effect, Layer, Option, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"

export type Release =
  | "previous"
  | "good"
  | "by currency"
  | "required"
  | "activity"
  | "unique"
  | "one-way"
  | "unlisted"

const fields = { _id: Schema.String, email: Schema.String, cents: Schema.Int }
const Before = Schema.Struct(fields)
const After = Schema.Struct({ ...fields, currency: Schema.String })

const ordersOf = (release: Release) => {
  const hasUpgrade = release === "good" || release === "by currency"
  const hasCurrency = hasUpgrade || release === "required"
  const indexes = { good: [false], unique: [true], unlisted: [true] }[release as string] ?? []
  const Orders = Collection.make("orders", {
    document: (hasCurrency ? After : Before) as typeof Before,
    indexes: indexes.map((unique) => ({ name: "email", keys: ["email"] as const, unique })),
    upgrades: hasUpgrade ? [Collection.upgrade(Before, (old) => ({ ...old, currency: "EUR" }))] : []
  })
  return { Orders, extra: hasCurrency ? { currency: "EUR" } : {} }
}

export const Remind = Workflow.make("Remind", {
  payload: { order: Schema.String },
  idempotencyKey: ({ order }) => order
})

const reminders = (release: Release) => {
  const Receipt = Schema.Struct({ number: Schema.String })
  const changed = { activity: Receipt, "one-way": Schema.Union([Schema.String, Receipt]) }
  const success: Schema.Codec<unknown> | undefined = changed[release as keyof typeof changed]
  const charge = Activity.make({
    name: "charge",
    success: success ?? Schema.String,
    execute: Effect.succeed(success ? { number: "secret" } : "secret")
  })
  const wait = DurableClock.sleep({ name: "wait", duration: "30 days" })
  return Remind.toLayer(() => Effect.andThen(charge, wait))
}

export class Place extends Mutation.make("Place", {
  payload: Schema.Struct({ email: Schema.String }),
  error: Schema.Literal("taken")
}) {}

class Discount extends Mutation.make("Discount", {
  payload: Schema.Struct({ order: Schema.String })
}) {}

class Price extends Query.make("Price", {
  payload: Schema.Struct({ order: Schema.String }),
  success: Schema.NullOr(Schema.Int)
}) {}

export const shop = (release: Release) => (options: CloudNodeOptions) => {
  const { extra, Orders } = ordersOf(release)
  const handlers = Layer.mergeAll(
    Place.toLayer(function* ({ email }) {
      const added = db(Orders).add({ email, cents: 100, ...extra })
      const order = yield* Effect.mapError(added, () => "taken" as const)
      yield* ClusterDistri.start(Remind, { order })
    }),
    Discount.toLayer(function* ({ order }) {
      yield* Effect.orDie(db(Orders).updateOne({ _id: order }, { set: { cents: 50 } }))
    }),
    Price.toLayer(function* ({ order }) {
      if (release === "by currency") return yield* db(Orders).count(extra as {})
      return Option.getOrUndefined(yield* db(Orders).get(order))?.cents ?? null
    })
  )
  const services = RpcGroup.make(Place, Discount, Price)
  return reminders(release).pipe(
    Layer.provide(ClusterDistri.layer({ sharding: { shardsPerGroup: 6 } })),
    Layer.provideMerge(
      CloudNode.layer(services, { ...options, collections: release === "unlisted" ? [] : [Orders] })
    ),
    Layer.provide(handlers)
  )
}
