/**
 * Decides how large a picture must be to carry a body.
 *
 * An RGB pixel has three samples. The header uses one bit of each of the first 256 samples, and the body uses
 * `bits` bits of each sample after that. By default the picture has just enough pixels for both.
 */

/** @category models */
export interface Size {
  readonly width: number
  readonly height: number
}

/** Low bits of a sample that carry the body. @category models */
export type Bits = 1 | 2 | 4

/** @category models */
export type SizePolicy = "crop" | "fit" | "keep"

/** Samples that carry the header: 32 bytes at one bit per sample. @category constants */
export const headerSamples = 256
/** The pixel limit for pictures that are written or read. @category constants */
export const pixelsMax = 40_000_000
/** Neither side of a cover is made smaller than this. @category constants */
export const sideMin = 64
// Limits the aspect ratio (IM12): a tall picture costs one byte per row, and a wide one pads its last row.
const proportionMax = 16

/** @category functions */
export const samplesFor = (bodyBytes: number, bits: Bits): number =>
  headerSamples + (bodyBytes * 8) / bits

/** The longest body that fits in `samples` samples. @category functions */
export const capacityBytes = (samples: number, bits: Bits): number =>
  Math.max(0, Math.floor(((samples - headerSamples) * bits) / 8))

/** @category functions */
export const pixelsOf = ({ height, width }: Size): number => width * height

/**
 * The size of the picture that carries a body on this cover. It may have more than `pixelsMax`
 * pixels: the caller refuses those.
 *
 * `keep` is the cover's own size when the body fits. Otherwise the proportions stay, up to 16 to
 * 1, and the area is what the body needs.
 *
 * @category functions
 * @since 0.1.0
 */
export const target = (cover: Size, samples: number, policy: SizePolicy): Size => {
  const pixels = Math.ceil(samples / 3)
  if (policy === "keep" && pixels <= pixelsOf(cover)) return cover
  const wide = cover.width >= cover.height
  const long = wide ? cover.width : cover.height
  const short = wide ? cover.height : cover.width
  // The short side is rounded first: then the long one exceeds the need by less than one short row.
  const exact = Math.sqrt(pixels / Math.min(long / short, proportionMax))
  const shortSide = Math.max(Math.ceil(exact - 1e-9), Math.min(sideMin, short))
  const longSide = Math.max(Math.ceil(pixels / shortSide), Math.min(sideMin, long))
  return wide ? { width: longSide, height: shortSide } : { width: shortSide, height: longSide }
}
