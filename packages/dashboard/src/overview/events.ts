/** Compares two consecutive polls of the nodes, and derives the dashboard's events, such as "restarted". */
import { damagedDigest } from "@distri/features/monitoring/Stats"
import { groupBy } from "effect/Array"
import { duration, list } from "../page/format.ts"
import type { CloudEvent, Level } from "../protocol/api.ts"
import { isSilent, type TrackedNode } from "./nodes.ts"

/** Refusals that are at most this far apart belong to the same event. */
const refusalGapMaxMs = 20_000

/** Merges the same change on several nodes into one event. */
export const nodeEvents = (
  previousByName: ReadonlyMap<string, TrackedNode>,
  nodes: ReadonlyArray<TrackedNode>
): ReadonlyArray<CloudEvent> => {
  const changes = nodes.flatMap((node) =>
    // Events get the time of the node's last reply, so "stopped responding" sorts before its consequences.
    Array.from(changesOf(previousByName.get(node.row.name), node), ([level, phrase]) => ({
      name: node.row.name,
      atMs: node.repliedAtMs,
      level,
      phrase
    }))
  )
  return Object.values(groupBy(changes, ({ phrase }) => phrase)).map((group) => {
    const [{ atMs, level, phrase }] = group
    return { atMs, level, text: `${list(group.map(({ name }) => name))} ${phrase}.` }
  })
}

function* changesOf(
  before: TrackedNode | undefined,
  node: TrackedNode
): Generator<readonly [Level, string]> {
  const oldStats = before?.lastReply?.stats
  const newStats = node.reply?.stats
  if (before === undefined || oldStats === undefined) {
    if (newStats !== undefined) yield ["ok", "joined"]
    return
  }
  // Reports silence once, at the second missed poll in a row. A single missed poll is tolerated.
  if (node.missed === 2)
    yield oldStats.state === "draining" ? ["unknown", "stopped"] : ["warning", "stopped responding"]
  if (newStats === undefined) return
  if (oldStats.incarnation !== newStats.incarnation) yield ["ok", "restarted"]
  else if (isSilent(before))
    yield ["ok", `responded again after ${duration(node.repliedAtMs - before.repliedAtMs)}`]
  if (oldStats.state !== newStats.state) {
    if (newStats.state === "ready") yield ["ok", "became ready"]
    if (newStats.state === "draining") yield ["unknown", "started draining"]
    if (newStats.state === "failed") yield ["critical", "failed"]
  }
  if (oldStats.digest !== damagedDigest && newStats.digest === damagedDigest)
    yield ["warning", "detected damage to its replica"]
  // A repair can take less time than lies between two polls.
  if ((node.reply?.replica?.repairs ?? 0) > (before.lastReply?.replica?.repairs ?? Infinity))
    yield ["warning", "repaired its replica"]
  const isRefusing = Boolean(node.row.metrics.refused)
  const beganToRefuse = isRefusing && node.refusedAtMs - before.refusedAtMs > refusalGapMaxMs
  if (beganToRefuse) yield ["warning", `rejected requests: ${node.row.refusalReasons.join(", ")}`]
}
