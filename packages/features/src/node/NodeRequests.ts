/**
 * Requests between nodes, for packages that are built on top of a running node, such as `@distri/cluster`.
 *
 * A node's services are fixed when it starts, but a handler for a topic can be registered at any time.
 * Requests use the node's connections and identity, and clients cannot send them.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { CallFailed } from "@distri/log/protocol/RaftTransport"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import * as Service from "@distri/rpc/service/Service"
import { makeProcesses, type Processes } from "./processes.ts"
import { callNode } from "./NodeCall.ts"

type Handler = (body: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<string>, CallFailed>

/** @category protocols */
export class NodeRequest extends Service.make("distri/NodeRequest", {
  payload: Schema.Struct({ topic: Schema.String, body: Schema.Array(Schema.String) }),
  success: Schema.Array(Schema.String),
  error: CallFailed,
  access: "internal",
  concurrency: 4096
}) {}

/** @category services */
export class NodeRequests extends Context.Service<
  NodeRequests,
  {
    /** Handles the requests of a topic until the scope closes. Register one handler per topic at a time. */
    readonly serve: (topic: string, handler: Handler) => Effect.Effect<void, never, Scope.Scope>
    /** Sends up to 2 MiB to the named node, without retries. Fails if the node does not serve the topic. */
    readonly call: (node: string, topic: string, body: ReadonlyArray<string>) => ReturnType<Handler>
    /** Tells whether the process of a node has exited. A node always provides it; a test double may omit it. */
    readonly processes?: Processes | undefined
  }
>()("@distri/core/cloud/NodeRequests, which CloudNode.layer(services, { listen }) provides") {
  /** Also provides the handler of `NodeRequest`. */
  static readonly layer = Layer.unwrap(
    Effect.map(Effect.all([ConnectionPool, makeProcesses]), ([pool, processes]) => {
      const handlers = new Map<string, Handler>()
      return Layer.merge(
        NodeRequest.toLayer(
          ({ body, topic }) =>
            handlers.get(topic)?.(body) ?? Effect.fail(new CallFailed({ started: false }))
        ),
        Layer.succeed(NodeRequests, {
          processes,
          serve: (topic, handler) =>
            Effect.acquireRelease(
              Effect.sync(() => void handlers.set(topic, handler)),
              () =>
                Effect.sync(() => {
                  if (handlers.get(topic) === handler) handlers.delete(topic)
                })
            ),
          call: (node, topic, body) =>
            callNode(pool.connectToNode(node))(NodeRequest, { topic, body })
        })
      )
    })
  )
}
