/** A query has no clock and no random numbers, but a default that a stored document lacks may need them (DB70). */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"

/** The services that a query's handler does not get. */
export const Withheld = Context.Reference("@distri/core/functions/Withheld", {
  defaultValue: () => Context.empty()
})

/** Set in a query. It gets each call of a global such as `Date.now` (FN64). */
export const OnImpureCall = Context.Reference<
  ((name: string, kind: "time" | "random") => void) | undefined
>("@distri/core/functions/OnImpureCall", { defaultValue: () => undefined })

export const forSchema = <A, E>(decoding: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Exit.isExit(decoding)
    ? decoding
    : Effect.withFiber((fiber) => Effect.provideContext(decoding, fiber.getRef(Withheld)))
