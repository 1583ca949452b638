/** Ends a handler's stream from the side. `Stream.interruptWhen` would pass each item through a queue and a fiber. */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"

/** Fails the running call of a service with a stream. */
export const StreamFailure = Context.Service<never, Deferred.Deferred<never, unknown>>(
  "@distri/core/rpc/StreamFailure"
)

/** Returns at once. The call ends with `failure`, also while its caller reads nothing. */
export const failStreamWhen = (failure: Effect.Effect<never, unknown>): Effect.Effect<void> =>
  // Each request has a scope.
  StreamFailure.use((call) => Effect.forkScoped(Deferred.into(failure, call))) as Effect.Effect<any>
