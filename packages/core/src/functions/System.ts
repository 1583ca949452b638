/** Code that acts for the system, and not for a user. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Acting } from "../rpc/Actor.ts"
import { type Steps, toEffect } from "./internal/definition.ts"

/**
 * Runs an effect, or a generator function, without the rules of any collection. A `Me.as` inside it narrows again.
 *
 * ```ts
 * const invitation = yield* asSystem(db(Invitations).getOrFail(code))
 * ```
 *
 * @category combinators
 */
export const asSystem: {
  <A, Y extends Effect.Effect<any, any, any> = never>(
    block: () => Steps<Y, A>
  ): Effect.Effect<A, Effect.Error<Y>, Effect.Services<Y>>
  // The last, because that is the one that TypeScript infers from where `asSystem` is an argument.
  <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R>
} = (block: unknown) => {
  const effect = Effect.isEffect(block)
    ? block
    : Effect.suspend(() =>
        toEffect(typeof block === "function" ? block() : block, "the block of asSystem")
      )
  return Effect.updateContext(effect as Effect.Effect<never>, (around: Context.Context<never>) =>
    Context.add(around, Acting, { _tag: "System", around })
  )
}
