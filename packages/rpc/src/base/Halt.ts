/**
 * Stops the node when an invariant is violated.
 *
 * A defect ends only its own fiber: a forked loop dies unnoticed, and a server reports the defect to the
 * caller and continues. A node with a violated invariant must not continue. Code that steps a state machine
 * therefore runs inside `guard`, and the main program races against `stopped`.
 */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"

/** @category services */
export class Halt extends Context.Service<
  Halt,
  {
    /** Runs `self` unchanged. If `self` dies, `stopped` dies with the same defect. */
    readonly guard: <A, E, R>(self: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>

    /** Never succeeds. Dies with the first defect that `guard` saw. */
    readonly stopped: Effect.Effect<never>
  }
>()("@distri/core/Halt") {
  static readonly layer = Layer.effect(
    Halt,
    Effect.gen(function* () {
      const firstDefect = yield* Deferred.make<never>()
      return Halt.of({
        guard: Effect.tapDefect((defect) => Deferred.die(firstDefect, defect)),
        stopped: Deferred.await(firstDefect)
      })
    })
  )
}
