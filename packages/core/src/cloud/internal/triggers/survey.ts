/** Asks the running nodes which triggers they declare (TG9). */
import * as Effect from "effect/Effect"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Triggers } from "../../../database/node/internal/triggers.ts"
import type { Voice } from "../../../database/node/pure/TriggersInForce.ts"
import { ConnectionPool } from "../../../nodes/ConnectionPool.ts"
import { NodeTable, type NodeView } from "../../../nodes/NodeTable.ts"
import { callNode } from "../../NodeCall.ts"
import { ListTriggers } from "../../TriggerServices.ts"
import { ComputeOnly, isComputeOnly } from "../computeOnly.ts"

/** A node that drains still writes. */
export const mayWrite = ({ info, status }: NodeView) =>
  status !== "down" && info.state !== "stopped"

export const make = Effect.fnUntraced(function* (self: string, triggers: Triggers) {
  const [{ nodes }, pool] = [yield* NodeTable, yield* ConnectionPool]
  const ask = ({ info }: NodeView) => {
    const call = callNode(pool.connectToNode(info.node))
    const all = Effect.catchIf(
      call(ListTriggers, { asksOthers: false }),
      (error) => "isNotOffered" in error && error.isNotOffered === true,
      () => Effect.succeed([])
    )
    const listed = isComputeOnly(info) ? call(ComputeOnly, undefined) : Effect.undefined
    return Effect.all({ node: Effect.succeed(info.node), all, listed }).pipe(
      Effect.timeout(info.state === "draining" ? "1 second" : "5 seconds"),
      Effect.orElseSucceed(() => ({ node: info.node, all: undefined, listed: undefined }))
    )
  }
  return Effect.gen(function* () {
    const views = [...SubscriptionRef.getUnsafe(nodes).values()]
    const others = views.filter((view) => view.info.node !== self && mayWrite(view))
    const replies = yield* Effect.forEach(others, ask, { concurrency: "unbounded" })
    const leaving = new Set(
      others.flatMap(({ info }) => (info.state === "draining" ? info.node : []))
    )
    return {
      // A node may exit without a further word, and is taken for down only much later.
      isComplete: leaving.size === 0 && replies.every(({ all }) => all !== undefined),
      collections: replies.flatMap(({ all = [] }) => all.map(({ collection }) => collection)),
      /** A compute-only node has a say only in the collections that it lists (LM32). */
      voicesOn: (collection: string): Array<Voice> => [
        { node: self, declared: triggers.declaredFor(collection) },
        ...replies
          .filter(({ listed }) => listed?.includes(collection) !== false)
          .map(({ all, node }) => ({
            node,
            isLeaving: leaving.has(node),
            declared: all?.filter((each) => each.collection === collection && each.isDeclared)
          }))
      ]
    }
  })
})
