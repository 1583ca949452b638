/**
 * Hides the body of an envelope in the low bits of a picture (the cover), and extracts it again.
 *
 * Only the encryption protects the content. The picture is a disguise: steganalysis can detect and extract
 * the encrypted bytes. The body survives lossless re-encoding, but not the JPEG compression or resizing that
 * chat and photo applications apply.
 *
 * ```
 * decoded cover -> cropped to the size the body needs -> low bits replaced -> uncompressed PNG
 * ```
 *
 * With the default options, `hide` neither decodes nor compresses a picture, so time and file size depend on
 * the body, not on the cover. A sample is one colour byte of a pixel. A job is one `hide` or `find`.
 */
import { throwIfIssue } from "@distri/rpc/base/Options"
import * as Envelope from "@distri/core/peer/Envelope"
import * as EnvelopeHeader from "@distri/core/peer/pure/EnvelopeHeader"
import * as ByteSize from "effect/ByteSize"
import * as Context from "effect/Context"
import * as Digest from "effect/crypto/Digest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { HideOptions } from "./HideOptions.ts"
import { type CoverError, CoverTooLarge, type ImageError } from "./ImageError.ts"
import * as Admission from "./admission.ts"
import * as Cover from "./cover.ts"
import * as CoverCache from "./coverCache.ts"
import * as Find from "./find.ts"
import { checkCarrierOptions, findInHideOptions } from "./options.ts"
import { writeStoredPng, storedPngBytes } from "./pngWriter.ts"
import * as Sliced from "./sliced.ts"
import * as Vips from "./vips.ts"
import * as CoverSize from "./pure/CoverSize.ts"
import { landscape } from "./pure/Landscape.ts"
import * as LowBits from "./pure/LowBits.ts"
import { isBareEnvelope } from "./pure/MagicBytes.ts"

/** @category configuration */
export interface CarrierOptions {
  /** Jobs that run at once; default 2. Pass the number of cores: more only adds memory. */
  readonly concurrency?: number
  /** Jobs that may be queued; default 16. Further jobs are rejected with `Overloaded`. */
  readonly waiting?: number
  /** The memory budget of all jobs together; default 256 MiB. A job that would exceed it is rejected. */
  readonly memory?: ByteSize.Input
  /** The largest file that `hide` writes. The default and maximum is 128 MiB, the limit of `find`. */
  readonly fileMax?: ByteSize.Input
  /** The cover for calls without one, as JPEG, PNG, WebP, TIFF or AVIF. Default: a generated landscape. */
  readonly cover?: Uint8Array
  /**
   * Restricts libvips, the image library behind sharp, to the cover formats, disables its cache and uses one
   * thread per job. This affects the whole process, so enable it only if no other code uses sharp. Default
   * false.
   */
  readonly hardenSharp?: boolean
}

/** @category services */
export class Carrier extends Context.Service<
  Carrier,
  {
    /** Returns a PNG that contains the body, or with `carrier: "none"` the sealed bytes. Needs no key. */
    readonly hide: (
      sealed: Envelope.SealedBody,
      options?: HideOptions
    ) => Effect.Effect<Uint8Array, ImageError>

    /** Extracts the body from a file that `hide` made, be it a PNG or the sealed bytes. */
    readonly find: (file: Uint8Array) => Effect.Effect<Envelope.SealedBody, ImageError>
  }
  // If the service is missing, Effect prints only its identifier, so the identifier says what to do.
>()("@distri/image/Carrier, which Carrier.layer() provides") {
  /** Fails when `options.cover` is not a valid cover. */
  static readonly layer = (options: CarrierOptions = {}): Layer.Layer<Carrier, CoverError> =>
    Layer.effect(Carrier, make(options)).pipe(Layer.provide(Digest.layerWebCrypto))
}

const coverCacheMaxBytes = 64 * 1024 * 1024

/** Fixed, because `find` learns the body's `bits` from the header. */
const headerBitsPerSample = 1

