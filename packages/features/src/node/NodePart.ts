/**
 * The one way to extend a node. `CloudNode.ts` lists the parts of Distri, and a library adds its own with `layer`.
 *
 * A node builds the members of its parts in this order, and then opens for requests:
 *
 * ```
 *   log --> database --> the database --> provides --> handlers --> server --> catch up --> beforeReady
 * ```
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Collection from "@distri/database/collection/Collection"
import type { References } from "@distri/database/node/references/references"
import type { Triggers } from "@distri/database/node/triggers/triggers"
import type * as Service from "@distri/rpc/service/Service"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"

/** @category models */
export interface NodePart {
  /** Of `Service.make`, and named `distri/...`. */
  readonly services?: ReadonlyArray<Service.Any>
  readonly collections?: ReadonlyArray<Collection.Any>
  /** Makes the node deny by default (AC10). */
  readonly hasUsers?: boolean
  /** Services that only the node's `Database` is built with. */
  readonly database?: Layer.Layer<never, never, any>
  /** Services for later parts, for all handlers, and for the layers on top of the node. */
  readonly provides?: Layer.Layer<never, never, any>
  /** The handlers of `services`, and the background work. The database cannot be read yet. `OwnClient` works here. */
  readonly handlers?: Layer.Layer<never, never, any>
  /** Runs after that of the earlier parts. `hasCaughtUp` is false if the node has found no leader. */
  readonly beforeReady?: (hasCaughtUp: boolean) => Effect.Effect<void, never, any>
}

/** What is known of a node before it is built. Distri's own parts are made from this. */
export interface NodeSetup {
  readonly node: NodeId
  /** The services of the program. */
  readonly services: ReadonlyMap<string, Service.Any>
  /** Those that the program lists. */
  readonly collections: ReadonlyArray<Collection.Any>
  /** Those that the parts of libraries bring. */
  readonly libraryCollections: ReadonlyArray<Collection.Any>
  readonly references: References
  readonly triggers: Triggers
  /** What the program has provided to the node. */
  readonly context: Context.Context<never>
}

const prefix = "@distri/core/cloud/NodePart/"

/** Adds a part to the node that this layer is provided to. A node has one part of each `name`. @category layers */
export const layer = (name: string, part: NodePart): Layer.Layer<never> =>
  Layer.succeed(Context.Service<never, NodePart>(prefix + name), part)

export const providedIn = ({ mapUnsafe }: Context.Context<never>): ReadonlyArray<NodePart> =>
  Array.from(mapUnsafe).flatMap(([key, part]) => (key.startsWith(prefix) ? [part] : []))

export const servicesOf = (
  ...groups: ReadonlyArray<{ readonly requests: ReadonlyMap<string, unknown> }>
) => groups.flatMap(({ requests }) => [...requests.values()]) as Array<Service.Any>

/** One member of all `parts`. Where two provide the same service, the later one wins. */
export const merge = (parts: ReadonlyArray<NodePart>, member: "database" | "handlers") =>
  Layer.mergeAll(Layer.empty, ...parts.flatMap((part) => part[member] ?? [])) as Layer.Layer<never>

/** The `provides` of all `parts`, each built with those before it. */
export const stack = (parts: ReadonlyArray<NodePart>) =>
  parts.reduce<Layer.Layer<never>>(
    (below, { provides }) => (provides ? (Layer.provideMerge(provides, below) as never) : below),
    Layer.empty
  )
