/**
 * Defines the three limits on the size of a database, and chooses their values for a cloud (FL8, FL9).
 *
 * Every node holds the whole database, so all nodes enforce the lowest value that any of them has. Only the node that
 * proposes a write checks it: the log has no limits, and replicas cannot diverge over them.
 */
import * as Base from "@distri/store/state/Base"
import * as Footprint from "@distri/store/state/Footprint"
import type { Collection } from "@distri/store/state/State"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"

export const limitNames = ["maxBytes", "maxDocuments", "memory"] as const
export type Limit = (typeof limitNames)[number]

/** For each limit, an amount of what it counts: bytes of documents and indexes, documents, or bytes of heap. */
export type Amounts = Readonly<Record<Limit, number>>

export const amountsOf = (collection: Collection): Amounts => ({
  maxBytes: collection.bytes,
  maxDocuments: Base.size(collection),
  memory: Footprint.ofCollection(collection)
})

export interface Configured {
  readonly maxBytes?: number | undefined
  readonly maxDocuments?: number | undefined
}

/**
 * The limits of one node. Without `heapBytes`, they are fixed. `isExternal`: an engine keeps
 * the documents, so only the resident collections have to fit into the heap.
 */
export const ofNode = (given: Configured, isExternal: boolean, heapBytes = Infinity): Amounts => {
  const isFixed = !isExternal && heapBytes === Infinity
  return {
    maxBytes: given.maxBytes ?? (isFixed ? 1024 ** 3 : Infinity),
    maxDocuments: given.maxDocuments ?? (isFixed ? 1_000_000 : Infinity),
    memory: memoryBudgets(heapBytes).database
  }
}

export interface OtherNode {
  readonly node: string
  readonly limits: Amounts
}

export interface Capacity extends Amounts {
  /** For each limit that another node has lowered, that node. */
  readonly setBy?: { readonly [_ in Limit]?: OtherNode }
}

export const ofCloud = (own: Amounts, others: ReadonlyArray<OtherNode>): Capacity => {
  const [lowest, setBy] = [{ ...own }, {} as Record<Limit, OtherNode>]
  for (const other of others)
    for (const limit of limitNames) {
      if (other.limits[limit] >= lowest[limit]) continue
      lowest[limit] = other.limits[limit]
      setBy[limit] = other
    }
  return { ...lowest, setBy }
}
