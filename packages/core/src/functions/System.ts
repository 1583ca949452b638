/** Code that acts for the system, and not for a user. */
import * as Effect from "effect/Effect"
import { Acting } from "../rpc/Policy.ts"
import { type Steps, toEffect } from "./internal/definition.ts"

/** @internal */
export const system = {}

/**
 * Runs an effect, or a generator function, without the rules of any collection.
 *
 * ```ts
 * const invitation = yield* asSystem(db(Invitations).getOrFail(code))
 * ```
 *
 * @category combinators
 */
export const asSystem: {
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R>
  <A, Y extends Effect.Effect<any, any, any> = never>(
    block: () => Steps<Y, A>
  ): Effect.Effect<A, Effect.Error<Y>, Effect.Services<Y>>
} = (block: unknown) => {
  const effect = Effect.isEffect(block)
    ? block
    : Effect.suspend(() =>
        toEffect(typeof block === "function" ? block() : block, "the block of asSystem")
      )
  return Effect.provideService(effect, Acting, system) as Effect.Effect<never>
}
