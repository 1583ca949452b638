import { assert, it as test, layer } from "@effect/vitest"
import * as Envelope from "@distri/core/peer/Envelope"
import * as Service from "@distri/rpc/service/Service"
import * as ConfigProvider from "effect/ConfigProvider"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import { Carrier } from "../src/Carrier.ts"
import { Encrypt, Hide } from "../src/ImageServices.ts"
import * as Vips from "../src/vips.ts"
import { openImage } from "../src/openImage.ts"
import { carrierLayer, noise, same, samplesOf, sharp, vips } from "./support.ts"

const plain = (background: string) =>
  sharp({ create: { width: 64, height: 64, channels: 4, background } })
const clear = () => plain("#00000000")
const red = () => plain("#c82828")
const [onWhite, asRed] = [
  [255, 255, 255],
  [200, 40, 40]
]

layer(carrierLayer({ fileMax: "100 KiB" }))("a cover", (it) => {
  it.effect.each<readonly [string, () => Promise<Uint8Array>, ReadonlyArray<number>]>([
    ["transparent", () => clear().png().toBuffer(), onWhite],
    ["half transparent", () => plain("#00000080").png().toBuffer(), [127, 127, 127]],
    ["transparent and grey", () => clear().toColourspace("b-w").png().toBuffer(), onWhite],
    ["transparent, of 16 bits", () => clear().toColourspace("rgb16").png().toBuffer(), onWhite],
    [
      "of 16 bits, with a profile",
      () => red().toColourspace("rgb16").withIccProfile("srgb").png().toBuffer(),
      asRed
    ],
    ["a TIFF", () => red().tiff({ compression: "lzw" }).toBuffer(), asRed],
    ["an AVIF", () => red().avif({ effort: 0 }).toBuffer(), asRed],
    [
      "a JPEG without its end marker",
      async () => (await red().jpeg().toBuffer()).subarray(0, -2),
      asRed
    ],
    [
      "a JPEG that causes a warning",
      async () => withWrongScan(await red().jpeg().toBuffer()),
      asRed
    ]
  ])("[LI4] that is %s looks as in a viewer", ([, make, colour]) =>
    Effect.gen(function* () {
      const data = yield* kept(yield* vips(make))
      for (const at of [0, 1, 2]) assert.closeTo(data.at(at - 3)!, colour[at]!, 3)
    })
  )

  it.effect.each([
    { grain: 2, changeMax: 0 },
    { grain: 8, changeMax: 3 }
  ])(
    "[IM6] [LI4] with a grain of $grain keeps its size, though it does not fit stored",
    ({ changeMax, grain }) =>
      Effect.gen(function* () {
        const raw = { width: 300, height: 300, channels: 3 } as const
        const row = noise(900, 7)
        const samples = noise(270_000).map(
          (byte, at) => (row[at % 900]! >> 1) + at / 2700 + (byte % grain)
        )
        const data = yield* kept(yield* vips(() => sharp(samples, { raw }).png().toBuffer()))
        assert.isTrue(
          samples.every((sample, at) => at < 900 || Math.abs(sample - data[at]!) <= changeMax)
        )
      })
  )
})

test.effect("[LI4] with sendData, a cover of any size may be appended to the data", () =>
  Effect.gen(function* () {
    const data = noise(20_010)
    const options = { cover: { bytes: data.subarray(10), size: "fit" } }
    for (const [service, field] of [
      [Encrypt, "data"],
      [Hide, "file"]
    ] as const) {
      const decode = (cover: object) =>
        Service.optionsOf(service).bytes.decode(data, [JSON.stringify({ cover })])
      assert.deepStrictEqual(yield* decode({ bytes: 20_000, size: "fit" }), {
        [field]: data.subarray(0, 10),
        options
      })
      assert.deepStrictEqual(yield* decode({ bytes: "AQID" }), {
        [field]: data,
        options: { cover: { bytes: Uint8Array.of(1, 2, 3) } }
      })
      assert.include(yield* Effect.flip(decode({ bytes: 20_011 })), "and then the cover")
    }
  })
)

test.effect.each([
  [{ UV_THREADPOOL_SIZE: "7" }, 5],
  [{ UV_THREADPOOL_SIZE: "1" }, 1],
  [{}, 2]
] as const)("[LI3] with %o pictures take %i threads", ([env, threads]) =>
  Effect.gen(function* () {
    yield* Effect.provide(
      Vips.limitThreadPoolUse,
      ConfigProvider.layer(ConfigProvider.fromEnv({ env }))
    )
    let end!: () => void
    const ended = new Promise<void>((resolve) => (end = resolve))
    let started = 0
    const job = Vips.run(() => {
      started++
      return ended
    })
    const jobs = yield* Effect.replicateEffect(Effect.forkChild(job, { startImmediately: true }), 8)
    const atOnce = started
    end()
    yield* Fiber.joinAll(jobs)
    assert.deepStrictEqual([atOnce, started], [threads, 8])
  })
)

/** The samples of a picture that has the size of this cover, and opens. */
const kept = Effect.fnUntraced(function* (bytes: Uint8Array) {
  const sealed = yield* Envelope.seal(noise(10))
  const file = yield* (yield* Carrier).hide(sealed, { cover: { bytes, size: "keep" } })
  assert.isTrue(same(yield* openImage(file, sealed.key), noise(10)))
  return (yield* samplesOf(file)).data
})

/** As some phones write it: the scan names 0 as its last coefficient. */
const withWrongScan = (jpeg: Buffer) => {
  const at = jpeg.indexOf(Uint8Array.of(0xff, 0xda)) + 12
  return jpeg.fill(0, at, at + 1)
}
