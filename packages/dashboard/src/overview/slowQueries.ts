/** Combines the slow queries of all nodes by their shape. */
import { groupBy } from "effect/Array"
import { max, sum } from "../page/series.ts"
import type { SlowQueryRow } from "../protocol/api.ts"
import { isSilent, type TrackedNode } from "./nodes.ts"

const rowsMax = 100

/** Those that have examined the most come first. A silent node cannot tell whether its queries are still slow. */
export const slowQueryRows = (nodes: ReadonlyArray<TrackedNode>): ReadonlyArray<SlowQueryRow> => {
  const reported = nodes.flatMap((node) =>
    isSilent(node)
      ? []
      : node.lastReply!.slowQueries.map((query) => ({ ...query, node: node.row.name }))
  )
  return Object.values(groupBy(reported, ({ collection, shape }) => `${collection} ${shape}`))
    .map((group): SlowQueryRow => {
      const { node: _, ...latest } = group.toSorted((a, b) => b.lastMs - a.lastMs)[0]!
      // Each node has counted the same writes.
      const combine = (field: "times" | "examined" | "returned") =>
        (latest.isWrite ? max : sum)(group.map((query) => query[field]))!
      return {
        ...latest,
        times: combine("times"),
        examined: combine("examined"),
        returned: combine("returned"),
        nodes: group.map(({ node }) => node)
      }
    })
    .toSorted((a, b) => b.examined - a.examined)
    .slice(0, rowsMax)
}
