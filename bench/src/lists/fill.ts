/** Fills a collection, and holds only the batches that are in flight. */
import { batchMax } from "@distri/store/command/Limits"
import type * as Effect from "effect/Effect"
import { runTimes, times } from "../limits/operations.ts"

const batchesInFlight = 8

/** Adds the documents numbered `from` to `to - 1`. */
export const fill = <D>(
  collection: { readonly addAll: (documents: Array<D>) => Effect.Effect<unknown, unknown> },
  from: number,
  to: number,
  make: (n: number) => D
) =>
  runTimes(Math.ceil((to - from) / batchMax), batchesInFlight, (batch) => {
    const first = from + batch * batchMax
    return collection.addAll(times(Math.min(batchMax, to - first), (n) => make(first + n)))
  })
