/**
 * The baseline of the encrypt benchmark: decode the cover (the picture that hides the data), encrypt the
 * input, put two bits of it into each sample (one colour channel of a pixel), and let sharp write the whole
 * cover as a PNG.
 */
import { landscape } from "@distri/image/pure/Landscape"
import { samplePicture } from "@distri/image/samplePicture"
import * as Effect from "effect/Effect"
import { createCipheriv, randomBytes } from "node:crypto"
import sharp from "sharp"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"

const coverSize = { width: 960, height: 640 }

export const connect: Contender["connect"] = async () => {
  const input = await Effect.runPromise(samplePicture)
  const cover = await generateCover()
  const encrypt = async () => {
    const { data: samples, info } = await sharp(cover)
      .removeAlpha()
      .raw()
      .toBuffer({ resolveWithObject: true })
    embed(samples, seal(input))
    const { channels, height, width } = info
    return sharp(samples, { raw: { width, height, channels } })
      .png({ compressionLevel: 6 })
      .toBuffer()
  }
  const extraMetrics = { kB: (await encrypt()).length / 1000 }
  const runLoad = loopPromise(encrypt)
  return async (load) => ({ ...(await runLoad(load)), extraMetrics })
}

const seal = (content: Uint8Array): Uint8Array => {
  const cipher = createCipheriv("aes-256-gcm", randomBytes(32), randomBytes(12))
  return Buffer.concat([cipher.update(content), cipher.final(), cipher.getAuthTag()])
}

/** Spreads each byte over the two low bits of four samples, high bits first. */
const embed = (samples: Uint8Array, ciphertext: Uint8Array) => {
  for (let index = 0; index < ciphertext.length * 4; index++) {
    const bits = (ciphertext[index >> 2]! >> (6 - 2 * (index & 3))) & 3
    samples[index] = (samples[index]! & 0xfc) | bits
  }
}

/** The default cover of `Carrier.ts` in `@distri/image`, as a JPEG. */
const generateCover = async (): Promise<Uint8Array> => {
  const generator = landscape({ ...coverSize, seed: 20, grain: 3 })
  let step = generator.next()
  while (step.done !== true) step = generator.next()
  return sharp(step.value, { raw: { ...coverSize, channels: 3 } })
    .jpeg({ quality: 92 })
    .toBuffer()
}
