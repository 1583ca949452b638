/** The data of a release never changes. Only its README may be corrected. */
import { hash } from "node:crypto"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "vitest"

/** Add the line of a new release, and never edit a line. */
const checksums = {
  "0.0.0-998e452": "84d7a5dbd46f7b00",
  "0.0.0-fe3841e2": "a5b47901c8e0caff",
  "0.1.0": "fbcaf46e10b10254",
  "0.2.0": "78da9e284097d07d",
  "0.3.0": "698a83178f64fac9",
  "0.4.0": "c378e395175107a7",
  "0.5.0": "55533ee325cb35a7",
  "0.6.0": "53bc27d0d0864e57"
}

const data = join(import.meta.dirname, "data")

const namesIn = (folder: string) =>
  readdirSync(folder).filter((name) => !["README.md", ".DS_Store"].includes(name))

/** Covers the names and the contents of the files. */
const checksumOf = (release: string) => {
  const lines = namesIn(join(data, release)).map(
    (name) => `${name} ${hash("sha256", readFileSync(join(data, release, name)))}`
  )
  return hash("sha256", lines.toSorted().join("\n")).slice(0, 16)
}

it("the data of no release has changed", () => {
  const actual = namesIn(data).map((release) => [release, checksumOf(release)])
  assert.deepStrictEqual(Object.fromEntries(actual), checksums)
})
