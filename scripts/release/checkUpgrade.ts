/**
 * Upgrades a cloud of the previous release to this checkout and rolls it back, under load: once in memory
 * with `language: 2`, and once with data folders. Runs `pnpm check-upgrade` for each.
 *
 *   node scripts/release/checkUpgrade.ts
 *
 * The previous release comes from $DISTRI_DATA/releases/2026-12-26/packages, or else is built from its commit.
 * If $DISTRI_DATA/releases/2026-12/packages exists, the first release is checked too, with data folders.
 * Needs the npm registry. The exit status is 0 if every run passed.
 */
import { execFileSync, spawnSync } from "node:child_process"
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

const checkUpgrade = (...args: ReadonlyArray<string>) => {
  console.log(`check-upgrade ${args.join(" ")}`)
  const main = join(root, "packages/node/test/upgrade/main.ts")
  const options = ["--seconds", "1", "--distinct"]
  const { status } = spawnSync(process.execPath, [main, ...args, ...options], { stdio: "inherit" })
  if (status !== 0) process.exit(1)
}

const tarball = stored("2026-12-26/packages/distri-0.0.0.tgz")
const previous = existsSync(tarball) ? tarball : buildPrevious()
checkUpgrade(previous, "--pinned")
checkUpgrade(previous, "--data")

const first = stored("2026-12/packages")
if (existsSync(first)) checkUpgrade(first, "--data")
