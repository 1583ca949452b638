/**
 * Provides the pictures to encrypt: the user's file, the photograph beside this one, or generated ones.
 */
import { failCommand } from "distri/cli/Program"
import { contentMaxBytes, distinctPicture, type HideOptions } from "distri/image"
import * as Effect from "effect/Effect"
import * as FileSystem from "effect/FileSystem"
import * as Option from "effect/Option"
import type { PlatformError } from "effect/PlatformError"
import * as path from "node:path"

export interface Picture {
  /** Used in messages and file names. */
  readonly name: string
  readonly bytes: Uint8Array
}

const inMebibytes = (bytes: number) => `${(bytes / 1024 / 1024).toFixed(1)} MiB`
/** The size of the client number that is appended to make each client's picture unique. */
const numberBytes = 4
/** With 4 bits of each sample instead of 2, a picture twice as large fits the answer. */
const hiddenMaxBytes = 2 * contentMaxBytes - numberBytes
/** The limit for a picture that is only sealed, not hidden in a cover. Sealing adds just a few bytes. */
const sealedMaxBytes = 4 * contentMaxBytes - 65_536

const readable = <A>(file: string, reading: Effect.Effect<A, PlatformError>) =>
  reading.pipe(
    Effect.catch(({ reason }) =>
      reason._tag === "NotFound"
        ? failCommand(`there is no file ${file}; name an existing picture with --image`)
        : failCommand(`cannot read ${file} (${reason._tag}); name another picture with --image`)
    )
  )

const photograph = path.join(import.meta.dirname, "rocket.jpg")

/** The named file, or else the photograph. */
export const load = Effect.fnUntraced(function* (named: Option.Option<string>) {
  const file = Option.getOrElse(named, () => photograph)
  const fs = yield* FileSystem.FileSystem
  const { size, type } = yield* readable(file, fs.stat(file))
  if (type !== "File") {
    return yield* failCommand(`${file} is not a file; name a picture with --image`)
  }
  const bytes = Number(size)
  if (bytes === 0) return yield* failCommand(`${file} is empty; name a picture with --image`)
  if (bytes > sealedMaxBytes) {
    return yield* failCommand(
      `${file} has ${inMebibytes(bytes)}, and the service takes at most ${inMebibytes(sealedMaxBytes)}; save it smaller or with more compression (JPEG quality 85 is often enough)`
    )
  }
  return {
    name: path.basename(file),
    bytes: yield* readable(file, fs.readFile(file))
  } satisfies Picture as Picture
})

/** Chooses how to hide the picture so that the result fits in a reply. */
export const optionsFor = ({ bytes }: Picture): HideOptions => {
  if (bytes.length > hiddenMaxBytes) return { carrier: "none" }
  return bytes.length > contentMaxBytes ? { bits: 4 } : {}
}

/**
 * Returns a unique picture for a client. Without `base`, generates a small one. Otherwise appends the
 * client's number to `base`; image decoders ignore trailing bytes.
 */
export const ofClient = (base: Picture | undefined, client: number): Picture => {
  const name = `picture ${client}`
  if (base === undefined) return { name, bytes: distinctPicture(client) }
  const bytes = new Uint8Array(base.bytes.length + numberBytes)
  bytes.set(base.bytes)
  new DataView(bytes.buffer).setUint32(base.bytes.length, client)
  return { name, bytes }
}
