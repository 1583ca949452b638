/** Actors inside each other, as `Me.as` and `asSystem` nest them. */
import { asSystem } from "@distri/core"
import { Effect, Random } from "effect"
import { Me } from "./doors.ts"

/** From the outside in. A user's name is that of its organisation. */
export type Nesting = ReadonlyArray<"system" | "a" | "b">

/** A nesting, and the organisation whose document it tries to reach. */
export const draw = Effect.gen(function* () {
  const depth = yield* Random.nextIntBetween(0, 3)
  const nesting = yield* Effect.replicateEffect(Random.choice(["system", "a", "b"] as const), depth)
  return { nesting, org: yield* Random.choice(["a", "b"] as const) }
})

export const nested = <A, E, R>(nesting: Nesting, effect: Effect.Effect<A, E, R>) =>
  nesting.reduceRight(
    (inner, actor) => (actor === "system" ? asSystem(inner) : Me.as({ id: actor })(inner)) as never,
    effect
  )
