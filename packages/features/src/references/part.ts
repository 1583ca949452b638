/** Adds to a node the cascades that no mutation finishes: those of direct deletes and expiry, and large ones. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Host from "@distri/functions/Host"
import * as Gate from "@distri/functions/references/gate"
import { Halt } from "@distri/rpc/base/Halt"
import { adopt } from "@distri/functions/references/strays"
import { sweep } from "@distri/functions/references/sweep"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import { settleAbandoned } from "@distri/functions/references/notices"
import { CurrentCascadeGate } from "@distri/database/node/references/cascadeGate"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"
import { commitWithTriggers } from "../triggers/cascades.ts"

export const part = ({ collections, node, references }: NodeSetup): NodePart => {
  // The accounts had no such cascade before, so only a program that asks for references gets it.
  const follows = collections.some((each) => each?.declaredReferences?.length)
  // Every node needs the gate and `adopt`, because another release may declare a reference.
  const gate = Effect.flatMap(Host.make(node), (host) => Gate.make(host, follows))
  const start = Effect.gen(function* () {
    const host = yield* Host.make(node)
    const { guard } = yield* Halt
    const fork = <R>(work: Effect.Effect<unknown, unknown, R>) =>
      Effect.forkScoped(guard(Effect.orDie(work)))
    yield* fork(adopt(host, follows))
    if (references.edges.length > 0)
      yield* fork(sweep(host, commitWithTriggers(host, yield* LocalMutations.makeLazily(host))))
    if (follows) yield* fork(settleAbandoned(host))
  })
  return { database: Layer.succeed(CurrentCascadeGate, gate), handlers: Layer.effectDiscard(start) }
}
