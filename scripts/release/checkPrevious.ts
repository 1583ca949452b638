/**
 * Checks that the packed `distri` keeps what the last release promised, as `releases/previous` records it: the
 * exported names, the flags of the command, and the types and tests of programs from the manual.
 *
 *   node scripts/release/checkPrevious.ts          with the oldest Effect that Distri allows
 *   node scripts/release/checkPrevious.ts --all    also with the newest
 *   node scripts/release/checkPrevious.ts --own    checks the record against the package of its own release
 *
 * Needs the npm registry.
 */
import { spawnSync } from "node:child_process"
import { cpSync, rmSync } from "node:fs"
import { join } from "node:path"
import { withRepeats } from "../../packages/harness/repeats.ts"
import { previousPackage } from "../../packages/harness/upgrade/Release.ts"
import { answerHelp } from "../help.ts"
import { effectIn, project, projectWith } from "./projects.ts"
import { usersEnvironment } from "./shell.ts"
import { flagsOf, missingFrom, namesOf, previousFolder, readList } from "./surface.ts"

answerHelp()

const env = {
  ...usersEnvironment,
  // Nodes must not shed requests on a busy machine. Unlike a flag, the variable also reaches child processes.
  NODE_OPTIONS: `--import=${import.meta.resolve("../../packages/harness/capLoopDelay.js")}`
}

const failed: Array<string> = []

const check = async (folder: string) => {
  const installed = join(folder, "node_modules/distri")
  const cwd = join(folder, "previous")
  rmSync(cwd, { recursive: true, force: true })
  cpSync(join(previousFolder, "programs"), cwd, { recursive: true })

  const run = (file: string, ...args: ReadonlyArray<string>) => {
    const program = [join(folder, "node_modules", file), ...args]
    const { status } = spawnSync(process.execPath, program, { cwd, env, stdio: "inherit" })
    return status === 0 ? [] : [`${file} ${args.join(" ")}`]
  }
  const problemsByCheck = {
    names: async () => missingFrom(await namesOf(installed), readList("names.txt")),
    flags: () => missingFrom(flagsOf(installed), readList("flags.txt")),
    types: () =>
      ["examples", "examples/guides/page", "farm"].flatMap((path) =>
        run("typescript/bin/tsc", "--project", path, "--checkers", "1")
      ),
    tests: () => run("vitest/vitest.mjs", "run")
  }
  for (const [name, problemsOf] of Object.entries(problemsByCheck)) {
    const startMs = performance.now()
    const problems = await problemsOf()
    const title = `${name}, Effect ${effectIn(folder)}`
    const seconds = Math.round((performance.now() - startMs) / 1000)
    console.log(`${title}, ${seconds} s: ${problems.length === 0 ? "ok" : "FAILED"}`)
    failed.push(...problems.map((problem) => `${title}: ${problem}`))
  }
}

await check(process.argv.includes("--own") ? projectWith(previousPackage()) : project("recorded"))
if (withRepeats) await check(project("newest"))

if (failed.length > 0) {
  console.log(`FAILED:\n${failed.join("\n")}`)
  console.log("Restore these, or change the record and put the upgrade step in CHANGELOG.md")
  process.exitCode = 1
}
