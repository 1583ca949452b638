/** Decides what `distri dev` restarts next (DA7). */
import type { ProcessState } from "@distri/dashboard/Supervisor"

/**
 * Starting and failed nodes restart together, because none becomes ready without a majority. Running nodes
 * restart one at a time, and only while no node is starting or has failed. Nodes that the user has killed,
 * paused or partitioned are skipped.
 */
export const nextRestarts = <Node extends { readonly state: ProcessState }>(
  nodes: ReadonlyArray<Node>,
  isOutdated: (node: Node) => boolean
): ReadonlyArray<Node> => {
  const startingOrFailed = nodes.filter(({ state }) => state === "starting" || state === "failed")
  if (startingOrFailed.length > 0) return startingOrFailed.filter(isOutdated)
  const next = nodes.find((node) => node.state === "running" && isOutdated(node))
  return next ? [next] : []
}

/** A gateway that serves restarts after the nodes, which by then offer the services that it will call. */
export const isGatewaysTurn = (
  gateway: { readonly isServing: boolean },
  nodes: ReadonlyArray<{ readonly state: ProcessState }>,
  nodesToRestart: ReadonlyArray<unknown>
): boolean =>
  !gateway.isServing ||
  (nodesToRestart.length === 0 &&
    !nodes.some(({ state }) => state === "starting" || state === "failed"))
