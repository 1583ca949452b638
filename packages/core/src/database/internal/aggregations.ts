/** Serves aggregations and distinct values from this node's copy of the database, within a memory limit. */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { InvalidQuery } from "@distri/store/command/Refusal"
import * as Aggregation from "@distri/store/query/Aggregation"
import { group, type GroupQuery } from "@distri/store/query/group"
import type { QueryRefused } from "@distri/store/query/invalidQuery"
import type { ReadOptions } from "../Documents.ts"
import type { Queries } from "../Queries.ts"
import { reject, type Reads } from "./reads.ts"

/**
 * Every aggregation first runs with this memory limit, concurrently with others. If it exceeds the limit, it
 * starts again with `memoryMaxBytes`, and only one such aggregation runs at a time.
 */
const firstAttemptMaxBytes = 128 * 1024

export const make = (
  { pacer, stateFor }: Reads,
  memoryMaxBytes: number
): Pick<Queries, "aggregate" | "distinct"> => {
  const largeAggregationLock = Semaphore.makeUnsafe(1)

  const run = Effect.fnUntraced(function* (
    query: GroupQuery,
    parsed: Aggregation.Grouping | QueryRefused,
    options: ReadOptions = {}
  ) {
    if (parsed._tag !== "Grouping") return yield* reject(parsed)
    /** Returns undefined if the groups need more than `maxBytes`. */
    const attempt = Effect.fnUntraced(function* (readOptions: ReadOptions, maxBytes: number) {
      const state = yield* stateFor(readOptions)
      const result = yield* pacer.run(() => group(state, query, parsed, maxBytes))
      if (result._tag === "Grouped") return { groups: result.groups, version: state.index }
      return result._tag === "MemoryExceeded" ? undefined : yield* reject(result)
    })
    return (
      (yield* attempt(options, firstAttemptMaxBytes)) ??
      // A local read is enough, because the first attempt has waited for the requested consistency.
      (yield* largeAggregationLock.withPermit(attempt({ consistency: "local" }, memoryMaxBytes))) ??
      (yield* new InvalidQuery({
        path: "",
        issue: `the groups or distinct values need more than ${Math.floor(memoryMaxBytes / 2 ** 20)} MiB of memory; narrow the filter, for example to one range of the grouped field at a time`
      }))
    )
  })

  return {
    aggregate: (aggregation, options) => run(aggregation, Aggregation.parse(aggregation), options),
    distinct: (collection, path, filter, { limit, skip, ...options } = {}) =>
      Effect.map(
        run({ collection, filter, limit, skip }, Aggregation.parseDistinct(path), options),
        // Each distinct value is the `_id` of one group.
        ({ groups }) => groups.map(({ _id }) => _id!)
      )
  }
}
