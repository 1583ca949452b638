/**
 * Runs the tests that your changes can affect: those that import, start or read a changed file. Then names the
 * parts of the second stage that the changes need.
 *
 *   pnpm test-changed             what is not committed
 *   pnpm test-changed main        and the commits since this branch has left main
 *   pnpm test-changed --long      with the tests tagged "long"
 *   pnpm test-changed --list      only names the test files and the parts
 */
import { execFileSync, spawnSync } from "node:child_process"
import { existsSync } from "node:fs"
import { complain, parsed } from "../packages/harness/commandLine.ts"
import { affectedTests } from "./affected.ts"
import { answerHelp } from "./help.ts"
import { parts, partsFor } from "./release/parts.ts"

answerHelp()

const { positionals, values } = parsed({
  allowPositionals: true,
  options: { list: { type: "boolean" }, long: { type: "boolean" } }
})
const [base = "HEAD", ...others] = positionals
if (others.length > 0 || spawnSync("git", ["merge-base", base, "HEAD"]).status !== 0)
  complain(`"${positionals.join(" ")}" is no branch or commit; "pnpm unit NAME" runs tests by name`)

const git = (command: string, ...args: ReadonlyArray<string>) =>
  execFileSync("git", [command, "-z", ...args], { encoding: "utf8" })
    .split("\0")
    .filter(Boolean)

const added = git("ls-files", "--others", "--exclude-standard")
const changed = [
  ...git("diff", "--name-only", "--no-renames", "--merge-base", base, "--"),
  ...added
]
const tests = affectedTests(
  process.cwd(),
  [...git("ls-files"), ...added].filter(existsSync),
  changed
)

console.log(`Files changed since ${base}: ${changed.length}. Test files affected: ${tests.length}.`)
if (tests.length === 0 && changed.length > 0)
  console.log('Run "pnpm lint", and what CONTRIBUTING.md names for this kind of change.')
if (values.list) for (const test of tests) console.log(test)
else if (tests.length > 0) {
  const args = ["run", ...(values.long ? [] : ["--tags-filter=!long"]), ...tests]
  process.exitCode = spawnSync("vitest", args, { stdio: "inherit" }).status ?? 1
}

const needed = partsFor(changed)
const outsideDefault = needed.filter((name) => !parts[name]!.isDefault)
if (needed.length > 0) console.log(`\nThe changes also need: pnpm test-release ${needed.join(" ")}`)
if (outsideDefault.length > 0)
  console.log(`Of these parts, .ci/run leaves out: ${outsideDefault.join(" ")}`)
