import { db } from "distri"
import { transact } from "distri/cluster"
import { Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Products } from "./shop.ts"

const Shelf = Entity.make("Shelf", [
  Rpc.make("Restock", { payload: { items: Schema.Int } })
]).annotateRpcs(ClusterSchema.Persisted, true)

export const shelf = Shelf.toLayer({
  Restock: ({ address, payload }) =>
    transact(function* () {
      yield* db(Products).update(address.entityId, { inc: { stock: payload.items } })
    })
})

export { Shelf }
