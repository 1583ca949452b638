import { assert, it } from "@effect/vitest"
import * as Envelope from "@distri/core/peer/Envelope"
import * as Service from "@distri/rpc/service/Service"
import { WebCrypto } from "effect/crypto/WebCrypto"
import * as Effect from "effect/Effect"
import { subtle } from "node:crypto"
import { clearImmediate, setImmediate } from "node:timers"
import { crc32, deflateSync } from "node:zlib"
import { Carrier } from "../src/Carrier.ts"
import { Encrypt } from "../src/ImageServices.ts"
import * as Cover from "../src/cover.ts"
import { withoutSurplusChunks, withoutXmp } from "../src/metadata.ts"
import { writeStoredPng } from "../src/pngWriter.ts"
import * as Sliced from "../src/sliced.ts"
import * as Vips from "../src/vips.ts"
import * as LowBits from "../src/pure/LowBits.ts"
import { cover, noise, pixels, same, sharp, vips } from "./support.ts"

const mebibyte = 1 << 20
/** Twelve slices each. */
const samples = new Uint8Array(3 * mebibyte)
const wide = { width: mebibyte, height: 1 }
const tall = { width: 1, height: 12 * 2048 }
const sealed = { sealId: noise(16), body: noise(100) }
const tinyCover = cover(8, 8)

it.live.each<readonly [string, () => Effect.Effect<unknown, unknown>]>([
  ["embedding", () => Sliced.run(LowBits.embed(samples, 0, new Uint8Array(samples.length / 2), 4))],
  ["extracting", () => Sliced.run(LowBits.extract(samples, 0, samples.length / 2, 4))],
  ["clearing", () => Sliced.run(LowBits.clear(samples, 2))],
  ["cropping one row", () => Cover.cropOrResize({ ...wide, samples }, wide, "keep")],
  ["cropping one column", () => Cover.cropOrResize({ ...tall, samples }, tall, "keep")],
  ["writing one row", () => Sliced.run(writeStoredPng(samples, wide))],
  ["writing one column", () => Sliced.run(writeStoredPng(samples, tall))]
])("[IM13] %s lets the event loop turn", ([, work]) => inTurns(work()))

it.live("[IM13] copies replies in slices, to the bytes that Envelope gives", () =>
  Effect.gen(function* () {
    const body = Buffer.alloc(samples.length + 1, noise(1001))
    const carrier = yield* carrierOf()
    const file = yield* inTurns(carrier.hide({ ...sealed, body }, { carrier: "none" }))
    assert.isTrue(same(file, Envelope.toBytes({ ...sealed, body })))
    const key = Envelope.contentKey(noise(32))
    const reply = Service.optionsOf(Encrypt).bytes.encode({ file, key, sealId: sealed.sealId })
    assert.isTrue(same(yield* inTurns(reply), Envelope.join(key, file)))
  })
)

it.live("[IM13] [LI3] hashes two covers at once, a MiB at a time", () =>
  Effect.gen(function* () {
    const seen = { atOnce: 0, pieceBytes: 0, bytes: 0 }
    let running = 0
    const digest = async (name: string, data: Uint8Array<ArrayBuffer>) => {
      seen.atOnce = Math.max(seen.atOnce, ++running)
      seen.pieceBytes = Math.max(seen.pieceBytes, data.length)
      seen.bytes += data.length
      return await subtle.digest(name, data).finally(() => running--)
    }
    const carrier = yield* Effect.provideService(carrierOf(), WebCrypto, {
      subtle: { digest }
    } as never)
    const bytes = withChunks(yield* tinyCover, chunk("abCd", new Uint8Array(8 * mebibyte)))
    yield* Effect.replicateEffect(carrier.hide(sealed, { cover: { bytes } }), 6, { concurrency: 6 })
    assert.isAtMost(seen.atOnce, 2)
    assert.deepStrictEqual([seen.pieceBytes, seen.bytes], [mebibyte, 6 * bytes.length])
  })
)

it.live(
  "[IM14] drops the text and surplus chunks of a PNG, and keeps what affects its pixels",
  () =>
    Effect.gen(function* () {
      const png = yield* vips(() =>
        pixels(20, 30, 4)
          .withMetadata({ orientation: 6 })
          .withIccProfile("p3")
          .png({ palette: true })
          .toBuffer()
      )
      assert.strictEqual(Sliced.runSync(withoutSurplusChunks(png)), png)
      const texts = Buffer.concat([
        chunk("tEXt", Buffer.from("a\0b")),
        chunk("iTXt", Buffer.from("c\0\0\0\0\0d")),
        chunk("zTXt", Buffer.concat([Buffer.from("e\0\0"), deflateSync("f")]))
      ])
      assert.isTrue(same(Sliced.runSync(withoutSurplusChunks(withChunks(png, texts))), png))

      const flood = Buffer.alloc(12 * tall.height, Buffer.concat([chunk("gAMA"), chunk("abCd")]))
      const bytes = withChunks(png, flood)
      const trimmed = yield* inTurns(Sliced.run(withoutSurplusChunks(bytes)))
      assert.isAtMost(trimmed.length, png.length + 12 * 32)
      const carrier = yield* carrierOf()
      const file = yield* carrier.hide(sealed, { cover: { bytes: png } })
      assert.isTrue(same(yield* carrier.hide(sealed, { cover: { bytes } }), file))
      assert.isTrue(same(bytes, withChunks(png, flood)))

      // The decoder rejects an unknown critical chunk, so success shows that it got the trimmed file.
      const surplus = Buffer.concat([flood, chunk("ABCD")])
      yield* carrier.hide(sealed, { cover: { bytes: withChunks(png, surplus) } })
      assert.isTrue(same((yield* carrier.find(withChunks(file, surplus))).body, sealed.body))
    })
)

