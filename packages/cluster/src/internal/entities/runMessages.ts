/** What messages need to know of the engine of 0.1.0, whose runs are entities (`legacy/seam.ts`). */
import type * as Envelope from "effect/cluster/Envelope"
import type * as Reply from "effect/cluster/Reply"
import * as Effect from "effect/Effect"
import { constFalse, constTrue, constUndefined, constVoid, identity } from "effect/Function"
import type { Request } from "../storage/collections.ts"
import type { Instance } from "../storage/currentWork.ts"
import { describeRequest } from "../storage/envelopes.ts"
import type { Delivery } from "./pure/Inbox.ts"

export interface RunMessages {
  readonly isOfWorkflow: (entityType: string) => boolean
  readonly isRun: (request: Request) => boolean
  /** Whether a delivery that ends with its process counts as a crash (WF13). */
  readonly isCounted: (request: Request) => boolean
  readonly cancellationsFirst: (all: ReadonlyArray<Delivery>) => ReadonlyArray<Delivery>
  readonly describe: (request: Request) => string
  /** Suspends a run that has met a value of another release (WF12). */
  readonly hold: (run: Instance, cause: string) => void
  /** Wraps a call to an entity. */
  readonly guardCall: <A, E, R>(call: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
  /** How a request to a run or its timers differs from a message. Undefined for a message. */
  readonly traitsOf: (
    envelope: Envelope.PartialRequestEncoded,
    sender: Instance | undefined
  ) => { fields: Partial<Request>; isFollowUp: boolean; isExempt: boolean } | undefined
  /** What a request stores with its final reply. */
  readonly fieldsOfEnd: (request: Request, reply: Reply.Encoded) => Effect.Effect<object>
}

export const none: RunMessages = {
  isOfWorkflow: constFalse,
  isRun: constFalse,
  isCounted: constTrue,
  cancellationsFirst: identity,
  describe: describeRequest,
  hold: constVoid,
  guardCall: identity,
  traitsOf: constUndefined,
  fieldsOfEnd: () => Effect.succeed({})
}
