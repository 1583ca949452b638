/**
 * Runs the whole suite with another release of Effect, in a copy of the last commit.
 *
 *   pnpm check effect             the newest release
 *   pnpm check effect 4.2.1       the oldest one that package.json allows
 *
 * Exits with the suite's status. Needs the npm registry, so it is not part of the tests.
 */
import { execFileSync, spawnSync } from "node:child_process"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { answerHelp } from "./help.ts"

answerHelp()

const packages = ["effect", "@effect/platform-node", "@effect/sql-pg", "@effect/vitest"]

/** Returns the newest stable version of the package that is not newer than `wanted`. */
const releaseOf = (name: string, wanted: string | undefined): string => {
  const text = execFileSync("npm", ["view", name, "versions", "--json"], { encoding: "utf8" })
  const stable = (JSON.parse(text) as ReadonlyArray<string>).filter((one) => !one.includes("-"))
  const isAtMostWanted = (one: string) =>
    wanted === undefined || one.localeCompare(wanted, "en", { numeric: true }) <= 0
  return stable.findLast(isAtMostWanted)!
}

const [wanted] = process.argv.slice(2)
if (wanted !== undefined && !/^\d+\.\d+\.\d+$/.test(wanted)) {
  console.error(`"${wanted}" is not a version; write it like 4.2.1, or leave it out for the newest`)
  process.exit(2)
}
const folder = mkdtempSync(join(tmpdir(), "distri-effect-"))
try {
  execFileSync("git", ["clone", "--quiet", "--depth", "1", `file://${process.cwd()}`, folder])
  const file = join(folder, "pnpm-workspace.yaml")
  let text = readFileSync(file, "utf8")
  for (const name of packages) {
    const release = releaseOf(name, wanted)
    console.log(`${name} ${release}`)
    text = text.replace(new RegExp(`^  "?${name}"?: .*$`, "m"), `  "${name}": ${release}`)
  }
  writeFileSync(file, text)
  const pnpm = (...args: ReadonlyArray<string>) =>
    spawnSync("npx", ["-y", "pnpm@12", ...args], { cwd: folder, stdio: "inherit" }).status ?? 1
  // `fix` renews the API reports, which quote Effect's types.
  process.exitCode =
    pnpm("install", "--no-frozen-lockfile") ||
    pnpm("fix") ||
    pnpm("test") ||
    pnpm("test-long") ||
    pnpm("test-e2e")
} finally {
  rmSync(folder, { recursive: true, force: true })
}
