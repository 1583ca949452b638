/**
 * Plants ten ordinary bugs in copies of the examples, one at a time, and runs `distri check` on each. Fails if it
 * misses more than one in five. A bug that takes over two minutes to find and to shrink counts as missed.
 *
 *   pnpm check planted [NAME...] [--unchanged] [--verbose]
 *
 *   --unchanged   plants nothing, and fails if an invariant does not hold on 20 seeds
 *   --verbose     prints each report
 */
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { parseArgs } from "node:util"
import { answerHelp } from "../../../../scripts/help.ts"
import { type Bug, bugs } from "./bugs.ts"
import { plant } from "./plant.ts"

answerHelp()
const { positionals: names, values } = parseArgs({
  allowPositionals: true,
  options: { unchanged: { type: "boolean" }, verbose: { type: "boolean" } }
})
const print = (line: string) => process.stdout.write(`${line}\n`)
const bin = join(import.meta.dirname, "../../src/bin.ts")

const check = async (bug: Bug) => {
  const folder = mkdtempSync(join(tmpdir(), "distri-planted-"))
  try {
    const file = await plant(bug, folder, !values.unchanged)
    const budget = values.unchanged ? ["--seeds", "20"] : ["--time", "2m"]
    const startedMs = performance.now()
    const { stderr, stdout } = spawnSync(
      process.execPath,
      [bin, "check", file, "--json", ...budget],
      {
        encoding: "utf8",
        timeout: values.unchanged ? undefined : 120_000
      }
    )
    const seconds = Math.round((performance.now() - startedMs) / 1000)
    // Without a result, the last line has the error or the progress.
    return { seconds, lastLine: stderr.trim().split("\n").at(-1), ...JSON.parse(stdout || "{}") }
  } finally {
    rmSync(folder, { recursive: true })
  }
}

for (const name of names)
  if (!bugs.some((bug) => bug.name === name))
    throw new Error(`there is no bug ${name}; known: ${bugs.map((bug) => bug.name).join(", ")}`)
const chosen = bugs
  .filter(({ name }) => names.length === 0 || names.includes(name))
  .filter(({ invariant }) => !values.unchanged || invariant !== undefined)

let good = 0
for (const bug of chosen) {
  const { explanation, lastLine, passed, rule, seconds, seed } = await check(bug)
  if (passed === (values.unchanged === true)) good += 1
  const calls = explanation?.split(/[{,] (?:call: "|again: \d)/).length - 1
  const size = explanation?.includes("replay: {") ? `calls: ${calls}` : "not shrunk"
  const outcome =
    passed === false ? `found: ${rule}, seed ${seed}, ${size}` : `not found ${lastLine}`
  print(`${bug.example.padEnd(8)} ${bug.name.padEnd(22)} ${`${seconds} s`.padStart(5)}  ${outcome}`)
  if (values.verbose && explanation) print(`${explanation}\n`)
}
print(`${good} of ${chosen.length} ${values.unchanged ? "invariants hold" : "bugs found"}`)
if (good < chosen.length * (values.unchanged ? 1 : 0.8)) process.exitCode = 1
