/** Imports every value of exports.txt, and fails if one is gone. */
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as path from "node:path"

const list = fs.readFileSync(path.join(import.meta.dirname, "exports.txt"), "utf8")
const gone: Array<string> = []
let count = 0

for (const [, entry, names] of list.matchAll(/^## (.+)\r?\nvalues: (.+)$/gm)) {
  const module = await import(entry!)
  for (const name of names!.split(" ")) {
    const value = name.split(".").reduce((outer, member) => outer?.[member], module)
    if (value === undefined) gone.push(`${entry}: ${name}`)
    count++
  }
}

assert.deepEqual(gone, [], `these names are gone: ${gone.join(", ")}`)
console.log(`ok ${count} names`)
