/** Combines the replies of all nodes into the rows of services and collections. */
import { isBuiltIn } from "@distri/core/cloud/PublicServices"
import type { Stats } from "@distri/core/cloud/Stats"
import { memoize } from "effect/Function"
import { append, max, sum } from "../../page/series.ts"
import type { CollectionRow, Overview, ServiceRow } from "../api.ts"
import type { TrackedNode } from "./nodes.ts"

interface Named {
  readonly name: string
}

const indexByName = memoize(
  (items: ReadonlyArray<Named>) => new Map(items.map((item) => [item.name, item]))
)

/** Finds an item in constant time: a node may have a thousand services or collections. */
const find = <A extends Named>(items: ReadonlyArray<A> | undefined, name: string) =>
  items && (indexByName(items).get(name) as A | undefined)

/**
 * Lists the application's services, then the built-in ones that were called. Each latency is the maximum over
 * the nodes.
 */
export const serviceRows = (
  previous: Overview | undefined,
  nodes: ReadonlyArray<TrackedNode>
): ReadonlyArray<ServiceRow> => {
  const names = nodes
    .flatMap(({ lastReply }) => lastReply?.stats.services ?? [])
    .filter(({ completed, name }) => completed > 0 || !isBuiltIn(name))
    .map(({ name }) => name)
  const repliedThisPoll = nodes.filter(({ reply }) => reply !== undefined)
  return Array.from(new Set(names), (name) => {
    const completedCalls = ({ services }: Stats) => find(services, name)?.completed ?? 0
    // A node of an earlier release sends no `latencies`. Those in its `stats` cover its whole uptime.
    const latencies = repliedThisPoll.map(({ reply }) =>
      find(reply!.latencies ?? reply!.stats.services, name)
    )
    const fingerprints = repliedThisPoll.flatMap(
      ({ info }) => find(info.services, name)?.fingerprint ?? []
    )
    return {
      name,
      isBuiltIn: isBuiltIn(name),
      versions: new Set(fingerprints).size,
      calls: append(
        find(previous?.services, name)?.calls,
        sum(repliedThisPoll.map(({ rate }) => rate(completedCalls)))
      ),
      p50Ms: max(latencies.map((latency) => latency?.p50Ms)),
      p99Ms: max(latencies.map((latency) => latency?.p99Ms))
    }
  }).toSorted((a, b) => Number(a.isBuiltIn) - Number(b.isBuiltIn) || a.name.localeCompare(b.name))
}

/**
 * Lists the collections in `newest`, the stats of the node with the highest database version. Without those
 * stats, the previous rows are kept.
 */
export const collectionRows = (
  previous: Overview | undefined,
  newest: Stats | undefined,
  atMs: number
): ReadonlyArray<CollectionRow> =>
  newest?.collections.map((collection) => {
    const previousRow = find(previous?.collections, collection.name)
    // A new collection counts as changed if it was written after the previous poll.
    const hasChanged = collection.version > (previousRow?.version ?? previous?.version ?? Infinity)
    return { ...collection, changedAtMs: hasChanged ? atMs : previousRow?.changedAtMs }
  }) ??
  previous?.collections ??
  []
