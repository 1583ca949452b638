/**
 * Generates pictures for demos and load tests, so that no photograph has to be licensed or shipped.
 */
import * as Effect from "effect/Effect"
import { writeStoredPng } from "./pngWriter.ts"
import * as Sliced from "./sliced.ts"
import * as Vips from "./vips.ts"
import { landscape } from "./pure/Landscape.ts"

/**
 * A JPEG of 600 x 400 pixels and about 80 kB, which looks and compresses like a photograph. Its bytes change
 * only with the version of the image library `sharp`.
 *
 * @category constructors
 */
export const samplePicture: Effect.Effect<Uint8Array> = Effect.gen(function* () {
  const size = { width: 600, height: 400 }
  const pixels = yield* Sliced.run(landscape({ ...size, seed: 7, grain: 12 }))
  return yield* Effect.orDie(
    Vips.run(() =>
      Vips.open(pixels, { raw: { ...size, channels: 3 } })
        .jpeg({ quality: 92 })
        .toBuffer()
    )
  )
})

/**
 * A small PNG, about 3 kB, that differs for every `seed`. Made in well under a millisecond, so a
 * load test can give each of thousands of clients its own.
 *
 * @category constructors
 */
export const distinctPicture = (seed: number): Uint8Array => {
  const size = { width: 36, height: 27 }
  const pixels = Sliced.runSync(landscape({ ...size, seed, grain: 6 }))
  // Two seeds could produce the same noise, so the seed itself is written into the first pixels.
  new DataView(pixels.buffer).setFloat64(0, seed)
  return Sliced.runSync(writeStoredPng(pixels, size))
}
