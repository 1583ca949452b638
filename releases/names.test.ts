/**
 * Checks the released names against the sources. `scripts/release/checkReleases.ts` also runs their
 * programs, opens their archives and checks their types, against the packed package.
 */
// @module-tag long
import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"
import { assert, it } from "vitest"

/** The last line that a program prints. One that fails throws with all of them. */
const lastLine = (file: string) =>
  promisify(execFile)(process.execPath, [join(import.meta.dirname, file)]).then(
    ({ stdout }) => stdout.trimEnd().split("\n").at(-1)!,
    ({ message, stdout }) => assert.fail(`${message}${stdout}`)
  )

it.for(["0.0.0-fe3841e2", "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"])(
  "every name of release %s is still exported",
  async (release) => assert.match(await lastLine(join(release, "api/names.ts")), /^ok /)
)
