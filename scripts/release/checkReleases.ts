/**
 * Checks a packed `distri` against the record of the second release, in releases/2026-12-26.
 *
 *   node scripts/release/checkReleases.ts TARBALL
 *
 * Installs the tarball in a temporary folder with npm. There it runs the programs, imports the promised names,
 * checks the types, and opens the archives. The archive `jetstream` needs nats-server. Without it, that archive
 * is left out, or fails if `CI` is set. The exit status is 0 if everything passed.
 */
import { execFile, execFileSync } from "node:child_process"
import * as fs from "node:fs"
import { homedir, tmpdir } from "node:os"
import { delimiter, join, resolve } from "node:path"
import { promisify } from "node:util"
import { answerHelp } from "../help.ts"

answerHelp()

const [tarball] = process.argv.slice(2)
if (tarball === undefined || !fs.existsSync(tarball)) {
  console.error('checkReleases.ts needs the path of a tarball, as "pnpm pack" writes it')
  process.exit(2)
}

const folder = fs.mkdtempSync(join(tmpdir(), "distri-releases-"))
process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }))

/** The versions of that release, as in a program that upgrades only Distri. */
const dependencies = [
  "effect@4.2.1",
  "@effect/platform-node@4.2.1",
  "sharp@0.35",
  "@nats-io/jetstream@3.4",
  "@nats-io/transport-node@3.4",
  "typescript@7.0.2",
  "@types/node@24"
]
fs.cpSync(join(import.meta.dirname, "../../releases/2026-12-26"), folder, { recursive: true })
fs.writeFileSync(join(folder, "package.json"), '{ "private": true, "type": "module" }')
execFileSync(
  "npm",
  ["install", "--no-fund", "--no-audit", "--prefer-offline", resolve(tarball), ...dependencies],
  {
    cwd: folder,
    stdio: "inherit"
  }
)

/** Nodes and simulations would read these variables as their settings. */
const isSetting = (name: string) => /^(DISTRI_.*|SEED|INTERLEAVE)$/.test(name)
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isSetting(name))),
  // `go install` puts nats-server there.
  PATH: [process.env["PATH"], join(homedir(), "go/bin")].join(delimiter),
  NODE_COMPILE_CACHE: join(folder, "compiled")
}

const timeoutMs = 300_000

/** Runs Node.js, and returns the last line that it printed. A failure throws with all of its output. */
const lastLine = (...args: ReadonlyArray<string>) =>
  promisify(execFile)(process.execPath, args, { cwd: folder, env, timeout: timeoutMs }).then(
    ({ stdout }) => stdout.trimEnd().split("\n").at(-1)!,
    ({ killed, message, stdout }) =>
      Promise.reject(
        new Error(
          killed ? `it did not end within ${timeoutMs / 1000} s\n${stdout}` : `${message}${stdout}`
        )
      )
  )

const checks = new Map<string, () => Promise<string>>()
checks.set("format/open.ts", async () => {
  const line = await lastLine("format/open.ts")
  if (!process.env["CI"] || line.includes(" jetstream")) return line
  throw new Error(
    "CI is set, so the archive jetstream must open. It needs nats-server: go install github.com/nats-io/nats-server/v2@v2.14.3"
  )
})
for (const file of fs.globSync(["api/[0-9]*.ts", "api/names.ts"], { cwd: folder }))
  checks.set(file, () => lastLine(file))
checks.set("types", async () => {
  await lastLine("node_modules/typescript/bin/tsc", "--project", "api")
  return "ok"
})

const failed: Array<string> = []
const pending = checks.entries()
const work = async () => {
  for (const [name, check] of pending) {
    const result = await check().catch(({ message }: Error) => `FAILED: ${message}`)
    if (!/^ok\b/.test(result)) failed.push(name)
    console.log(`${name}: ${result}`)
  }
}
await Promise.all([work(), work()])

console.log(failed.length === 0 ? `passed: ${checks.size} checks` : `FAILED: ${failed.join(", ")}`)
if (failed.length > 0) process.exitCode = 1
