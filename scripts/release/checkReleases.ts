/**
 * Checks the packed `distri` against the records in `releases`: runs their programs, imports the promised names,
 * checks the types, and opens the archives. With `--all`, releases from 0.1.0 on get the newest Effect too.
 *
 *   node scripts/release/checkReleases.ts [--all] [TEXT]      only the checks that have TEXT in their name
 *
 * `RELEASE_CHECKS=timed` selects the checks that run real nodes. A node sheds requests when it gets too little CPU,
 * and a recorded program cannot be changed to expect that, so they need the machine. `untimed` selects the others.
 *
 * An archive whose server is not installed is left out, or fails if `CI` is set. The first record imports the
 * separate packages, so `pnpm test-long` runs it.
 */
import { execFile } from "node:child_process"
import * as fs from "node:fs"
import { homedir } from "node:os"
import { basename, delimiter, dirname, join } from "node:path"
import { promisify } from "node:util"
import { named, withRepeats } from "../../packages/harness/repeats.ts"
import { answerHelp } from "../help.ts"
import { effectIn, project, shared } from "./projects.ts"

answerHelp()

/** Each record, with its archives that need a server. */
const records = {
  "0.3.0": ["postgres"],
  "0.2.0": ["postgres"],
  "0.1.0": ["postgres", "postgres-workflows"],
  "0.1.0-supplement": ["jetstream"],
  "0.0.0-fe3841e2": ["jetstream"]
}
/** From this record on, programs also run with the newest Effect. */
const firstWithNewest = "0.1.0"

/** Nodes and simulations would read these variables as their settings. */
const isSetting = (name: string) => /^(DISTRI_.*|SEED|INTERLEAVE)$/.test(name)
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isSetting(name))),
  // `go install` puts nats-server there.
  PATH: [process.env["PATH"], join(homedir(), "go/bin")].join(delimiter),
  NODE_COMPILE_CACHE: join(shared, "compiled")
}

/** Of a check that hangs. */
const timeoutMs = 600_000

/** Runs Node.js, and returns the last line that it printed. A failure throws with all of its output. */
const lastLine = (cwd: string, ...args: ReadonlyArray<string>) =>
  promisify(execFile)(process.execPath, args, { cwd, env, timeout: timeoutMs }).then(
    ({ stdout }) => stdout.trimEnd().split("\n").at(-1)!,
    ({ killed, message, stdout }) =>
      Promise.reject(
        new Error(
          killed ? `it did not end within ${timeoutMs / 1000} s\n${stdout}` : `${message}${stdout}`
        )
      )
  )

/** For a program that tells its result by its exit status alone. */
const passes = (cwd: string, ...args: ReadonlyArray<string>) =>
  lastLine(cwd, ...args).then(() => "ok")

const selected = process.env["RELEASE_CHECKS"]
/** Type checks, lists of names and flags, and simulations do not depend on real time. */
const kindOf = (file: string) =>
  /(tsconfig\.json|(names|-flags|-check|-simulator|app\.test)\.ts)$/.test(file)
    ? "untimed"
    : "timed"

const checks = new Map<string, () => Promise<string>>()

const addRecord = (cwd: string, record: string, archives: ReadonlyArray<string>) => {
  const [only = ""] = named
  const add = (file: string, check: () => Promise<string>) =>
    file.includes(only) &&
    (selected === undefined || selected === kindOf(file)) &&
    checks.set(`${file}, Effect ${effectIn(cwd)}`, check)
  fs.cpSync(join(import.meta.dirname, "../../releases", record), join(cwd, record), {
    recursive: true
  })
  // The supplement imports the record of 0.1.0 by this name.
  if (record === "0.1.0") fs.cpSync(join(cwd, record), join(cwd, "2026-12-27"), { recursive: true })
  add(`${record}/format/open.ts`, async () => {
    const line = await lastLine(cwd, `${record}/format/open.ts`)
    const opened = line.split(":")[0]!.split(" ")
    const leftOut = archives.filter((archive) => !opened.includes(archive)).join(", ")
    if (leftOut === "") return line
    if (!process.env["CI"]) return `${line} (left out for lack of a server: ${leftOut})`
    throw new Error(`CI is set, so ${leftOut} must open. AGENTS.md says how to install its server`)
  })
  for (const file of fs.globSync(`${record}/api/{[0-9]*,names}.ts`, { cwd }))
    add(file, () => lastLine(cwd, file))
  for (const file of fs.globSync(`${record}/*/tsconfig.json`, { cwd }))
    add(file, () => passes(cwd, "node_modules/typescript/bin/tsc", "--project", file))
  for (const file of fs.globSync(`${record}/*/*.test.ts`, { cwd }))
    add(file, () =>
      passes(cwd, "node_modules/vitest/vitest.mjs", "run", "--root", dirname(file), basename(file))
    )
}

for (const [record, archives] of Object.entries(records)) {
  addRecord(project("recorded"), record, archives)
  if (withRepeats && record >= firstWithNewest) addRecord(project("newest"), record, archives)
}

const failed: Array<string> = []
const pending = checks.entries()
const work = async () => {
  for (const [name, check] of pending) {
    const result = await check().catch(({ message }: Error) => `FAILED: ${message}`)
    if (!/^ok\b/.test(result)) failed.push(name)
    console.log(`${name}: ${result}`)
  }
}
// The untimed checks share the machine with others.
await Promise.all(selected === "untimed" ? [work()] : [work(), work()])

if (checks.size === 0) failed.push("no check has that name")
console.log(failed.length === 0 ? `passed: ${checks.size} checks` : `FAILED: ${failed.join("; ")}`)
if (failed.length > 0) process.exitCode = 1