it.live.each([
  ["webp", {}],
  ["tiff", {}],
  ["tiff", { bigtiff: true }],
  ["avif", { effort: 0 }]
] as const)("[IM14] reads the header of %s %o without its XMP", ([format, options]) =>
  Effect.gen(function* () {
    const file = yield* vips(() =>
      pixels(16, 24)
        .withMetadata({ orientation: 6 })
        .withXmp("<x/>")
        .toFormat(format, options)
        .toBuffer()
    )
    const header = yield* Vips.readHeader(file, () => "damaged")
    const whole = yield* vips(() => sharp(file).metadata())
    assert.deepStrictEqual([header.xmpAsString, whole.xmpAsString], [undefined, "<x/>"])
    assert.deepStrictEqual(header.autoOrient, whole.autoOrient)
    // A cut or damaged file is left to the decoder.
    for (let at = 0; at < file.length; at++)
      for (const damaged of [file.subarray(0, at), Buffer.from(file).fill(0xff, at, at + 1)])
        assert.strictEqual(Sliced.runSync(withoutXmp(damaged)).length, damaged.length)
  })
)

it.live.each([
  [8193, "damaged", "CoverDamaged"],
  [8193, "intact", "decoded"],
  [8192, "damaged", "decoded"]
] as const)("[IM15] a TIFF of %i %s strips: %s", ([rows, state, expected]) =>
  Effect.gen(function* () {
    const info = yield* Cover.inspect(tiffColumn(rows, state === "damaged"))
    const outcome = yield* Effect.match(info.pixels, {
      onSuccess: () => "decoded",
      onFailure: ({ _tag }) => _tag
    })
    assert.strictEqual(outcome, expected)
  })
)

/** Each pixel is a PackBits strip, and all strips share the two bytes at offset 8. A damaged one is too long. */
const tiffColumn = (rows: number, isDamaged: boolean) => {
  const head = Buffer.alloc(200)
  const tags = [
    [256, 1, 1], // width
    [257, 1, rows], // height
    [258, 1, 8], // bits per sample
    [259, 1, 32_773], // PackBits
    [262, 1, 1], // greyscale
    [273, rows, head.length], // strip offsets
    [278, 1, 1], // rows per strip
    [279, rows, head.length + 2 * rows], // strip lengths
    [55_000, 1, 1] // a private tag, which is no damage
  ] as const
  head.set([0x49, 0x49, 42, 0, 10, 0, 0, 0, isDamaged ? 0xf0 : 0, 0, tags.length])
  for (const [index, [tag, count, value]] of tags.entries()) {
    const at = 12 + 12 * index
    head.writeUInt16LE(tag, at)
    head.writeUInt16LE(/* SHORT */ 3, at + 2)
    head.writeUInt32LE(count, at + 4)
    head.writeUInt32LE(value, at + 8)
  }
  const forEachStrip = (value: number) => Buffer.alloc(2 * rows, Uint8Array.of(value, 0))
  return Buffer.concat([head, forEachStrip(8), forEachStrip(2)])
}

const carrierOf = () =>
  Effect.flatMap(tinyCover, (file) =>
    Effect.provide(Effect.service(Carrier), Carrier.layer({ cover: file, concurrency: 6 }))
  )

/** Runs work that waits for nothing, and asserts that the real event loop turns at least ten times. */
const inTurns = <A, E, R>(work: Effect.Effect<A, E, R>) =>
  Effect.gen(function* () {
    let turns = 0
    let next = setImmediate(function count() {
      turns++
      next = setImmediate(count)
    })
    const result = yield* Effect.ensuring(
      work,
      Effect.sync(() => clearImmediate(next))
    )
    assert.isAtLeast(turns, 10)
    return result
  })

const chunk = (type: string, data: Uint8Array = new Uint8Array()) => {
  const bytes = Buffer.alloc(data.length + 12)
  bytes.writeUInt32BE(data.length)
  bytes.write(type, 4)
  bytes.set(data, 8)
  bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), data.length + 8)
  return bytes
}

/** Inserts the chunks after the signature and IHDR. */
const withChunks = (png: Uint8Array, chunks: Uint8Array) =>
  Buffer.concat([png.subarray(0, 33), chunks, png.subarray(33)])
