/**
 * Skews the wall clock of one node, by loading `libfaketime` into its process. The monotonic clock is
 * unaffected.
 */
import * as Effect from "effect/Effect"
import * as fs from "node:fs"

export interface WallClock {
  readonly environment: Readonly<Record<string, string>>
  /** Sets the offset, in seconds. */
  readonly set: (seconds: number) => Effect.Effect<void>
}

const library = [
  "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1",
  "/usr/lib/aarch64-linux-gnu/faketime/libfaketime.so.1",
  "/usr/lib/faketime/libfaketime.so.1",
  "/usr/lib64/faketime/libfaketime.so.1"
].find((file) => fs.existsSync(file))

/** Why clocks cannot be set on this machine, or `undefined`. */
export const unavailable = library === undefined ? "libfaketime is not installed" : undefined

/** The process reads its offset from `file` once a second. */
export const make = (file: string): WallClock => {
  const set = (seconds: number) => fs.writeFileSync(file, `${seconds < 0 ? "" : "+"}${seconds}\n`)
  set(0)
  return {
    environment: {
      LD_PRELOAD: library ?? "",
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_CACHE_DURATION: "1",
      FAKETIME_DONT_FAKE_MONOTONIC: "1",
      DONT_FAKE_MONOTONIC: "1"
    },
    set: (seconds) => Effect.sync(() => set(seconds))
  }
}
