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
import * as Option from "effect/Option"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { CallFailed } from "@distri/log/protocol/RaftTransport"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import * as Service from "@distri/rpc/service/Service"
import { NameRegistry } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"
import { Transport } from "@distri/rpc/transport/Transport"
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

export interface Processes {
  /** The id of this process, `INCARNATION@NODE`. It is stored. */
  readonly self: string
  /** False in any doubt. While the node is connected, this does no I/O. */
  readonly hasExited: (id: string) => Effect.Effect<boolean>
}

/**
 * Tells whether the process of a node has exited: another one runs under its name, or its connection has broken and
 * its host refuses a new one. Silence shows nothing, since the process may be paused or cut off.
 *
 * Undefined outside a node.
 */
const makeProcesses: Effect.Effect<Processes | undefined, never, ConnectionPool> = Effect.gen(
  function* () {
    const pool = yield* ConnectionPool
    const services = Option.all([
      yield* Effect.serviceOption(NameRegistry),
      yield* Effect.serviceOption(NodeTable),
      yield* Effect.serviceOption(Transport)
    ])
    if (Option.isNone(services)) return undefined
    const [{ self }, { nodes }, transport] = services.value

    // Not through the pool, which repeats an old error during its backoff.
    const isRefused = (address: string) =>
      Effect.scoped(transport.dial(address as Address)).pipe(
        Effect.match({ onSuccess: () => false, onFailure: (error) => error.isRefused === true }),
        Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.succeed(false) })
      )

    const hasExited = (id: string) =>
      Effect.suspend(() => {
        const at = id.indexOf("@")
        const [incarnation, node] = [Number(id.slice(0, at)), id.slice(at + 1) as NodeId]
        if (node === self.node) return Effect.succeed(incarnation !== self.incarnation)
        const view = SubscriptionRef.getUnsafe(nodes).get(node)
        if (view?.status === "up") return Effect.succeed(view.info.incarnation > incarnation)
        return view?.info.incarnation === incarnation && !pool.connected().has(node)
          ? isRefused(view.info.address)
          : Effect.succeed(false)
      })
    return { self: `${self.incarnation}@${self.node}`, hasExited }
  }
)
