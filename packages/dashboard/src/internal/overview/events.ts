/** Derives the events of nodes from two consecutive polls. */
import { groupBy } from "effect/Array"
import { duration, list } from "../../page/format.ts"
import type { CloudEvent, Level } from "../api.ts"
import type { TrackedNode } from "./nodes.ts"

/** Refusals after a shorter pause belong to the same event. */
const refusalPauseMs = 20_000

/** What happened to several nodes at once is one event. */
export const nodeEvents = (
  before: ReadonlyMap<string, TrackedNode>,
  nodes: ReadonlyArray<TrackedNode>
): ReadonlyArray<CloudEvent> => {
  const all = nodes.flatMap((node) =>
    // A silence gets the time of the last reply, so that it stands before its effects.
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
  if (node.row.metrics.refused && node.refusedAtMs - before.refusedAtMs > refusalPauseMs)
    yield ["warning", `refused requests: ${node.row.refusalReasons.join(", ")}`]
}
