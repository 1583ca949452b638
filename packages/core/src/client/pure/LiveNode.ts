/** Chooses the node for a stream of live queries, where the choice is not left to `Placement`. */
import type { NodeView } from "../../nodes/pure/NodeTable.ts"

export interface Wishes {
  /** The service that carries live queries. */
  readonly service: string
  readonly queries: ReadonlySet<string>
  /** Decides among the nodes that offer equally many of `queries`. `Infinity` rules a node out. */
  readonly costOf: (node: NodeView) => number
}

export interface Choice {
  readonly address: string
  /** How many of the queries it offers. */
  readonly offered: number
}

export const choose = (
  nodes: Iterable<NodeView>,
  { costOf, queries, service }: Wishes
): Choice | undefined => {
  let best: (Choice & { readonly cost: number }) | undefined
  for (const node of nodes) {
    const { address, services, state } = node.info
    const cost = costOf(node)
    if (cost === Infinity || state !== "ready" || !services.some(({ name }) => name === service))
      continue
    const offered = services.filter(({ name }) => queries.has(name)).length
    if (best === undefined || (offered - best.offered || best.cost - cost) > 0)
      best = { address, offered, cost }
  }
  return best
}
