/** Tells which nodes run, and whether this node has met them all yet. */
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Clock from "effect/Clock"
import type { Host } from "@distri/functions/Host"
import { LogMember } from "@distri/log/protocol/LogMember"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"

/** A node that drains still writes. */
export const mayWrite = ({ info, status }: NodeView) =>
  status !== "down" && info.state !== "stopped"

/** A node that has just started may not have met all others yet. `isNew`: it need only meet the members of the log. */
export const makeMayMissNodes = Effect.fnUntraced(function* (host: Host, isNew: boolean) {
  const isUnsure = yield* makeIsUnsure(host.node as NodeId)
  const [{ status }, { nodes }, startMs] = [yield* LogMember, yield* NodeTable, host.elapsedMs()]
  const isUnmet = (node: string) => {
    const view = SubscriptionRef.getUnsafe(nodes).get(node as NodeId)
    return node !== host.node && !(view && mayWrite(view))
  }
  return Effect.map(
    status,
    ({ learners, voters }) =>
      (!isNew && isUnsure()) ||
      (host.elapsedMs() - startMs < meetingMs && [...voters, ...learners].some(isUnmet))
  )
})

/** Longer than the lease of a lost leader, or the backoff of a dial, and then a look for the leader. */
export const meetingMs = 7000

/**
 * An engine lists no members, and nodes meet at its leader. So one that starts without a leader, or as the leader,
 * may not know the others yet (WR10). It does if it is the first leader, once it has met the leader that it found,
 * and once it or a node that it knows has run for a while.
 */
export const makeIsUnsure = Effect.fnUntraced(function* (self: NodeId) {
  const [clock, { nodes }] = [yield* Clock.Clock, yield* NodeTable]
  const { leader, term } = yield* (yield* LogMember).status
  const isFirst = term === 0 || (term === 1 && leader === self)
  const startedNs = clock.monotonicTimeNanosUnsafe()
  const knowsAll = ({ info: { incarnation, node } }: NodeView) =>
    node !== self && (node === leader || clock.currentTimeMillisUnsafe() - incarnation > meetingMs)
  return () =>
    !isFirst &&
    Number(clock.monotonicTimeNanosUnsafe() - startedNs) < meetingMs * 1e6 &&
    !Array.from(SubscriptionRef.getUnsafe(nodes).values()).some(knowsAll)
})

export const isRunning = ({ info, status }: NodeView) =>
  status !== "down" && info.state !== "draining" && info.state !== "stopped"

/** With `service`, only those that offer it. */
export const readyNodes = (nodes: ReadonlyMap<string, NodeView>, service?: string) =>
  Array.from(nodes.values())
    .filter(({ info, status }) => status === "up" && info.state === "ready")
    .filter(
      ({ info }) => service === undefined || info.services.some(({ name }) => name === service)
    )
    .map(({ info }) => info.node)
