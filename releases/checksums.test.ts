/** Records never change. Only their README pages may be corrected. */
import { hash } from "node:crypto"
import { readdirSync, readFileSync } from "node:fs"
import { join, relative, sep } from "node:path"
import { assert, it } from "vitest"

/** Add the lines of a new record, and never edit a line. */
const checksums = {
  "0.0.0-998e452": "c0780658e3af8dd5",
  "0.0.0-fe3841e2": "5fa34ec9a7857c82",
  "0.1.0": "1a21e7665640abad",
  "0.1.0-supplement": "d6df8880cd934b11",
  "0.2.0": "95de880dc2bf5681",
  "0.3.0": "28e1bd56bf526701",
  "0.4.0": "556fa9a64383897f",
  "0.5.0": "8d89c39ca0b4530b"
}

const checksumOfFile = (file: string) => hash("sha256", readFileSync(file))

/** Covers the names and the contents of the files. */
const checksumOfFolder = (folder: string) => {
  const lines = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !["README.md", ".DS_Store"].includes(entry.name))
    .map(({ name, parentPath }) => join(parentPath, name))
    .map((file) => `${relative(folder, file).replaceAll(sep, "/")} ${checksumOfFile(file)}`)
  return hash("sha256", lines.toSorted().join("\n"))
}

it("no record has changed", () => {
  const actual = readdirSync(import.meta.dirname)
    .filter((name) => /^\d/.test(name) && !name.endsWith(".test.ts"))
    .map((name) => {
      const checksumOf = name.endsWith(".txt") ? checksumOfFile : checksumOfFolder
      return [name, checksumOf(join(import.meta.dirname, name)).slice(0, 16)]
    })
  assert.deepStrictEqual(Object.fromEntries(actual), checksums)
})
