/** Code that acts for the system, and not for a user. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { Acting } from "@distri/rpc/request/Actor"
import { type Steps, toEffect } from "./definition.ts"
import { witnessedWrite } from "./witness.ts"

/**
 * Runs an effect, or a generator function, without the rules of any collection. A `Me.as` inside it narrows again.
 *
 * ```ts
 * const invitation = yield* asSystem(db(Invitations).getOrFail(code))
 * ```
 *
 * @category combinators
 */
export const asSystem = /* @__PURE__ */ witnessedWrite(
  "asSystem",
  <A, E = never, R = never, Y extends Effect.Effect<any, any, any> = never>(
    // No overloads: TypeScript would infer nothing where `asSystem` is an argument.
    block: Effect.Effect<A, E, R> | (() => Steps<Y, A>)
  ): Effect.Effect<A, E | Effect.Error<Y>, R | Effect.Services<Y>> => {
    const effect = Effect.isEffect(block)
      ? block
      : Effect.suspend(() =>
          toEffect(typeof block === "function" ? block() : block, "the block of asSystem")
        )
    return Effect.updateContext(effect as Effect.Effect<never>, (around: Context.Context<never>) =>
      Context.add(around, Acting, { _tag: "System", around })
    )
  }
)
