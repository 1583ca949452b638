/** Compares two consecutive polls of the nodes, and derives the dashboard's events, such as "restarted". */
import { groupBy } from "effect/Array"
import { duration, list } from "../../page/format.ts"
import type { CloudEvent, Level } from "../api.ts"
import type { TrackedNode } from "./nodes.ts"

/** Refusals that are at most this far apart belong to the same event. */
const refusalGapMaxMs = 20_000

/** Merges the same change on several nodes into one event. */
export const nodeEvents = (
  before: ReadonlyMap<string, TrackedNode>,
  nodes: ReadonlyArray<TrackedNode>
): ReadonlyArray<CloudEvent> => {
  const all = nodes.flatMap((node) =>
    // Events get the time of the node's last reply, so "stopped answering" sorts before its consequences.
    Array.from(changesOf(before.get(node.row.name), node), ([level, what]) => ({
      name: node.row.name,
      atMs: node.repliedAtMs,
      level,
      what
    }))
  )
  return Object.values(groupBy(all, ({ what }) => what)).map((group) => {
    const [{ atMs, level, what }] = group
    return { atMs, level, text: `${list(group.map(({ name }) => name))} ${what}.` }
  })
}

function* changesOf(
  before: TrackedNode | undefined,
  node: TrackedNode
): Generator<readonly [Level, string]> {
  const [was, now] = [before?.lastReply?.stats, node.reply?.stats]
  if (before === undefined || was === undefined) {
    if (now !== undefined) yield ["ok", "joined"]
    return
  }
  // Reports silence once, at the second missed poll in a row. A single missed poll is tolerated.
  if (node.missed === 2)
    yield was.state === "draining" ? ["unknown", "stopped"] : ["warning", "stopped answering"]
  if (now === undefined) return
  if (was.incarnation !== now.incarnation) yield ["ok", "restarted"]
  else if (before.missed > 1)
    yield ["ok", `answered again after ${duration(node.repliedAtMs - before.repliedAtMs)}`]
  if (was.state !== now.state) {
    if (now.state === "ready") yield ["ok", "became ready"]
    if (now.state === "draining") yield ["unknown", "began to drain"]
    if (now.state === "failed") yield ["critical", "failed"]
  }
  if (node.row.metrics.refused && node.refusedAtMs - before.refusedAtMs > refusalGapMaxMs)
    yield ["warning", `refused requests: ${node.row.refusalReasons.join(", ")}`]
}
