/**
 * Runs sharp (libvips) with a timeout and bounded concurrency, and maps its exceptions to typed errors.
 *
 * **Gotchas.** A libvips call cannot be cancelled, so `run` is uninterruptible and holds its permit until the
 * thread is done. sharp throws synchronously for some inputs, so build the pipeline inside `run`'s callback.
 */
import * as Config from "effect/Config"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import sharp, { type Metadata, type Sharp, type SharpOptions } from "sharp"
import { ImageTimedOut } from "./ImageError.ts"
import { withoutXmp } from "./metadata.ts"
import * as Sliced from "./sliced.ts"

const timeoutSeconds = 20

const defaultPoolSize = 4
const threadsForDisk = 2

/** sharp shares libuv's thread pool with file I/O. A process has one pool, so the permits are global. */
const threadPermits = Semaphore.makeUnsafe(defaultPoolSize - threadsForDisk)

/**
 * Sizes the semaphore to leave two threads of the pool free. Otherwise an fsync of the database's log could
 * wait behind image work (LI3).
 */
export const limitThreadPoolUse = Config.Int("UV_THREADPOOL_SIZE").pipe(
  Effect.orElseSucceed(() => defaultPoolSize),
  Effect.flatMap((size) => threadPermits.resize(Math.max(1, size - threadsForDisk)))
)

/** Runs work that occupies one thread of the pool (LI3). */
export const withPoolThread = threadPermits.withPermits(1)

/** HEIC needs a libvips with an HEVC decoder, which the build bundled with sharp lacks. */
export const supportsHeic = sharp.format.heif.input.fileSuffix?.includes(".heic") === true

/** Decoder options for untrusted files. Warnings are tolerated, because many cameras' files cause them. */
export const untrustedInput = {
  failOn: "error",
  sequentialRead: true,
  pages: 1
} as const satisfies SharpOptions

/**
 * Runs a pipeline, which has a timeout only if `open` created it. If `onDamaged` is given, any exception
 * other than a timeout counts as a damaged image, and fails with `onDamaged()`. Otherwise it is a defect.
 */
export const run = <A, E = never>(
  pipeline: () => Promise<A>,
  onDamaged?: () => E
): Effect.Effect<A, E | ImageTimedOut> =>
  Effect.tryPromise({ try: pipeline, catch: (cause) => cause }).pipe(
    Effect.catch((cause): Effect.Effect<never, E | ImageTimedOut> => {
      if (cause instanceof Error && /^timeout: /m.test(cause.message)) {
        return Effect.fail(new ImageTimedOut({ seconds: timeoutSeconds }))
      }
      return onDamaged === undefined ? Effect.die(cause) : Effect.fail(onDamaged())
    }),
    Effect.uninterruptible,
    withPoolThread
  )

/** Creates a sharp pipeline with a timeout. */
export const open = (input: Uint8Array, options: SharpOptions): Sharp =>
  sharp(input, options).timeout({ seconds: timeoutSeconds })

/** Reads the header of an untrusted file. Decodes no pixels, and leaves their limit to the caller. */
export const readHeader = <E>(
  file: Uint8Array,
  onDamaged: () => E
): Effect.Effect<Metadata, E | ImageTimedOut> =>
  Effect.flatMap(
    Effect.suspend(() => Sliced.run(withoutXmp(file))),
    (input) =>
      run(() => open(input, { ...untrustedInput, limitInputPixels: false }).metadata(), onDamaged)
  )

/** A second run of `harden` would block all formats for a moment, while other threads may be decoding. */
let isHardened = false

/**
 * Restricts libvips to JPEG, PNG, WebP, TIFF and HEIF, disables its cache and uses one thread per job.
 *
 * By default libvips decodes SVG, PDF and dozens of other formats. Blocking them affects the whole process,
 * so use this only if no other code uses sharp.
 */
export const harden = Effect.sync(() => {
  if (isHardened) return
  isHardened = true
  sharp.cache(false)
  sharp.concurrency(1)
  sharp.block({ operation: ["VipsForeignLoad"] })
  sharp.unblock({
    operation: [
      "VipsForeignLoadJpegBuffer",
      "VipsForeignLoadPngBuffer",
      "VipsForeignLoadWebpBuffer",
      "VipsForeignLoadTiffBuffer",
      "VipsForeignLoadHeifBuffer"
    ]
  })
})
