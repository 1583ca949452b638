/** Reads the files of `releases/data`. */
import { Duration, Effect, type Scope } from "effect"
import { execFileSync } from "node:child_process"
import * as fs from "node:fs"
import * as path from "node:path"
import { newFolder } from "../../../packages/harness/newFolder.ts"
import type { CheckName, Release } from "../archives.ts"
import { same } from "./assertions.ts"
import type { Platform } from "./cloud.ts"

export type Check = Effect.Effect<unknown, unknown, Platform | Scope.Scope>
export type Checks<R extends Release> = Record<CheckName<R>, Check>

const fileOf = (release: Release, name: string) =>
  path.join(import.meta.dirname, "../../data", release, name)

/** The values that a release has chosen while it wrote its archives. */
export const expectedOf = <A>(release: Release, name = "expected"): A =>
  JSON.parse(fs.readFileSync(fileOf(release, `${name}.json`), "utf8"))

/**
 * Unpacks archives into a folder that lasts until the scope closes. Returns a function that names a path in it.
 *
 * Modification times are preserved, because Distri compares those of a storage's files.
 */
export const unpack = Effect.fnUntraced(function* (
  release: Release,
  ...names: ReadonlyArray<string>
) {
  const folder = yield* newFolder
  for (const name of names)
    execFileSync("tar", [
      "--no-same-owner",
      "-xzf",
      fileOf(release, `${name}.tar.gz`),
      "-C",
      folder
    ])
  return (...parts: ReadonlyArray<string>) => path.join(folder, ...parts)
})

export type Unpacked = Effect.Success<ReturnType<typeof unpack>>

/** A node that quarantines its data gets it from the others, and would pass every other check. */
export const nothingIsQuarantined = (file: Unpacked) =>
  same("the quarantined files", fs.globSync("**/*damaged*", { cwd: file() }), [])

const realNow = Date.now

/** Sets the date of this process until the scope closes, for stored things that end with time. */
export const setDate = (recordedAtMs: number, later: Duration.Input) =>
  Effect.acquireRelease(
    Effect.sync(() => {
      const offsetMs = recordedAtMs + Duration.toMillis(later) - realNow()
      Date.now = () => realNow() + offsetMs
    }),
    () => Effect.sync(() => void (Date.now = realNow))
  )
