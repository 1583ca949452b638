/** What a node does for `Topic.ts`. */
import * as Context from "effect/Context"
import type * as DateTime from "effect/DateTime"
import type * as Effect from "effect/Effect"
import type * as Rpc from "effect/rpc/Rpc"
import type * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import type { Database } from "@distri/database/node/Database"
import type { DbWrite } from "./DbWrite.ts"

/** The second argument of a consumer's handler. It is the same on each run. @category models */
export interface EventInfo {
  /** Unique among all events. Use it as the idempotency key of an effect outside the cloud. */
  readonly id: string
  /** The log time of the commit that published the event. */
  readonly time: DateTime.Utc
}

/** What `consume` records. */
export interface Definition {
  readonly topic: string
  readonly name: string
  readonly from?: "oldest" | undefined
  readonly schema: Schema.Top
  readonly handler: (event: unknown, info: EventInfo) => Effect.Effect<unknown, unknown>
}

/** A node provides this wherever it provides `Database`, which stands for both in types. */
export class Topics extends Context.Service<
  Topics,
  {
    readonly publish: (
      write: DbWrite["Service"],
      topic: string,
      schema: Schema.Top,
      event: unknown
    ) => Effect.Effect<void>
    /** Runs the consumer, with the services of the calling fiber, until the scope closes. */
    readonly consume: (definition: Definition) => Effect.Effect<void, never, Scope.Scope>
    /** What code outside a request needs of the node: the handlers that it was given, and its services. */
    readonly context: Context.Context<Database>
    readonly offered: ReadonlyMap<string, Rpc.Any>
    /** The schemas of the topics that this node has used. */
    readonly schemas?: ReadonlyMap<string, Schema.Top>
  }
  // Effect prints this key when the service is missing, so the key includes the remedy.
>()(
  "@distri/core/Topics; provide the node to a consumer: consumer.pipe(Layer.provideMerge(CloudNode.layer(...)))"
) {}
