/** An entity for each product, which reserves and returns one item at a time. */
import { ClusterDistri } from "distri/cluster"
import { Collection, Database } from "distri"
import { Effect, Option, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Products } from "./shop.ts"

const payload = { order: Schema.String }

export const Warehouse = Entity.make("Warehouse", [
  Rpc.make("Reserve", { payload, primaryKey: ({ order }) => order, success: Schema.Boolean }),
  Rpc.make("Return", { payload, primaryKey: ({ order }) => order })
])
  .annotateRpcs(ClusterSchema.Persisted, true)
  .annotateRpcs(ClusterSchema.WithTransaction, true)
  .annotateRpcs(ClusterSchema.Uninterruptible, "client")

export const layer = Warehouse.toLayer(
  Effect.gen(function* () {
    const { entityId } = yield* Entity.CurrentAddress
    const products = Collection.over((yield* Database).documents, Products)
    const add = (stock: number) =>
      ClusterDistri.write(products.operations.update(entityId, { inc: { stock } }))
    return {
      Reserve: Effect.fnUntraced(function* () {
        const product = yield* products.get(entityId)
        const isAvailable = Option.exists(product, ({ document }) => document.stock > 0)
        if (isAvailable) yield* add(-1)
        return isAvailable
      }, Effect.orDie),
      Return: () => Effect.orDie(add(1))
    }
  })
)
