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

/** Indexes each list once, instead of scanning it: a node may have a thousand services or collections. */
const findByName = <A extends Named>(items: ReadonlyArray<A> | undefined, name: string) =>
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
    const completedCalls = ({ services }: Stats) => findByName(services, name)?.completed ?? 0
    // A node of an earlier release sends no recent `latencies`, so fall back to those of its whole uptime.
    const latencies = repliedThisPoll.map(({ reply }) =>
      findByName(reply!.latencies ?? reply!.stats.services, name)
    )
    const fingerprints = repliedThisPoll.flatMap(
      ({ info }) => findByName(info.services, name)?.fingerprint ?? []
    )
    const [described] = nodes.flatMap(({ lastReply }) => findByName(lastReply?.kinds, name) ?? [])
    return {
      name,
      isBuiltIn: isBuiltIn(name),
      kind: described?.kind ?? "service",
      needsUser: described?.needsUser ?? false,
      versions: new Set(fingerprints).size,
      calls: append(
        findByName(previous?.services, name)?.calls,
        sum(repliedThisPoll.map(({ rate }) => rate(completedCalls)))
      ),
      p50Ms: max(latencies.map((latency) => latency?.p50Ms)),
      p99Ms: max(latencies.map((latency) => latency?.p99Ms))
    }
  }).toSorted((a, b) => Number(a.isBuiltIn) - Number(b.isBuiltIn) || a.name.localeCompare(b.name))
}

/**
 * Lists the collections in `newestStats`, which come from the node with the highest database version. Without
 * those stats, the previous rows are kept.
 */
export const collectionRows = (
  previous: Overview | undefined,
  newestStats: Stats | undefined,
  atMs: number
): ReadonlyArray<CollectionRow> => {
  if (newestStats === undefined) return previous?.collections ?? []
  return newestStats.collections.map((collection) => {
    const previousRow = findByName(previous?.collections, collection.name)
    // A new collection counts as changed if there was a previous poll and it was written after that poll.
    const hasChanged = collection.version > (previousRow?.version ?? previous?.version ?? Infinity)
    return { ...collection, changedAtMs: hasChanged ? atMs : previousRow?.changedAtMs }
  })
}
