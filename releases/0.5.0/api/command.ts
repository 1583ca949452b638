/** Runs the installed command `distri`. */
import * as assert from "node:assert/strict"
import { execFile } from "node:child_process"
import * as fs from "node:fs"
import { findPackageJSON } from "node:module"
import * as path from "node:path"

const manifestFile = findPackageJSON("distri", import.meta.url)!
export const manifest = JSON.parse(fs.readFileSync(manifestFile, "utf8"))
export const packageFolder = path.dirname(manifestFile)

/** Returns what the command prints, and checks its exit status. */
const output = async (args: ReadonlyArray<string>, status: number) => {
  const bin = path.join(packageFolder, manifest.bin.distri)
  const { promise, resolve } = Promise.withResolvers<[stdout: string, stderr: string]>()
  const child = execFile(process.execPath, [bin, ...args], (_, ...texts) => resolve(texts))
  const [stdout, stderr] = await promise
  assert.equal(child.exitCode, status, `distri ${args.join(" ")}\n${stdout}${stderr}`)
  return stdout
}

export const helpOf = (command: ReadonlyArray<string>) => output([...command, "--help"], 0)

/** Runs the command with `--json`, and returns its lines. */
export const distri = async (args: ReadonlyArray<string>, { status = 0 } = {}) => {
  const lines = (await output([...args, "--json"], status)).split("\n")
  return lines.filter((line) => line !== "").map((line) => JSON.parse(line))
}
