/**
 * Checks what ships: the second stage of CI. Needs the npm registry, and the ports that the README uses.
 *
 *   pnpm test-release             each kind of check once, as in CI
 *   pnpm test-release --all       and its repeats on further releases, runtimes, engines and seeds
 *   pnpm test-release upgrade     only the named checks
 *
 *   check         runs                                                             --all adds
 *   long          the tests of "pnpm test-long"                                    those of "pnpm test-repeats"
 *   postgres      the tests of the database, functions and workflows on it         the examples
 *   commands      the commands of the READMEs and installing.md, in a fresh clone  the installations by pnpm
 *   tutorial      the steps of the tutorial, with its page in Chromium
 *   packages      the separate packages, and the tarball                           the oldest and newest Effect
 *   template      the packed create-distri, and the PostgreSQL guide in it         the newest Effect
 *   runtimes      an esbuild bundle                                                two more, Bun and Deno
 *   releases      the programs, names and archives of every release                the newest Effect
 *   recorded      the part of "releases" that needs no real time: types and simulations
 *   upgrade       a rolling upgrade from the newest release, and its rollback      each release; in memory
 *   handover      only if named: a rolling upgrade from 0.1.0 with workflows       it
 *   proxy         two gateways behind nginx, restarted in turn under load
 *   torture       a minute of kills, pauses and partitions of real processes
 *   fuzz          a minute of bad and costly requests to a node and a gateway
 *   costs         counts the work of requests and idle nodes, against budgets
 *   benchmarks    each benchmark of the README, at a tiny size
 *   limits        only if named: the steps of a node at its limits                 it
 *   repair        only if named: the repair of damaged replicas                    it
 *   archive       only if named: restores across deploys, and after a lost disk    it
 *   conformance   the suites of etcd, Porcupine, RealWorld and MongoDB, if DISTRI_DATA has them
 */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { named, withRepeats } from "../packages/harness/repeats.ts"
import { answerHelp } from "./help.ts"
import { shared } from "./release/projects.ts"

answerHelp()

// The checks start hundreds of processes. Without the cache, each start takes twice as long.
process.env["NODE_COMPILE_CACHE"] ??= join(import.meta.dirname, "../node_modules/.cache/compile")

