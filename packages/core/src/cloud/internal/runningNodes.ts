/** Follows the running nodes, for the decisions that depend on what they declare (TG9, DB21). */
import * as Effect from "effect/Effect"
import type * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Host } from "../../functions/Host.ts"
import { LogMember } from "../../log/LogMember.ts"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { NodeTable, type NodeView } from "../../nodes/NodeTable.ts"
import type { NodeId, UpdateInfo } from "../../rpc/UpdateInfo.ts"
import { callNode } from "../NodeCall.ts"
import { makeIsUnsure, meetingMs } from "./otherNodes.ts"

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
