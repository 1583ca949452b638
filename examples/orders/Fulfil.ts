/** The workflow of an order: reserve, pay, ship. If a step fails, the earlier ones are undone. */
import { ClusterDistri } from "distri/cluster"
import { Collection, Database } from "distri"
import { Effect } from "effect"
import { ClusterSchema } from "effect/cluster"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import { send, untilDone } from "./Mails.ts"
import { Ledger, Order, Rejection } from "./shop.ts"
import { Warehouse } from "./Warehouse.ts"

export const Fulfil = Workflow.make("Fulfil", {
  payload: Order,
  error: Rejection,
  idempotencyKey: ({ id }) => id
})

type Step = Collection.Type<typeof Ledger>["step"]

const record = Effect.fnUntraced(function* (step: Step, order: string) {
  const ledger = Collection.over((yield* Database).documents, Ledger)
  yield* Effect.orDie(ClusterDistri.write(ledger.operations.add({ order, step })))
})

const recordOnce = (step: Step, order: string) =>
  Activity.make({ name: step, execute: record(step, order) }).annotate(
    ClusterSchema.WithTransaction,
    true
  )

/** With `isBroken`, the payment is no activity, so a replay of the workflow pays again. */
export const layer = (isBroken: boolean) => {
  const pay = isBroken ? record : recordOnce
  return Fulfil.toLayer(
    Effect.fnUntraced(function* ({ address, card, id, product }) {
      const warehouse = (yield* Warehouse.client)(product)
      const giveBack = untilDone(warehouse.Return({ order: id }, { discard: true }))
      yield* untilDone(warehouse.Reserve({ order: id })).pipe(
        Effect.filterOrFail(Boolean, () => "sold out" as const),
        Fulfil.withCompensation(() => Activity.make({ name: "returned", execute: giveBack }))
      )

      if (card === "expired") {
        // Holds the item for a while. The workflow is suspended, and any node may resume it.
        yield* DurableClock.sleep({ name: "hold", duration: "500 millis", inMemoryThreshold: 0 })
        return yield* Effect.fail("declined" as const)
      }
      yield* Fulfil.withCompensation(pay("paid", id), () => recordOnce("refunded", id))

      if (address === "unknown") return yield* Effect.fail("undeliverable" as const)
      yield* recordOnce("shipped", id)
      yield* send(id, `Your ${product} is on its way`)
    })
  )
}