/** These start nodes from the sources, which the same hook as in the tests makes a third quicker. */
const fromSources = new Set([
  "upgrade",
  "handover",
  "archive",
  "proxy",
  "torture",
  "fuzz",
  "conformance",
  "benchmarks"
])
const resolveOnce = new URL("../packages/harness/resolveOnce.js", import.meta.url)
const withHook = {
  ...process.env,
  NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${resolveOnce}`
}

/** Runs a command, and tells whether it has passed. */
type Run = (command: string, ...args: ReadonlyArray<string>) => Promise<boolean>

/** Of each check, with all processes that it has waited for. */
const processorSeconds = new Map<string, number>()

/** Node.js cannot tell the processor time of its children, but a shell can. */
const timed = '"$@" 3>&-; status=$?; times >&3; exit $status'

/** The sum of what `times` prints, such as `1m2.500s 0m3.100s`. */
const secondsIn = (times: string) =>
  [...times.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds),
    0
  )

/** Of each check. Whoever has only the end of the log must learn what has failed. */
const linesOf = new Map<string, Array<string>>()

/** Vitest lists its failures under this heading, and then prints much else. */
const excerptOf = (lines: ReadonlyArray<string>) => {
  const start = lines.findIndex((line) => /Failed (Tests|Suites)|Unhandled Errors/.test(line))
  return start < 0 ? lines.slice(-40) : lines.slice(start, start + 60)
}

/** Two checks may run at a time, so each line begins with the name of its own. */
const runAs =
  (name: string): Run =>
  async (...command) => {
    const child = spawn("sh", ["-c", timed, "sh", ...command], {
      env: fromSources.has(name) ? withHook : process.env,
      stdio: ["ignore", "pipe", "pipe", "pipe"]
    })
    const lines: Array<string> = []
    linesOf.set(name, lines)
    for (const input of [child.stdout!, child.stderr!])
      createInterface({ input }).on("line", (line) => {
        lines.push(`${name.padEnd(12)}| ${line}`)
        console.log(lines.at(-1))
      })
    const [[status], times] = await Promise.all([
      once(child, "close"),
      text(child.stdio[3] as Readable)
    ])
    processorSeconds.set(name, (processorSeconds.get(name) ?? 0) + secondsIn(times))
    return status === 0
  }

/** Third-party data is not in this repository. Without it, the check is left out, and says so. */
const withData = async (name: string, check: (path: string) => Promise<boolean>) => {
  const path = join(process.env["DISTRI_DATA"] ?? shared, name)
  if (existsSync(path)) return check(path)
  console.log(`left out: DISTRI_DATA names no folder that has ${name}`)
  return true
}

const smallHandover = ["--runs", "50", "--seconds", "1"]

/** CI has a fixed seed, so that a failure points to the change under test. `--all` tries a new seed. */
const oneMinute = ["--minutes", "1", ...(withRepeats ? [] : ["--seed", "1"])]

const all = withRepeats ? ["--all"] : []

const checkReleases = (kind: string) => (run: Run) =>
  run("env", `RELEASE_CHECKS=${kind}`, "node", "scripts/release/checkReleases.ts", ...all)

const checks: Record<string, (run: Run) => Promise<boolean>> = {
  long: async (run) =>
    (await run("pnpm", "test-long")) && (!withRepeats || run("pnpm", "test-repeats")),
  postgres: (run) =>
    run(
      "pnpm",
      "check",
      "on-postgres",
      ...(withRepeats ? [] : ["--exclude", "**/examples.check.ts"])
    ),
  commands: (run) => run("node", "scripts/release/checkCommands.ts", ...all),
  tutorial: (run) => run("node", "scripts/release/checkTutorial.ts"),
  packages: (run) => run("pnpm", "check", "packages", ...all),
  template: (run) => run("node", "scripts/release/checkTemplate.ts", ...all),
  runtimes: (run) => run("node", "scripts/release/checkRuntimes.ts", ...all),
  releases: checkReleases("timed"),
  recorded: checkReleases("untimed"),
  upgrade: (run) => run("node", "packages/node/test/upgrade/allReleases.ts", ...all),
  handover: async (run) =>
    (await run("pnpm", "check", "handover", ...smallHandover)) &&
    run("pnpm", "check", "handover", ...smallHandover, "--postgres"),
  proxy: (run) => run("pnpm", "check", "proxy"),
  torture: (run) => run("pnpm", "torture", ...oneMinute),
  // On a shared machine, a slow reply must not look like a stalled node.
  fuzz: (run) => run("pnpm", "fuzz", ...oneMinute, "--slow-ms", "5000"),
  costs: (run) => run("pnpm", "check", "costs"),
  benchmarks: (run) => run("pnpm", "check", "benchmarks"),
  limits: (run) => run("pnpm", "check", "limits"),
  repair: (run) => run("pnpm", "check", "repair"),
  archive: (run) => run("pnpm", "check", "archive"),
  conformance: async (run) =>
    (await withData("etcd-raft", (path) => run("pnpm", "conformance:raft", path))) &&
    (await withData("porcupine", () => run("pnpm", "unit", "Porcupine"))) &&
    (await withData("realworld/Conduit.postman_collection.json", (path) =>
      run("pnpm", "check", "conduit", path)
    )) &&
    withData("mongodb-crud", (path) => run("pnpm", "conformance:crud", path))
}

/** The rounds run in turn, and the lanes of a round side by side. */
const rounds = [
  // The first lane needs the ports of the README. The second shares the projects of `projects.ts`.
  [
    ["commands", "tutorial", "costs"],
    ["packages", "runtimes", "template", "recorded"]
  ],
  // These load real clouds, and need the machine.
  [["releases", "upgrade", "long", "postgres", "handover", "proxy", "torture", "limits", "repair"]],
  [["archive", "benchmarks"]],
  // Each sends one request at a time, and so leaves a core free.
  [["conformance"], ["fuzz"]]
]

const onlyWithAll = ["handover", "limits", "repair", "archive"]
const usual = Object.keys(checks).filter((name) => withRepeats || !onlyWithAll.includes(name))
const withParts = named.includes("releases") ? [...named, "recorded"] : named
const names = named.length > 0 ? withParts : usual
const unknown = names.find((name) => !Object.hasOwn(checks, name))
if (unknown !== undefined) {
  const known = Object.keys(checks).join(", ")
  console.error(`there is no check "${unknown}"; choose from ${known}. The only option is --all`)
  process.exit(2)
}

const summary: Array<string> = []
const excerpts: Array<string> = []
const runInTurn = async (selected: ReadonlyArray<string>) => {
  for (const name of selected.filter((each) => names.includes(each))) {
    const startMs = performance.now()
    const hasPassed = await checks[name]!(runAs(name))
    if (!hasPassed) process.exitCode = 1
    if (!hasPassed) excerpts.push(...excerptOf(linesOf.get(name) ?? []))
    const seconds = Math.round((performance.now() - startMs) / 1000)
    const times = `${seconds} s, ${Math.round(processorSeconds.get(name) ?? 0)} s of processor`
    summary.push(`${name.padEnd(12)} ${hasPassed ? "passed" : "FAILED"} in ${times}`)
  }
}

for (const lanes of rounds) await Promise.all(lanes.map(runInTurn))
if (summary.length !== new Set(names).size) throw new Error("a check is in no lane")
if (excerpts.length > 0) console.log(`\nWhat has failed:\n${excerpts.join("\n")}`)
console.log(`\n${summary.join("\n")}`)
