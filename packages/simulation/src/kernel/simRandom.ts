/** Implements Effect's `Random` and `SecureRandom` services on a seeded generator. */
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as EffectRandom from "effect/Random"
import type { Random } from "../random/Random.ts"

export const simRandom = (random: Random): EffectRandom.Random => ({
  nextDoubleUnsafe: () => drawFraction(random),
  nextIntUnsafe: () => Math.floor((2 * drawFraction(random) - 1) * Number.MAX_SAFE_INTEGER)
})

/** Deterministic, and therefore not cryptographically secure. */
export const simSecureRandom = (random: Random): SecureRandom.SecureRandom["Service"] =>
  SecureRandom.make((size) => Uint8Array.from({ length: size }, () => random.below(256)))

/** In [0, 1), in steps of 2^-53: one draw gives the upper 27 bits, another the lower 26. */
const drawFraction = (random: Random): number =>
  ((random.uint32() >>> 5) * 2 ** 26 + (random.uint32() >>> 6)) / 2 ** 53
