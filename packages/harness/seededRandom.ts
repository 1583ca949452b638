import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"

/** A `SecureRandom` that draws from `Random`, so that a simulated test has the same ids in each run. */
export const SeededRandom = Layer.effect(
  SecureRandom.SecureRandom,
  Effect.map(Random.Random, (random) =>
    SecureRandom.make((size) =>
      Uint8Array.from({ length: size }, () => random.nextDoubleUnsafe() * 256)
    )
  )
)
