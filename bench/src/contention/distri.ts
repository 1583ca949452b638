/** Distri in the contention benchmarks: three nodes with disks, and the typed client. */
import * as Collection from "@distri/database/collection/Collection"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type { Contender, Load, Run } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Cloud from "../log/Cloud.ts"
import { initialStock, jobCount } from "./contention.ts"

class Products extends Collection.make("products", {
  document: Schema.Struct({ _id: Schema.String, stock: Schema.Int })
}) {}

class Jobs extends Collection.make("jobs", {
  document: Schema.Struct({ _id: Schema.String, due: Schema.Date }),
  indexes: [{ name: "due", keys: ["due"] }]
}) {}

const lampsOnSale = 10
const minusOne = { inc: { stock: -1 } }
const inStock = { stock: { $gte: 1 } }

export const serve = () => Cloud.serve("disk")

export const connect: Contender["connect"] = async (port) => {
  const { collection, transaction } = await Cloud.connect(port)
  const [products, jobs] = [collection(Products), collection(Jobs)]
  const setStock = (stock: number) =>
    Effect.runPromise(products.replace({ _id: "lamp", stock }, { upsert: true }))
  await Effect.runPromise(Effect.all([products.create, jobs.create]))
  const decrement = () => products.update("lamp", minusOne, { if: inStock })

  /** In each run, `inFlight` buyers compete for the lamps. `buy` returns how many one buyer got: 0 or 1. */
  const makeSale =
    <E>(buy: Effect.Effect<number, E>) =>
    async ({ inFlight }: Load): Promise<Run> => {
      await setStock(lampsOnSale)
      const startMs = performance.now()
      const bought = await Effect.runPromise(
        Effect.replicateEffect(buy, inFlight, { concurrency: "unbounded" })
      )
      const seconds = (performance.now() - startMs) / 1000
      const sold = bought.reduce((sum, count) => sum + count)
      if (sold !== lampsOnSale) throw new Error(`${sold} of ${lampsOnSale} lamps were sold`)
      return { operations: inFlight, seconds }
    }

  // `contention.ts` describes the tasks. The default case is the task "transaction".
  switch (new URL(import.meta.url).searchParams.get("task")) {
    case "decrement":
      await setStock(initialStock)
      return loopEffect(Effect.suspend(decrement))
    case "take": {
      await Effect.runPromise(
        jobs.addAll(Array.from({ length: jobCount }, () => ({ due: new Date(0) })))
      )
      // Takes the job with the earliest `due`, and sets `due` to one minute from now.
      const dequeue = () =>
        jobs.findOneAndUpdate({}, { currentDate: { due: "1 minute" } }, { sort: [["due", 1]] })
      return loopEffect(Effect.flatMap(Effect.suspend(dequeue), (job) => Effect.fromOption(job)))
    }
    case "guard":
      return makeSale(
        Effect.catchTag(Effect.as(decrement(), 1), "ConditionFailed", () => Effect.succeed(0))
      )
    case "filter":
      return makeSale(Effect.map(products.updateOne(inStock, minusOne), ({ modified }) => modified))
    default:
      return makeSale(
        transaction(function* (tx) {
          const { stock } = Option.getOrThrow(yield* tx.collection(Products).get("lamp"))
          if (stock === 0) return 0
          yield* tx.collection(Products).update("lamp", { set: { stock: stock - 1 } })
          return 1
        })
      )
  }
}
