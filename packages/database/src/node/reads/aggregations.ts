/** Serves aggregations and distinct values from this node's copy of the database, within a memory limit. */
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { InvalidQuery } from "@distri/store/command/Refusal"
import * as Aggregation from "@distri/store/query/Aggregation"
import { group, type GroupQuery } from "@distri/store/query/group"
import type { QueryRefused } from "@distri/store/query/invalidQuery"
import type { State } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import type { ReadError } from "../../protocol/DatabaseError.ts"
import type { Queries, ReadOptions } from "../../protocol/Documents.ts"
import type { Reads } from "./reads.ts"
import { refuseRead } from "../../protocol/refusals.ts"

/**
 * Every aggregation first runs with this memory limit, concurrently with others. If it exceeds the limit, it
 * starts again with `memoryMaxBytes`, and only one such aggregation runs at a time.
 */
const firstAttemptMaxBytes = 128 * 1024

/** Computes the groups of one state. */
export type GroupAt = (
  state: State,
  query: GroupQuery,
  grouping: Aggregation.Grouping
) => Effect.Effect<ReadonlyArray<Fields>, ReadError>

export const make = (
  { observe, run: runRead, stateFor }: Reads,
  memoryMaxBytes: number
): Pick<Queries, "aggregate" | "distinct"> & { readonly groupAt: GroupAt } => {
  const largeAggregationLock = Semaphore.makeUnsafe(1)

  /** Runs `getState` for each attempt, so that one that waits for the lock need not retain an old state. */
  const groupIn = Effect.fnUntraced(function* (
    getState: (isRetry: boolean) => Effect.Effect<State, ReadError>,
    query: GroupQuery,
    grouping: Aggregation.Grouping
  ) {
    const request = { collection: query.collection, filter: query.filter, groupBy: grouping.by }
    /** Returns undefined if the groups need more than `maxBytes`. */
    const attempt = Effect.fnUntraced(function* (isRetry: boolean, maxBytes: number) {
      const state = yield* getState(isRetry)
      const result = yield* runRead(() =>
        observe(actionOf(grouping), state, request, () => group(state, query, grouping, maxBytes))
      )
      if (result._tag === "Grouped") return { groups: result.groups, version: state.index }
      return result._tag === "MemoryExceeded" ? undefined : yield* refuseRead(result)
    })
    return (
      (yield* attempt(false, firstAttemptMaxBytes)) ??
      (yield* largeAggregationLock.withPermit(attempt(true, memoryMaxBytes))) ??
      (yield* new InvalidQuery({
        path: "",
        issue: `the groups or distinct values need more than ${Math.floor(memoryMaxBytes / 2 ** 20)} MiB of memory; narrow the filter, for example to one range of the grouped field at a time`
      }))
    )
  })

  const run = (
    query: GroupQuery,
    parsed: Aggregation.Grouping | QueryRefused,
    options: ReadOptions = {}
  ) =>
    parsed._tag === "Grouping"
      ? // A local read is enough for a retry, because the first attempt has waited for the consistency.
        groupIn((isRetry) => stateFor(isRetry ? { consistency: "local" } : options), query, parsed)
      : refuseRead(parsed)

  return {
    groupAt: (state, query, grouping) =>
      Effect.map(
        groupIn(() => Effect.succeed(state), query, grouping),
        ({ groups }) => groups
      ),
    aggregate: (aggregation, options) => run(aggregation, Aggregation.parse(aggregation), options),
    distinct: (collection, path, filter, { limit, skip, ...options } = {}) =>
      Effect.map(
        run({ collection, filter, limit, skip }, Aggregation.parseDistinct(path), options),
        // Each distinct value is the `_id` of one group.
        ({ groups }) => groups.map(({ _id }) => _id!)
      )
  }
}

const actionOf = ({ fields, isDistinct }: Aggregation.Grouping) => {
  if (isDistinct) return "distinct"
  return fields.every(({ isCount }) => isCount) ? "countBy" : "aggregate"
}
