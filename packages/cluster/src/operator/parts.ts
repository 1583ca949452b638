/** What the handlers of the operator's services share. */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import type * as Schema from "effect/Schema"
import { ActionRefused, WorkNotFound } from "@distri/features/node/OperatorError"
import type { NoRunner } from "@distri/features/admin/services/WorkflowServices"
import { redirect } from "@distri/rpc/request/RequestContext"
import { isTransient } from "../storage/collections.ts"
import type { Controller } from "../jobs/controlsView.ts"
import type { Deletion } from "../entities/deletion.ts"
import type { Entities } from "../entities/entities.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import type { Messages } from "../entities/messageStorage.ts"

/** The parts of a runner. */
export interface Parts {
  readonly reads: MessageReads
  readonly deletion: Deletion
  readonly messages: Messages
  readonly entities: Entities
  /** The queues that this node knows, by the hash of their name. */
  readonly queueNames: ReadonlyMap<string, string>
  /** The schemas of the queues that this node has used, by name. */
  readonly queueSchemas: ReadonlyMap<string, Schema.Top>
  readonly controller: Controller
  readonly bytesMax: number
  readonly keepMs: number
}

type Declared = ActionRefused | NoRunner | WorkNotFound

/** Leaves the errors that the services declare. If the database is unavailable, another node may answer. */
export const orElsewhere = <A, E>(handler: Effect.Effect<A, E>) =>
  handler.pipe(
    Effect.catch((error) => {
      if (error instanceof ActionRefused || error instanceof WorkNotFound) return Effect.fail(error)
      const cause = Predicate.isTagged(error, "PersistenceError")
        ? (error as unknown as Error).cause
        : error
      return isTransient(cause)
        ? redirect(`its database is unavailable: ${(cause as Error).message}`, { started: true })
        : Effect.die(error)
    })
  ) as Effect.Effect<A, Extract<E, Declared>>
