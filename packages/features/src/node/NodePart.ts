/** Lets a library bring services and collections to a node, by one layer that the program provides to it. */
import * as Context from "effect/Context"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import type * as Collection from "@distri/database/collection/Collection"
import type { Database } from "@distri/database/node/Database"
import type { NodeTable } from "@distri/rpc/nodes/NodeTable"
import type * as Service from "@distri/rpc/service/Service"

/** @category models */
export interface NodePart {
  /** Of `Service.make`, and named `distri/...`. */
  readonly services: ReadonlyArray<Service.Any>
  readonly collections: ReadonlyArray<Collection.Any>
  /** Makes the node deny by default (AC10). */
  readonly hasUsers?: boolean
  /** The node builds it once it has a database, which is before that can be read. `OwnClient` works in it. */
  readonly handlers: Layer.Layer<never, never, Database | NodeTable | SecureRandom>
}

const prefix = "@distri/core/cloud/NodePart/"

/** A node has one part of each `name`. @category layers */
export const layer = (name: string, part: NodePart): Layer.Layer<never> =>
  Layer.succeed(Context.Service<never, NodePart>(prefix + name), part)

/** Not an effect, because one more step of a fiber would change the order of events for existing seeds. */
export const provided = (): ReadonlyArray<NodePart> =>
  Array.from(Fiber.getCurrent()!.context.mapUnsafe).flatMap(([key, part]) =>
    key.startsWith(prefix) ? [part] : []
  )
