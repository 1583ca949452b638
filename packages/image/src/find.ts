/**
 * Extracts encrypted content (the "body") from the low bits of an untrusted picture's samples (colour bytes).
 * `pure/CoverSize.ts` describes the layout.
 *
 * Declared sizes are checked before allocating (IM7). An encrypted body does not compress, so it cannot be
 * longer than its file, and a PNG cannot expand beyond deflate's best ratio. Only the rows that carry data
 * are decoded.
 */
import type { SealedBody } from "@distri/core/peer/Envelope"
import { HeaderDamaged, NotDistri } from "@distri/core/peer/Envelope"
import * as EnvelopeHeader from "@distri/core/peer/pure/EnvelopeHeader"
import * as Effect from "effect/Effect"
import { ImageDamaged, type ImageError } from "./ImageError.ts"
import * as CoverSize from "./pure/CoverSize.ts"
import * as LowBits from "./pure/LowBits.ts"
import { formatOf } from "./pure/MagicBytes.ts"
import type { Reserve } from "./admission.ts"
import { withoutSurplusChunks } from "./metadata.ts"
import * as Sliced from "./sliced.ts"
import * as Vips from "./vips.ts"

/** The largest file that `Carrier.find` reads, and therefore the largest that `Carrier.hide` writes. */
export const fileMaxBytes = 128 * 1024 * 1024

/** The memory that is reserved for decoding a picture (`admission.ts`). */
const reservedBytesPerPixel = 4
const samplesPerPixel = 3
/** The body's bits per sample vary: they are in the header's field `bits`. */
const headerBitsPerSample = 1
const deflateRatioMax = 1032
const losslessFormats = ["png", "webp"]

export const extractBody = Effect.fnUntraced(function* (
  file: Uint8Array,
  reserve: Reserve
): Effect.fn.Return<SealedBody, ImageError> {
  const { picture, size } = yield* checkPicture(file)
  const pixelCount = CoverSize.countPixels(size)
  yield* reserve(reservedBytesPerPixel * pixelCount)
  const sampleCount = pixelCount * samplesPerPixel
  const firstSamples = yield* decodeFirstSamples(picture, size, CoverSize.headerSamples)
  const headerOrError = EnvelopeHeader.read(
    yield* Sliced.run(
      LowBits.extract(firstSamples, 0, EnvelopeHeader.headerBytes, headerBitsPerSample)
    ),
    (bits, bodyBytes) =>
      bits !== 0 &&
      bodyBytes <= CoverSize.capacityBytes(sampleCount, bits) &&
      bodyBytes <= file.length
  )
  if (headerOrError._tag !== "EnvelopeHeader") return yield* headerOrError
  const { bits, bodyBytes, sealId } = headerOrError
  // Only narrows the type: the check above has rejected 0, which means that the body is not in a picture.
  if (bits === 0) return yield* new HeaderDamaged()
  yield* reserve(2 * bodyBytes)
  const samples = yield* decodeFirstSamples(picture, size, CoverSize.samplesFor(bodyBytes, bits))
  const body = yield* Sliced.run(LowBits.extract(samples, CoverSize.headerSamples, bodyBytes, bits))
  return { sealId, body }
})

/**
 * Checks that the picture is lossless RGB, and returns its size. Accepts an alpha channel and a greater bit
 * depth, which an image editor may have added.
 */
const checkPicture = Effect.fnUntraced(function* (
  file: Uint8Array
): Effect.fn.Return<{ readonly picture: Uint8Array; readonly size: CoverSize.Size }, ImageError> {
  const format = formatOf(file)
  if (!losslessFormats.includes(format) || file.length > fileMaxBytes) return yield* new NotDistri()
  const picture = yield* Sliced.run(withoutSurplusChunks(file))
  // Reading the metadata decodes no pixels. The pixel limit is checked below, to fail with `NotDistri`.
  const metadata = yield* Vips.readHeader(picture, () => new ImageDamaged())
  const pixelCount = CoverSize.countPixels(metadata)
  const canHoldBody =
    metadata.format === format &&
    metadata.channels >= 3 &&
    pixelCount <= CoverSize.pixelsMax &&
    pixelCount * samplesPerPixel >= CoverSize.headerSamples
  if (!canHoldBody) return yield* new NotDistri()
  if (format === "png" && pixelCount * samplesPerPixel > file.length * deflateRatioMax) {
    return yield* new ImageDamaged()
  }
  return { picture, size: metadata }
})

/** Decodes the top rows that contain the first `count` samples, without colour conversion. */
const decodeFirstSamples = (file: Uint8Array, size: CoverSize.Size, count: number) =>
  Vips.run(
    () =>
      Vips.open(file, {
        ...Vips.untrustedInput,
        limitInputPixels: CoverSize.pixelsMax,
        ignoreIcc: true
      })
        .extract({
          left: 0,
          top: 0,
          width: size.width,
          height: Math.ceil(count / samplesPerPixel / size.width)
        })
        .removeAlpha()
        .raw()
        .toBuffer(),
    () => new ImageDamaged()
  )
