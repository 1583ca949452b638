/**
 * Decides the size of the output picture, which is made from an input picture (the "cover") and hides
 * encrypted bytes (the "body") in its low bits.
 *
 * An RGB pixel has three samples, one byte per colour. A header uses one bit of each of the first 256
 * samples, and the body uses 1, 2 or 4 bits (`bits`) of each sample after that. The header gives the body's
 * length and `bits`. By default the output has just enough pixels for both header and body.
 */

/** @category models */
export interface Size {
  readonly width: number
  readonly height: number
}

/** How many low bits of each sample hold the body. @category models */
export type Bits = 1 | 2 | 4

/**
 * How the cover becomes the output: `crop` cuts out its centre, `fit` scales all of it, and `keep` leaves its
 * size. A cover that is too small for the body is always enlarged.
 *
 * @category models
 */
export type SizePolicy = "crop" | "fit" | "keep"

/** Samples that hold the header: 32 bytes at one bit per sample. @category constants */
export const headerSamples = 256
/** The pixel limit for pictures that are written or read. @category constants */
export const pixelsMax = 40_000_000
/** The minimum of an output's side in pixels, unless the cover's side is shorter. @category constants */
export const sideMin = 64
// Extreme shapes would make the file too large (IM12): PNG adds a filter byte per row, and the unused rest of
// a long row is stored too.
const aspectRatioMax = 16

/** The number of samples that the header and the body need. @category functions */
export const samplesFor = (bodyBytes: number, bits: Bits): number =>
  headerSamples + (bodyBytes * 8) / bits

/** The longest body that fits in `samples` samples. @category functions */
export const capacityBytes = (samples: number, bits: Bits): number =>
  Math.max(0, Math.floor(((samples - headerSamples) * bits) / 8))

/** @category functions */
export const countPixels = ({ height, width }: Size): number => width * height

/**
 * The size of an output with at least `samples` samples. The caller must check it against `pixelsMax`.
 *
 * With `keep`, it is the cover's own size if the body fits. Otherwise the output has the cover's aspect
 * ratio, up to 16 to 1, and the area that the body needs, unless `sideMin` makes it larger.
 *
 * @category functions
 */
export const outputSize = (cover: Size, samples: number, policy: SizePolicy): Size => {
  const pixels = Math.ceil(samples / 3)
  if (policy === "keep" && pixels <= countPixels(cover)) return cover
  const isLandscape = cover.width >= cover.height
  const coverLongSide = isLandscape ? cover.width : cover.height
  const coverShortSide = isLandscape ? cover.height : cover.width
  // The long side is derived from the rounded short side, so rounding wastes fewer than `shortSide` pixels.
  const exactShortSide = Math.sqrt(
    pixels / Math.min(coverLongSide / coverShortSide, aspectRatioMax)
  )
  // The 1e-9 keeps a floating-point error from rounding a whole number up.
  const shortSide = Math.max(Math.ceil(exactShortSide - 1e-9), Math.min(sideMin, coverShortSide))
  const longSide = Math.max(Math.ceil(pixels / shortSide), Math.min(sideMin, coverLongSide))
  return isLandscape
    ? { width: longSide, height: shortSide }
    : { width: shortSide, height: longSide }
}
