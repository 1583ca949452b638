/** Orders with a trigger that keeps a sum for each shop, and with a history. */
import { Effect, type Layer, Schema } from "effect"
import { Collection, db, History } from "../core/src/index.ts"

const { Int, optionalKey, String: _id } = Schema

export class Shops extends Collection.make("shops", { document: Schema.Struct({ _id }) }) {}
export class Clerks extends Collection.make("clerks", { document: Schema.Struct({ _id }) }) {}

export const orderOptions = {
  document: Schema.Struct({
    _id,
    shop: Schema.String,
    cents: Int,
    clerk: optionalKey(Schema.String),
    note: optionalKey(Schema.String),
    seen: optionalKey(Schema.Date),
    token: optionalKey(Schema.String)
  }),
  references: {
    shop: { to: Shops, onDelete: "cascade" },
    clerk: { to: Clerks, onDelete: "clear" }
  }
} as const

export class Orders extends Collection.make("orders", { ...orderOptions, triggers: ["total"] }) {}

/** Its name precedes `orders` in a backup. */
export class Totals extends Collection.make("amounts", {
  document: Schema.Struct({ _id, cents: Int })
}) {}

export class OrderHistory extends History.make("order-history", {
  of: Orders,
  fields: ["cents", "clerk", "note", "seen"],
  tenant: "shop",
  retention: "5 minutes"
}) {}

export type Change = Collection.Change<Collection.Type<typeof Orders>>

const add = (shop: string, cents: number) =>
  db(Totals).update(shop, { inc: { cents } }, { upsert: true })

export const keepTotal = Effect.fnUntraced(function* ({ after, before }: Change) {
  if (before) yield* add(before.shop, -before.cents)
  if (after) yield* add(after.shop, after.cents)
})

export const collections = [Shops, Clerks, Orders, Totals, OrderHistory]

/** The options of a node. `also` runs after the trigger has updated the sum. */
export const program = (
  also: (change: Change) => Effect.Effect<unknown, unknown, any> = () => Effect.void
) => ({
  collections,
  layers: Orders.trigger("total", (change) =>
    Effect.andThen(keepTotal(change), also(change))
  ) as unknown as Layer.Layer<never>
})
