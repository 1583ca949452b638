/**
 * Lets handlers be built inside a node, with its database and its log.
 *
 * A layer that is provided to `CloudNode.layer` is built before the node, when neither exists. This one
 * hands the node its recipe instead.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { Database } from "../database/Database.ts"
import type { LogMember } from "../log/LogMember.ts"
import type { NodeTable } from "../nodes/NodeTable.ts"

type OfNode = Database | LogMember | NodeTable

/** What a node builds beside its own handlers. There is at most one. @category references */
export const Extension = Context.Reference<Layer.Layer<never, never, OfNode>>(
  "@distri/core/cloud/Extension",
  { defaultValue: () => Layer.empty }
)

/** Provide the result to `CloudNode.layer`: its services exist only inside the node. @category layers */
export const insideNode = <A, R>(
  layer: Layer.Layer<A, never, R>
): Layer.Layer<A, never, Exclude<R, OfNode>> =>
  Layer.effect(
    Extension,
    Effect.map(Effect.context<R>(), (outside) =>
      Layer.provide(layer, Layer.succeedContext(outside))
    )
  ) as never
