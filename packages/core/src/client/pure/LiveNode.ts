/** Chooses the node for a stream of live queries, where the choice is not left to `Placement`. */
import type { NodeView } from "@distri/rpc/nodes/pure/NodeTable"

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

/** How long a setback is remembered. */
const setbackMs = 60_000

interface Setback {
  readonly atMs: number
  /** How many subscriptions the node took: 0 if it could not be reached, `Infinity` if it refused none. */
  readonly held: number
}

/** The nodes, by address, that have recently failed a stream or had no room for all its subscriptions. */
export class Setbacks {
  readonly #byAddress = new Map<string, Setback>()

  /** `held` only falls while it is remembered, so a stream cannot go back and forth between full nodes. */
  record(address: string, held: number, nowMs: number): void {
    for (const [each, { atMs }] of this.#byAddress)
      if (nowMs - atMs >= setbackMs) this.#byAddress.delete(each)
    this.#byAddress.set(address, { atMs: nowMs, held: Math.min(held, this.room(address, nowMs)) })
  }

  /** How many subscriptions the node is expected to take. */
  room(address: string, nowMs: number): number {
    return this.recency(address, nowMs) > 0 ? this.#byAddress.get(address)!.held : Infinity
  }

  /** The ms until the node's setback is forgotten; 0 if it has none. */
  recency(address: string, nowMs: number): number {
    return Math.max(0, (this.#byAddress.get(address)?.atMs ?? -Infinity) + setbackMs - nowMs)
  }
}
