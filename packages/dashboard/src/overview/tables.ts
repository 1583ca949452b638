/** Combines the replies of all nodes into the rows of services, collections and thread pools. */
import { groupBy } from "effect/Array"
import { memoize } from "effect/Function"
import { isBuiltIn } from "@distri/features/monitoring/StatusServices"
import type { Stats } from "@distri/features/monitoring/Stats"
import { SummarizeWork } from "@distri/features/admin/services/WorkflowServices"
import { append, max, sum } from "../page/series.ts"
import type { CollectionRow, Overview, ServiceRow, ThreadPoolRow } from "../protocol/api.ts"
import type { ErrorCount, Reply, TrackedNode } from "./nodes.ts"

interface Named {
  readonly name: string
}

const indexByName = memoize(
  (items: ReadonlyArray<Named>) => new Map(items.map((item) => [item.name, item]))
)

/** Indexes each list once, instead of scanning it: a node may have a thousand services or collections. */
const findByName = <A extends Named>(items: ReadonlyArray<A> | undefined, name: string) =>
  items && (indexByName(items).get(name) as A | undefined)

const errorsByService = memoize(
  (errors: ReadonlyArray<ErrorCount>) =>
    new Map(Object.entries(groupBy(errors, ({ service }) => service)))
)

const errorsOf = (reply: Reply | undefined, service: string): ReadonlyArray<ErrorCount> =>
  (reply && errorsByService(reply.errors).get(service)) ?? []

const total = (errors: ReadonlyArray<ErrorCount>) => sum(errors.map(({ count }) => count)) ?? 0

/** A typed error is one of a service's answers. These two are not. */
const isFailure = ({ type }: ErrorCount) => type === "ServiceFailed" || type === "DeadlineExceeded"

const errorColumns = (
  previous: ServiceRow | undefined,
  nodes: ReadonlyArray<TrackedNode>,
  service: string
): Pick<ServiceRow, "errors" | "errorTotals" | "isFailing"> => {
  const reporting = nodes.filter(({ reply }) => reply !== undefined)
  const rateOf = (isCounted: (error: ErrorCount) => boolean) =>
    sum(
      reporting.map(({ rate }) =>
        rate((reply) => total(errorsOf(reply, service).filter(isCounted)))
      )
    )
  const all = nodes.flatMap(({ lastReply }) => errorsOf(lastReply, service))
  return {
    errors: append(
      previous?.errors,
      rateOf(() => true)
    ),
    isFailing: Boolean(rateOf(isFailure)),
    errorTotals: Object.entries(groupBy(all, ({ type }) => type))
      .map(([type, errors]) => [type, total(errors)] as const)
      .toSorted((a, b) => b[1] - a[1])
  }
}

/**
 * Lists the application's services, then the built-in ones that were called, except the one that the
 * dashboard polls. Each latency is the maximum over the nodes.
 */
export const serviceRows = (
  previous: Overview | undefined,
  nodes: ReadonlyArray<TrackedNode>
): ReadonlyArray<ServiceRow> => {
  const names = nodes
    .flatMap(({ lastReply }) => lastReply?.stats.services ?? [])
    .filter(({ completed, name }) => completed > 0 || !isBuiltIn(name))
    .map(({ name }) => name)
    .filter((name) => name !== SummarizeWork._tag)
  const repliedThisPoll = nodes.filter(({ reply }) => reply !== undefined)
  return Array.from(new Set(names), (name) => {
    const completedCalls = ({ stats }: Reply) => findByName(stats.services, name)?.completed ?? 0
    const latencies = repliedThisPoll.map(({ reply }) => findByName(reply!.latencies, name))
    const fingerprints = repliedThisPoll.flatMap(
      ({ info }) => findByName(info.services, name)?.fingerprint ?? []
    )
    const [described] = nodes.flatMap(({ lastReply }) => findByName(lastReply?.kinds, name) ?? [])
    const previousRow = findByName(previous?.services, name)
    return {
      name,
      isBuiltIn: isBuiltIn(name),
      kind: described?.kind ?? "service",
      needsUser: described?.needsUser ?? false,
      versions: new Set(fingerprints).size,
      calls: append(
        previousRow?.calls,
        sum(repliedThisPoll.map(({ rate }) => rate(completedCalls)))
      ),
      ...errorColumns(previousRow, nodes, name),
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

export const threadPoolRows = ({ reply, row }: TrackedNode): ReadonlyArray<ThreadPoolRow> =>
  Array.from(reply?.threadPools ?? [], (pool) => ({ ...pool, node: row.name }))
