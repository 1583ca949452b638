/** Decides which nodes `distri dev` restarts next (DA7). */
import type { ProcessState } from "@distri/dashboard/Supervisor"

/**
 * Nodes that do not serve restart together, because none gets ready without a majority. A node that serves
 * restarts alone, and only while no other is starting or has failed. A node with a fault is left as it is.
 */
export const nextRestarts = <Node extends { readonly state: ProcessState }>(
  nodes: ReadonlyArray<Node>,
  isOutdated: (node: Node) => boolean
): ReadonlyArray<Node> => {
  const down = nodes.filter(({ state }) => state === "starting" || state === "failed")
  if (down.length > 0) return down.filter(isOutdated)
  const next = nodes.find((node) => node.state === "running" && isOutdated(node))
  return next ? [next] : []
}
