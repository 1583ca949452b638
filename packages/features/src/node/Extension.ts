/**
 * Builds a layer of service handlers inside a node, where it can use the node's database and log.
 *
 * A layer provided to `CloudNode.layer` is built before the node, when the database and the log do not exist
 * yet. `buildInNode` passes the unbuilt layer to the node, which builds it later.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Database } from "@distri/database/node/Database"
import type { LogMember } from "@distri/log/protocol/LogMember"
import type { NodeTable } from "@distri/rpc/nodes/NodeTable"

type ProvidedByNode = Database | LogMember | NodeTable

/**
 * An extra layer that a node builds alongside its built-in handlers. A node has at most one: the
 * results of two calls of `buildInNode` do not combine.
 *
 * @category references
 */
export const Extension = Context.Reference<Layer.Layer<never, never, ProvidedByNode>>(
  "@distri/core/cloud/Extension",
  { defaultValue: () => Layer.empty }
)

/**
 * Defers building `layer` to the node. Provide the result only to `CloudNode.layer`, because the outputs
 * of `layer` exist only inside the node: the result's type declares them, so that it satisfies the
 * requirements of `CloudNode.layer`, but at run time it provides only `Extension`.
 *
 * @category layers
 */
export const buildInNode = <A, R>(
  layer: Layer.Layer<A, never, R>
): Layer.Layer<A, never, Exclude<R, ProvidedByNode>> =>
  Layer.effect(
    Extension,
    Effect.map(Effect.context<R>(), (outerContext) =>
      Layer.provide(layer, Layer.succeedContext(outerContext))
    )
  ) as never
