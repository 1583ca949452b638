/**
 * Checks what ships: the second stage of CI. Needs the npm registry, and the ports that the README uses.
 *
 *   pnpm test-release             all checks
 *   pnpm test-release upgrade     only the named ones
 *
 *   commands      the commands of the READMEs and docs/start/installing.md, in fresh clones on Node.js 20
 *   tutorial      the steps of docs/start/tutorial.md, with its page in Chromium
 *   packages      the tarball with the oldest Effect, the separate packages, and create-distri
 *   runtimes      an esbuild bundle, Bun and Deno
 *   releases      the programs, names and archives of the previous release, against the tarball
 *   upgrade       a rolling upgrade from the previous release, and its rollback
 *   proxy         two gateways behind nginx, restarted in turn under load
 *   postgres      the tests of the database, functions and workflows, and the examples, on PostgreSQL
 *   long          the tests marked @long
 *   conformance   the traces of etcd, the histories of Porcupine, and the suites of RealWorld and MongoDB, if DISTRI_DATA has them
 */
import { spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { answerHelp } from "./help.ts"

answerHelp()

const folder = mkdtempSync(join(tmpdir(), "distri-release-"))
process.once("exit", () => rmSync(folder, { recursive: true, force: true }))

const passes = async (command: string, ...args: ReadonlyArray<string>) => {
  const [status] = await once(spawn(command, args, { stdio: "inherit" }), "close")
  return status === 0
}

const withTarball = (script: string) => {
  const tarball = join(folder, "distri.tgz")
  if (!existsSync(tarball))
    spawnSync("pnpm", ["pack", "--out", tarball], { stdio: [0, "ignore", 2] })
  return passes("node", script, tarball)
}

/** Third-party data is not in this repository. Without it, the check is left out, and says so. */
const withData = async (name: string, check: (path: string) => Promise<boolean>) => {
  const path = join(process.env["DISTRI_DATA"] ?? folder, name)
  if (existsSync(path)) return check(path)
  console.log(`left out: DISTRI_DATA names no folder that has ${name}`)
  return true
}

const checks: Record<string, () => Promise<boolean>> = {
  commands: () => passes("node", "scripts/release/checkCommands.ts"),
  tutorial: () => passes("node", "scripts/release/checkTutorial.ts"),
  packages: () => passes("pnpm", "check-packages"),
  runtimes: () => withTarball("scripts/release/checkRuntimes.ts"),
  releases: () => withTarball("scripts/release/checkReleases.ts"),
  upgrade: () => passes("node", "scripts/release/checkUpgrade.ts"),
  proxy: () => passes("pnpm", "check-proxy"),
  postgres: () => passes("pnpm", "check-on-postgres"),
  long: () => passes("pnpm", "test-long"),
  conformance: async () =>
    (await withData("etcd-raft", (path) => passes("pnpm", "conformance:raft", path))) &&
    (await withData("porcupine", () => passes("pnpm", "unit", "Porcupine"))) &&
    (await withData("realworld/Conduit.postman_collection.json", (path) =>
      passes("pnpm", "check-conduit", path)
    )) &&
    withData("mongodb-crud", (path) => passes("pnpm", "conformance:crud", path))
}

const names = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(checks)
const unknown = names.find((name) => !Object.hasOwn(checks, name))
if (unknown !== undefined) {
  console.error(`there is no check "${unknown}"; choose from ${Object.keys(checks).join(", ")}`)
  process.exit(2)
}

const summary: Array<string> = []
const runInTurn = async (selected: ReadonlyArray<string>) => {
  for (const name of selected.filter((each) => names.includes(each))) {
    console.log(`\n== ${name}`)
    const startMs = performance.now()
    const hasPassed = await checks[name]!()
    if (!hasPassed) process.exitCode = 1
    const seconds = Math.round((performance.now() - startMs) / 1000)
    summary.push(`${name.padEnd(12)} ${hasPassed ? "passed" : "FAILED"} in ${seconds} s`)
  }
}

// These spend most of their time in npm, on one core. The others load real clouds, and need the machine.
const installing = [
  ["commands", "tutorial"],
  ["packages", "runtimes"]
]
await Promise.all(installing.map(runInTurn))
await runInTurn(Object.keys(checks).filter((name) => !installing.flat().includes(name)))
console.log(`\n${summary.join("\n")}`)
