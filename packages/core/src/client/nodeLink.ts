/** Lets a program's own client, inside a handler, call as the node (`nodeClient.ts`). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Gate } from "@distri/database/caller/Gate"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import type { Address } from "@distri/rpc/transport/Address"
import { Transport } from "@distri/rpc/transport/Transport"
import type { RunCall } from "@distri/rpc/calls/call"

/** How a handler's own `Client` finds that of the node. */
export const Link = Context.Service<{
  readonly transport: Transport["Service"]
  readonly addresses: ReadonlyArray<Address>
  readonly runCall: Effect.Effect<RunCall>
  /** Undefined if it refuses nothing. */
  readonly gate: Gate | undefined
}>("@distri/core/client/NodeLink")

/**
 * Runs the typed calls of services with `callers: "nodes"`, which would refuse a program's own client. Inside
 * a handler, the node makes such a call instead, if that client has the node's transport, and so its key, and
 * belongs to its cloud.
 */
export const makeRunAsNode = Effect.fnUntraced(function* (runCall: RunCall) {
  const { addresses } = yield* ConnectionPool
  const transport = yield* Transport
  const runAsNode: RunCall = (context, ...call) => {
    const link = Context.getOrUndefined(context, Link)
    if (link?.transport !== transport) return runCall(context, ...call)
    return addresses.pipe(
      Effect.flatMap((known) =>
        link.addresses.some((each) => known.has(each)) ? link.runCall : Effect.succeed(runCall)
      ),
      Effect.flatMap((run) => run(context, ...call))
    )
  }
  return runAsNode
})
