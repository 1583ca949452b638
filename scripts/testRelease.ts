/**
 * Checks what ships: the second stage of CI. Needs the npm registry, and the ports that the README uses.
 *
 *   pnpm test-release             the default parts
 *   pnpm test-release --all       all parts, with their repeats on further versions of Effect, runtimes, engines and seeds
 *   pnpm test-release upgrade     only the named parts; "pnpm test-changed" names those that a change needs
 */
import { join } from "node:path"
import { complain } from "../packages/harness/commandLine.ts"
import { named, withRepeats } from "../packages/harness/repeats.ts"
import { answerHelp } from "./help.ts"
import { parts, rounds } from "./release/parts.ts"
import { shared } from "./release/projects.ts"
import { runPart } from "./release/runPart.ts"

const allNames = Object.keys(parts)
const defaultNames = allNames.filter((name) => parts[name]!.isDefault)
const otherNames = allNames.filter((name) => !parts[name]!.isDefault)

const describe = (name: string) => `  ${name.padEnd(13)}${parts[name]!.summary}`
answerHelp(
  "\nDefault parts:",
  ...defaultNames.map(describe),
  "\nWith --all, or by name:",
  ...otherNames.map(describe)
)

for (const name of named)
  if (!allNames.includes(name))
    complain(
      `there is no part "${name}"; choose from ${allNames.join(", ")}. The only option is --all`
    )
const unnamed = withRepeats ? allNames : defaultNames
const selected = named.length > 0 ? named : unnamed

const env = {
  // The parts start hundreds of processes. Without the cache, each start takes twice as long.
  NODE_COMPILE_CACHE: join(import.meta.dirname, "../node_modules/.cache/compile"),
  ...process.env,
  DISTRI_RELEASE_FOLDER: shared
}
const resolveOnce = new URL("../packages/harness/resolveOnce.js", import.meta.url)
const envForSources = {
  ...env,
  NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${resolveOnce}`
}

const summary: Array<string> = []
/** Printed last, for a reader who has only the end of the log. */
const explanations: Array<string> = []

const runLane = async (lane: ReadonlyArray<string>) => {
  for (const name of lane.filter((each) => selected.includes(each))) {
    const { runsSources, steps } = parts[name]!
    const labelled = (line: string) => `${name.padEnd(12)}| ${line}`
    const startMs = performance.now()
    const { cpuSeconds, details, verdict } = await runPart(steps(withRepeats), {
      env: runsSources ? envForSources : env,
      print: (line) => console.log(labelled(line))
    })
    const seconds = Math.round((performance.now() - startMs) / 1000)
    const outcome = `${verdict.padEnd(8)} ${seconds} s, ${Math.round(cpuSeconds)} s of CPU`
    console.log(labelled(outcome))
    summary.push(`${name.padEnd(12)} ${outcome}`)
    explanations.push(...details.map(labelled))
    if (verdict === "FAILED") process.exitCode = 1
  }
}

for (const lanes of rounds) await Promise.all(lanes.map(runLane))
if (explanations.length > 0) console.log(`\nWhat did not pass:\n${explanations.join("\n")}`)
console.log(`\n${summary.join("\n")}`)