const bytesOf = (size: ByteSize.Input | undefined, defaultBytes: number) =>
  size === undefined ? defaultBytes : ByteSize.toNumberUnsafe(ByteSize.fromInputUnsafe(size))

/** The memory that a `hide` job reserves on admission. A `find` job reserves only once it runs. */
const inputBytesOf = ({ body }: Envelope.SealedBody, { cover }: HideOptions) =>
  body.length + (cover?.bytes?.length ?? 0)

const make = Effect.fnUntraced(function* (options: CarrierOptions) {
  checkCarrierOptions(options)
  if (options.hardenSharp === true) yield* Vips.harden
  yield* Vips.limitThreadPoolUse
  const resolveCover = yield* makeCoverResolver(options.cover)
  const fileMaxBytes = Math.min(bytesOf(options.fileMax, Find.fileMaxBytes), Find.fileMaxBytes)
  const admission = Admission.make({
    concurrency: options.concurrency ?? 2,
    queuedMax: options.waiting ?? 16,
    memoryMaxBytes: bytesOf(options.memory, 256 * 1024 * 1024)
  })

  const hideInPicture = Effect.fnUntraced(function* (
    sealed: Envelope.SealedBody,
    { bits = 2, compression, cover: coverOptions = {} }: HideOptions,
    reserve: Admission.Reserve
  ): Effect.fn.Return<Uint8Array, ImageError> {
    const { body } = sealed
    const sizePolicy = coverOptions.size ?? "crop"
    const cover = yield* resolveCover(coverOptions.bytes)
    const size = CoverSize.outputSize(cover, CoverSize.samplesFor(body.length, bits), sizePolicy)
    // Without `compression`, the PNG is compressed only if it would exceed the limit.
    const needsCompression = compression === "small" || storedPngBytes(size) > fileMaxBytes
    if (
      CoverSize.countPixels(size) > CoverSize.pixelsMax ||
      (needsCompression && compression === "store")
    ) {
      return yield* tooLargeError(body, size, fileMaxBytes, bits)
    }
    // An estimate of the job's peak memory, in bytes.
    yield* reserve(cover.decodeBytes + 4 * CoverSize.countPixels(size) + 5 * body.length)
    const samples = ensureAligned(yield* Cover.cropOrResize(yield* cover.pixels, size, sizePolicy))
    const header = EnvelopeHeader.write(bits, sealed.sealId, body.length)
    yield* Sliced.run(LowBits.embed(samples, 0, header, headerBitsPerSample))
    yield* Sliced.run(LowBits.embed(samples, CoverSize.headerSamples, body, bits))
    if (!needsCompression) return yield* Sliced.run(writeStoredPng(samples, size))
    const unusedSamples = samples.subarray(CoverSize.samplesFor(body.length, bits))
    // Compresses with or without PNG row filters, until a file is small enough. The filters halve the size of
    // a photograph, but do not help with encrypted bits, so they come first only if most samples are unused.
    // They are then tried twice: before the unused samples are cleared, and after.
    const isMostlyUnused = 2 * unusedSamples.length > samples.length
    for (const isFiltered of isMostlyUnused ? [true, true, false] : [false, true]) {
      const file = yield* compressPng(samples, size, isFiltered)
      if (file.length <= fileMaxBytes) return file
      // Clearing the unused low bits removes sensor noise, which makes a photograph a third smaller.
      yield* Sliced.run(LowBits.clear(unusedSamples, bits))
    }
    return yield* tooLargeError(body, size, fileMaxBytes, bits)
  })

  return Carrier.of({
    hide: (sealed, hideOptions = {}) =>
      Effect.suspend(() => {
        throwIfIssue(findInHideOptions(hideOptions))
        return hideOptions.carrier === "none"
          ? toBareEnvelope(sealed)
          : admission.run(inputBytesOf(sealed, hideOptions), (reserve) =>
              hideInPicture(sealed, hideOptions, reserve)
            )
      }),
    find: (file) =>
      isBareEnvelope(file)
        ? Envelope.fromBytes(file)
        : admission.run(0, (reserve) => Find.extractBody(file, reserve))
  })
})

