/** Follows the running nodes, for the decisions that depend on what they declare (TG9, DB21). */
import * as Effect from "effect/Effect"
import type * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as Clock from "effect/Clock"
import type { Host } from "@distri/functions/Host"
import { LogMember } from "@distri/log/protocol/LogMember"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import type { NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { callNode } from "./NodeCall.ts"

/** A node that drains still writes. */
const mayWrite = ({ info, status }: NodeView) => status !== "down" && info.state !== "stopped"

/** Opens the latch now, and whenever a node comes, goes or changes its state. */
export const onChange = Effect.fnUntraced(function* (hasChanged: Latch.Latch) {
  yield* SubscriptionRef.changes((yield* NodeTable).nodes).pipe(
    Stream.map((views) =>
      [...views.values()]
        .filter(mayWrite)
        .map(({ info, status }) => `${info.node} ${info.incarnation} ${info.state} ${status}`)
        .join()
    ),
    Stream.changes,
    Stream.runForEach(() => hasChanged.open),
    Effect.forkScoped
  )
})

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

/** For a service that a node may lack. */
export const ifNotOffered = <A, E extends object>(call: Effect.Effect<A, E>, reply: A) =>
  call.pipe(
    Effect.catch((error) =>
      "isNotOffered" in error && error.isNotOffered === true
        ? Effect.succeed(reply)
        : Effect.fail(error)
    )
  )

/** Makes an effect that asks each other running node. `reply` is undefined if that node does not answer. */
export const makeSurvey = Effect.fnUntraced(function* <A, E>(
  self: string,
  ask: (call: ReturnType<typeof callNode>, info: UpdateInfo) => Effect.Effect<A, E>
) {
  const [{ nodes }, pool] = [yield* NodeTable, yield* ConnectionPool]
  const voiceOf = ({ info, status }: NodeView) => {
    const isLeaving = info.state === "draining"
    return ask(callNode(pool.connectToNode(info.node)), info).pipe(
      Effect.timeout(isLeaving || status !== "up" ? "1 second" : "5 seconds"),
      Effect.orElseSucceed(() => undefined),
      Effect.map((reply) => ({ node: info.node, isLeaving, reply }))
    )
  }
  return Effect.gen(function* () {
    const views = [...SubscriptionRef.getUnsafe(nodes).values()]
    const others = views.filter((view) => view.info.node !== self && mayWrite(view))
    const voices = yield* Effect.forEach(others, voiceOf, { concurrency: "unbounded" })
    // A node may exit without a further word, and is taken for down only much later.
    const isComplete = voices.every(({ isLeaving, reply }) => !isLeaving && reply !== undefined)
    return { voices, isComplete }
  })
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
