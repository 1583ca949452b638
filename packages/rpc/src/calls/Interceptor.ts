/** Lets the client of a gateway wrap each call, once its payload is encoded and a mutation has its key. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import type { Pin } from "./pin.ts"
import type { RunCall } from "./call.ts"

/** A client reads it when it is built. */
export const Interceptor = Context.Reference<(runCall: RunCall) => RunCall>(
  "@distri/core/client/Interceptor",
  { defaultValue: () => identity }
)

/** Says whose a call is, as JSON. It may learn more while the call waits. */
export type Claim = () => object

/** A write to a collection becomes a call much later than it was made, and by then a page may have another user. */
export interface Claimant {
  /** The claim of the operation that this fiber runs. */
  readonly claim: Effect.Effect<Claim>
  /** Gives all calls of `operation` one claim: by default, that of its start. */
  pinned<A, E, R>(operation: Effect.Effect<A, E, R>, claim?: Claim): Effect.Effect<A, E, R>
}

/** Only the client of a gateway has one. It too is read when the client is built. */
export const Claimant = Context.Reference<Claimant | undefined>("@distri/core/client/Claimant", {
  defaultValue: () => undefined
})

export const makePin = Claimant.useSync((claimant): Pin => claimant?.pinned ?? identity)
