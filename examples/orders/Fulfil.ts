/** The workflow of an order: reserve, pay, ship. If a step fails, the earlier ones are undone. */
import { Collection, Database, db } from "distri"
import { transact } from "distri/cluster"
import { type Context, Effect, Layer, Option } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import { Mails } from "./Mails.ts"
import { Ledger, Order, Products, Rejection } from "./shop.ts"

export const Fulfil = Workflow.make("Fulfil", {
  payload: Order,
  error: Rejection,
  idempotencyKey: ({ id }) => id
})

const reserve = (product: string) =>
  transact(
    "reserve",
    function* () {
      const found = yield* db(Products).get(product)
      if (!Option.exists(found, ({ stock }) => stock > 0))
        return yield* Effect.fail("sold out" as const)
      yield* db(Products).update(product, { inc: { stock: -1 } })
    },
    { error: Rejection }
  )

const giveBack = (product: string) =>
  transact("return", function* () {
    yield* db(Products).update(product, { inc: { stock: 1 } })
  })

const record = (step: "paid" | "refunded", order: string) =>
  transact(step, function* () {
    yield* db(Ledger).add({ order, step })
  })

/**
 * The bug of `--broken`. This is no step, so a replay of the workflow pays again. The context hides the write from
 * Distri, which cannot see a call of a payment provider's SDK either.
 */
const recordAgain = (outside: Context.Context<Database>) => (step: "paid", order: string) =>
  Database.use(({ documents }) => Collection.over(documents, Ledger).add({ order, step })).pipe(
    Effect.asVoid,
    Effect.orDie,
    Effect.setContext(outside)
  )

export const layer = (isBroken: boolean) =>
  Layer.unwrap(
    Effect.map(Effect.context<Database>(), (outside) =>
      fulfil(isBroken ? recordAgain(outside) : record)
    )
  )

const fulfil = (pay: typeof record | ReturnType<typeof recordAgain>) =>
  Fulfil.toLayer(
    Effect.fnUntraced(function* ({ address, card, id, product }) {
      yield* Fulfil.withCompensation(reserve(product), () => giveBack(product))

      if (card === "expired") {
        // Holds the item for a while. The workflow is suspended, and any node may resume it.
        yield* DurableClock.sleep({ name: "hold", duration: "500 millis", inMemoryThreshold: 0 })
        return yield* Effect.fail("declined" as const)
      }
      yield* Fulfil.withCompensation(pay("paid", id), () => record("refunded", id))

      if (address === "unknown") return yield* Effect.fail("undeliverable" as const)
      yield* transact("ship", function* () {
        yield* db(Ledger).add({ order: id, step: "shipped" })
        yield* Mails.offer(`Your ${product} is on its way`)
      })
    })
  )
