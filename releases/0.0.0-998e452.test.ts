/** Checks the record of the first release against the sources: its programs run, and its data folders open. */
// @module-tag long
import { execFile } from "node:child_process"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"
import { describe, it } from "vitest"

const release = join(import.meta.dirname, "0.0.0-998e452")

/** The last line that a program prints. One that fails throws with all of them. */
const lastLine = async (file: string) => {
  const { stdout } = await promisify(execFile)(process.execPath, [join(release, file)])
  return stdout.trimEnd().split("\n").at(-1)
}

const programs = readdirSync(join(release, "api")).filter((file) => /^\d+-/.test(file))

// Its nodes mostly wait, so the programs run meanwhile.
it.concurrent("the folders open, with every document as it was", async ({ expect }) => {
  expect(await lastLine("format/open.ts")).toBe(
    "ok one snapshot killed three: 2240 documents as they were"
  )
})

describe.concurrent("a program", () => {
  it.for([...programs, "names.ts"])(
    "%s runs as it was written",
    { concurrent: false },
    async (file, { expect }) => {
      expect(await lastLine(join("api", file))).toMatch(/^ok /)
    }
  )
})