/** `Envelope.toBytes`, in slices. */
const toBareEnvelope = ({ body, sealId }: Envelope.SealedBody) =>
  Sliced.run(Sliced.concat(EnvelopeHeader.write(/* bits */ 0, sealId, body.length), body))

const fromPixels = (pixels: Cover.Pixels): Cover.CoverInfo => ({
  width: pixels.width,
  height: pixels.height,
  decodeBytes: 0,
  pixels: Effect.succeed(pixels)
})

/** Returns a function that resolves the cover of a call: the default, a cached one, or one to decode. */
const makeCoverResolver = Effect.fnUntraced(function* (configuredFile: Uint8Array | undefined) {
  const digest = yield* Digest.Digest
  const cache = CoverCache.make(coverCacheMaxBytes)
  const defaultCover = fromPixels(
    configuredFile === undefined
      ? yield* generateLandscape
      : yield* (yield* Cover.inspect(configuredFile)).pixels
  )
  return Effect.fnUntraced(function* (
    file: Uint8Array | undefined
  ): Effect.fn.Return<Cover.CoverInfo, CoverError> {
    if (file === undefined) return defaultCover
    const info = yield* Cover.inspect(file)
    const hash = yield* Vips.withPoolThread(hashInPieces(digest, file))
    const cached = cache.get(hash)
    if (cached !== undefined) return fromPixels(cached)
    return {
      ...info,
      pixels: Effect.tap(info.pixels, (pixels) => Effect.sync(() => cache.set(hash, pixels)))
    }
  })
})

const hashPieceBytes = 1 << 20

/** WebCrypto copies its input on the main thread, so each piece gets its own hash. */
const hashInPieces = Effect.fnUntraced(function* (
  digest: Digest.Digest["Service"],
  file: Uint8Array
) {
  let hashes = ""
  for (let from = 0; from < file.length; from += hashPieceBytes)
    hashes += yield* digest.digestHex(Digest.sha256, file.subarray(from, from + hashPieceBytes))
  return hashes
})

const generateLandscape: Effect.Effect<Cover.Pixels> = Effect.suspend(() => {
  const size = { width: 960, height: 640 }
  return Effect.map(Sliced.run(landscape({ ...size, seed: 20, grain: 3 })), (samples) => ({
    ...size,
    samples
  }))
})

/**
 * Builds the error for an oversized result. Capacity is bounded by the pixel limit, and by the size limit of
 * the uncompressed file minus 64 KiB for PNG overhead.
 */
const tooLargeError = (
  body: Uint8Array,
  outputSize: CoverSize.Size,
  fileMaxBytes: number,
  bits: CoverSize.Bits
) => {
  const samplesMax = Math.min(CoverSize.pixelsMax * 3, Math.max(0, fileMaxBytes - 65_536))
  const contentBytes = body.length - EnvelopeHeader.bodyOverheadBytes
  const max = Math.max(
    0,
    CoverSize.capacityBytes(samplesMax, bits) - EnvelopeHeader.bodyOverheadBytes
  )
  if (contentBytes > max) return new Envelope.PayloadTooLarge({ need: contentBytes, max })
  // The body would fit, so the cause is a large cover with the size policy `keep`.
  const pixelCount = CoverSize.countPixels(outputSize)
  return new CoverTooLarge({ found: pixelCount, max: Math.floor(samplesMax / 3), unit: "pixels" })
}

/** Embedding needs 4-byte alignment, but sharp may return an unaligned slice of a buffer pool. */
const ensureAligned = (samples: Uint8Array) =>
  samples.byteOffset % 4 === 0 ? samples : new Uint8Array(samples)

const compressPng = (
  samples: Uint8Array,
  { height, width }: CoverSize.Size,
  adaptiveFiltering: boolean
) =>
  Vips.run(() =>
    Vips.open(samples, { raw: { width, height, channels: 3 } })
      .png({ compressionLevel: 6, palette: false, adaptiveFiltering })
      .toBuffer()
  )
