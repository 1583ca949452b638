import { assert, it } from "@effect/vitest"
import * as Envelope from "@distri/core/peer/Envelope"
import * as Effect from "effect/Effect"
import sharp from "sharp"
import { Carrier } from "../src/Carrier.ts"
import { carrierLayer, tagOf, text, vips } from "./support.ts"

const svg = text("<svg xmlns='http://www.w3.org/2000/svg' width='9' height='9'/>")
const settings = () => [sharp.cache(), sharp.concurrency()]
const decodesSvg = vips(() =>
  sharp(svg)
    .metadata()
    .then(
      () => true,
      () => false
    )
)

// One test, in a file of its own: what it changes is changed for the whole process.
it.effect("[IM11] leaves the global sharp settings alone, unless hardenSharp is set", () =>
  Effect.gen(function* () {
    const before = settings()
    yield* Effect.provide(Carrier, carrierLayer())
    assert.deepStrictEqual(settings(), before)
    assert.isTrue(yield* decodesSvg)

    yield* Effect.gen(function* () {
      const carrier = yield* Carrier
      assert.isFalse(yield* decodesSvg)
      assert.strictEqual(sharp.concurrency(), 1)
      assert.strictEqual(sharp.cache().memory.max, 0)
      const png = yield* vips(() => sharp({ create: blank }).png().toBuffer())
      assert.strictEqual(yield* tagOf(carrier.find(png)), "NotDistri")
      for (const format of ["tiff", "avif"] as const) {
        const bytes = yield* vips(() => sharp(png).toFormat(format, { effort: 0 }).toBuffer())
        yield* carrier.hide(yield* Envelope.seal(svg), { cover: { bytes } })
      }
    }).pipe(Effect.provide(carrierLayer({ hardenSharp: true })))
  })
)

const blank = { width: 64, height: 64, channels: 3, background: "#000000" } as const
