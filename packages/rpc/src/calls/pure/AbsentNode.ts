/**
 * Decides whether a call that no present node can serve should wait for a node that restarts, catches up or
 * cannot be reached (CL30). The node table forgets such a node after 10 minutes, which ends the waiting.
 */
import type { NodeView } from "../../nodes/pure/NodeTable.ts"
import type { NodeId } from "../../wire/UpdateInfo.ts"

/** Whether an absent node last reported `service`, in a definition that no present node has. */
export const isWorthWaiting = (
  service: string,
  views: Iterable<Pick<NodeView, "info">>,
  isConnected: (node: NodeId) => boolean
): boolean => {
  // A node offers some of Distri's own services only if its program has the feature, and callers ask to find out.
  if (service.startsWith("distri/")) return false
  const present = new Set<string>()
  const absent = new Set<string>()
  for (const { info } of views) {
    const fingerprint = info.services.find(({ name }) => name === service)?.fingerprint
    const isPresent = info.state === "ready" && isConnected(info.node)
    if (fingerprint !== undefined) (isPresent ? present : absent).add(fingerprint)
  }
  return Array.from(absent).some((fingerprint) => !present.has(fingerprint))
}
