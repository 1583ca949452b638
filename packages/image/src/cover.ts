/**
 * Decodes, crops and resizes covers, the pictures in which data is hidden.
 *
 * A cover is untrusted input. Its magic bytes, the format that the decoder detects, and its declared
 * dimensions are all checked before any pixel is decoded. The output is raw RGB, so no metadata survives
 * (IM4).
 */
import * as Effect from "effect/Effect"
import {
  CoverDamaged,
  type CoverError,
  CoverTooLarge,
  type ImageTimedOut,
  UnsupportedCover
} from "./ImageError.ts"
import { countPixels, type Size, type SizePolicy } from "./pure/CoverSize.ts"
import { formatOf } from "./pure/MagicBytes.ts"
import { withoutSurplusChunks } from "./metadata.ts"
import * as Sliced from "./sliced.ts"
import * as Vips from "./vips.ts"

/** RGB, one byte (a "sample") per colour, row after row. */
export interface Pixels extends Size {
  readonly samples: Uint8Array
}

const bytesMax = 16 * 1024 * 1024
const pixelsMax = 24_000_000
/**
 * The TIFF decoder can warn for each row, even within one strip, and sharp reports each warning on the main thread.
 * So a taller TIFF fails at its first warning (IM15). libvips does not apply that to tiles.
 */
const tolerantTiffRowsMax = 8192
const allowedFormats = [
  "jpeg",
  "png",
  "webp",
  "tiff",
  "avif",
  ...(Vips.supportsHeic ? ["heic"] : [])
]

export interface CoverInfo extends Size {
  /** An estimate of the memory that decoding takes. */
  readonly decodeBytes: number
  readonly pixels: Effect.Effect<Pixels, CoverError>
}

/** Validates a cover from its header alone, and returns its size after applying its orientation. */
export const inspect: (bytes: Uint8Array) => Effect.Effect<CoverInfo, CoverError> =
  Effect.fnUntraced(function* (bytes) {
    const format = formatOf(bytes)
    if (!allowedFormats.includes(format))
      return yield* new UnsupportedCover({ found: format, allowed: allowedFormats })
    if (bytes.length > bytesMax) {
      return yield* new CoverTooLarge({ found: bytes.length, max: bytesMax, unit: "bytes" })
    }
    const file = yield* Sliced.run(withoutSurplusChunks(bytes))
    // The pixel limit is checked below. An error from sharp's own limit would become `CoverDamaged`.
    const header = yield* Vips.readHeader(file, () => new CoverDamaged())
    const isHeif = format === "avif" || format === "heic"
    if (header.format !== (isHeif ? "heif" : format)) {
      return yield* new UnsupportedCover({ found: "something else", allowed: allowedFormats })
    }
    const pixelCount = countPixels(header)
    if (pixelCount > pixelsMax)
      return yield* new CoverTooLarge({ found: pixelCount, max: pixelsMax, unit: "pixels" })
    // Besides the output, the HEIF decoder buffers the whole picture, the other decoders only some rows.
    const bytesPerPixel = isHeif ? 10 : 4
    const orientedSize = header.autoOrient
    const isTallTiff = format === "tiff" && header.height > tolerantTiffRowsMax
    const pixels = isTallTiff ? decodePixels(file, "warning") : decode(file)
    return { ...orientedSize, decodeBytes: bytesPerPixel * pixelCount, pixels }
  })

/** Decodes a cover that `inspect` accepted. Transparency is flattened onto white. */
const decode = (bytes: Uint8Array): Effect.Effect<Pixels, CoverDamaged | ImageTimedOut> =>
  Effect.catchTag(decodePixels(bytes, Vips.untrustedInput.failOn), "CoverDamaged", (error) =>
    // Some cameras leave out the JPEG end marker, so retry with one. If pixel data is missing too, the
    // decoder warns, and the retry fails on that warning.
    formatOf(bytes) === "jpeg"
      ? Effect.flatMap(Sliced.run(Sliced.concat(bytes, jpegEndMarker)), (repaired) =>
          decodePixels(repaired, "warning")
        )
      : Effect.fail(error)
  )

const jpegEndMarker = Uint8Array.of(0xff, 0xd9)

const decodePixels = (bytes: Uint8Array, failOn: "error" | "warning") =>
  Vips.run(
    () =>
      Vips.open(bytes, { ...Vips.untrustedInput, failOn, limitInputPixels: pixelsMax })
        .autoOrient()
        .toColourspace("srgb")
        // Without this, sharp outputs the P3 colour space for a 16-bit picture with a colour profile.
        .withIccProfile("srgb", { attach: false })
        .flatten({ background: "white" })
        .raw()
        .toBuffer({ resolveWithObject: true }),
    () => new CoverDamaged()
  ).pipe(
    Effect.flatMap(({ data, info }) =>
      info.channels === 3
        ? Effect.succeed({ samples: data, width: info.width, height: info.height })
        : Effect.fail(new CoverDamaged())
    )
  )

/** Returns the samples of a picture of size `target`, in a new buffer that the caller may modify. */
export const cropOrResize = (
  cover: Pixels,
  target: Size,
  policy: SizePolicy
): Effect.Effect<Uint8Array, ImageTimedOut> => {
  const fitsInside = target.width <= cover.width && target.height <= cover.height
  const isSameSize = target.width === cover.width && target.height === cover.height
  return isSameSize || (fitsInside && policy === "crop")
    ? Sliced.run(cropCentre(cover, target))
    : resize(cover, target)
}

const resize = ({ height, samples, width }: Pixels, target: Size) =>
  Vips.run(() =>
    Vips.open(samples, { raw: { width, height, channels: 3 } })
      .resize(target.width, target.height, { fit: "fill", kernel: "linear" })
      .raw()
      .toBuffer()
  )

/** Copies the centre of the cover. */
function* cropCentre(cover: Pixels, target: Size): Generator<void, Uint8Array> {
  const stride = target.width * 3
  const samples = new Uint8Array(stride * target.height)
  const leftSamples = ((cover.width - target.width) >> 1) * 3
  const top = (cover.height - target.height) >> 1
  const sliceRows = Math.min(Math.ceil(Sliced.sliceBytes / stride), Sliced.sliceItems)
  for (let y = 0; y < target.height; y++) {
    const offset = (top + y) * cover.width * 3 + leftSamples
    yield* Sliced.copy(cover.samples.subarray(offset, offset + stride), samples, y * stride)
    if (y % sliceRows === sliceRows - 1) yield
  }
  return samples
}
