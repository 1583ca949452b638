import { assert, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { maySet } from "../src/process/v8Flags.ts"

const node24 = { v8: "13.6.233.17-node.53" }

it.each([
  ["Node.js 24", node24, true],
  ["Node.js 22", { v8: "12.4.254.21-node.33" }, false],
  ["Node.js 26", { v8: "14.6.202.34-node.20" }, false],
  ["a Bun that imitates Node.js 24", { ...node24, bun: "1.3.0" }, false],
  ["Deno", { v8: "13.6.233.2-rusty" }, false],
  ["Electron", { v8: "13.6.233.8-electron.0" }, false]
])("[LI37] whether flags are set on %s", (_, versions, expected) =>
  assert.equal(maySet("predictable", { execArgv: [], versions }), expected)
)

it.each([
  ["predictable", "--no-predictable", false],
  ["predictable", "--nopredictable", false],
  ["heap-growing-percent=10", "--heap_growing_percent=50", false],
  ["no-allocation-site-pretenuring", "--allocation-site-pretenuring", false],
  ["predictable", "--import=./predictable.ts", true]
] as const)("[LI37] whether %s is set if the command line has %s", (flag, argument, expected) =>
  assert.equal(maySet(flag, { execArgv: [argument], versions: node24 }), expected)
)

it("[LI37] only one file sets flags", () => {
  const cwd = join(import.meta.dirname, "../..")
  const setters = globSync("*/src/**/*.ts", { cwd }).filter((file) =>
    readFileSync(join(cwd, file), "utf8").includes("setFlagsFromString")
  )
  assert.deepEqual(setters, [join("node/src/process/v8Flags.ts")])
})
