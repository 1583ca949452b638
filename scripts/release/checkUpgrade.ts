/**
 * Upgrades a cloud of each earlier release to this checkout and rolls it back, under load: once in memory, and
 * once with data folders. Runs `pnpm check-upgrade` for each.
 *
 *   node scripts/release/checkUpgrade.ts
 *
 * The previous release comes from $DISTRI_DATA/releases/2026-12-26/packages, or else is built from its commit.
 * The first release is checked only if $DISTRI_DATA/releases/2026-12/packages exists. Needs the npm registry.
 * The exit status is 0 if every run passed.
 */
import { execFile, execFileSync } from "node:child_process"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { answerHelp } from "../help.ts"

answerHelp()

const previousCommit = "fe3841e2fefc65d86d26d5fd9139f9b37e9913cf"
const root = join(import.meta.dirname, "../..")
const stored = (path: string) => join(process.env["DISTRI_DATA"] ?? "data", "releases", path)

/** npm builds a package that it fetches from git. A shallow clone lacks the commit, and fails here. */
const buildPrevious = () => {
  console.log(`build the previous release from commit ${previousCommit}`)
  const folder = mkdtempSync(join(tmpdir(), "distri-previous-"))
  process.once("exit", () => rmSync(folder, { recursive: true, force: true }))
  const source = `git+${pathToFileURL(root)}#${previousCommit}`
  execFileSync("npm", ["pack", "--loglevel=error", source], { cwd: folder, stdio: "inherit" })
  return join(folder, "distri-0.0.0.tgz")
}

/** Prints the output when the run has ended, because two run at once. */
const checkUpgrade = (...args: ReadonlyArray<string>) =>
  new Promise<void>((resolve) => {
    const main = join(root, "packages/node/test/upgrade/main.ts")
    const all = [...args, "--seconds", "2", "--distinct"]
    execFile(process.execPath, [main, ...all], (error, stdout, stderr) => {
      console.log(`check-upgrade ${all.join(" ")}\n${stdout}${stderr}`)
      if (error !== null) process.exitCode = 1
      resolve()
    })
  })

const previous = stored("2026-12-26/packages/distri-0.0.0.tgz")
const first = stored("2026-12/packages")
const releases = [existsSync(previous) ? previous : buildPrevious()]
if (existsSync(first)) releases.push(first)
for (const release of releases)
  await Promise.all([checkUpgrade(release), checkUpgrade(release, "--data")])
console.log(process.exitCode ? "FAILED" : `passed: ${2 * releases.length} upgrades and rollbacks`)
