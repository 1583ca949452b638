/**
 * Checks the packed `distri` against the records in `releases`: runs their programs, imports the promised names,
 * checks the types, and opens the archives. With `--all`, releases from 0.1.0 on get the newest Effect too.
 *
 *   node scripts/release/checkReleases.ts [--all] [TEXT...]   only the checks that have a TEXT in their name
 *
 * An archive whose server is not installed is skipped. The exit status is then 77, or 1 if `CI` is set. The first
 * record imports the separate packages, so `pnpm test-long` runs it.
 */
import { execFile } from "node:child_process"
import * as fs from "node:fs"
import { homedir } from "node:os"
import { basename, delimiter, dirname, join } from "node:path"
import { promisify } from "node:util"
import { sampleProcessTree, startStopwatch } from "../../packages/harness/hang.ts"
import { reportSkipped } from "../../packages/harness/missingProgram.ts"
import { named, withRepeats } from "../../packages/harness/repeats.ts"
import { answerHelp } from "../help.ts"
import { effectIn, project, shared } from "./projects.ts"

answerHelp()

/** Each record, with its archives that need a server. */
const records = {
  "0.5.0": ["postgres"],
  "0.4.0": [],
  "0.3.0": ["postgres"],
  "0.2.0": ["postgres"],
  "0.1.0": ["postgres", "postgres-workflows"],
  "0.1.0-supplement": ["jetstream"],
  "0.0.0-fe3841e2": ["jetstream"]
}
/** This record promises nothing about later releases of Effect. */
const onlyWithRecordedEffect = "0.0.0-fe3841e2"

const releases = join(import.meta.dirname, "../../releases")

/** Nodes, simulations and recorded applications would read these variables as their settings. */
const isSetting = (name: string) =>
  /^(DISTRI_.*|SEED|INTERLEAVE|POSTGRES_URL|DOCUMENTS_MAX)$/.test(name)
const env = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !isSetting(name))),
  // `go install` puts nats-server there.
  PATH: [process.env["PATH"], join(homedir(), "go/bin")].join(delimiter),
  // Unlike a flag, the variable also reaches child processes.
  NODE_OPTIONS: `${process.env["NODE_OPTIONS"] ?? ""} --import=${import.meta.resolve("../../packages/harness/capLoopDelay.js")}`,
  NODE_COMPILE_CACHE: join(shared, "compiled")
}

/** Ends a check that hangs. Waits for a CPU do not count. */
const timeoutMs = 600_000

/** Runs Node.js, and returns the last line that it printed. A failure throws with all of its output. */
const lastLine = async (cwd: string, ...args: ReadonlyArray<string>) => {
  const hang = new AbortController()
  const { signal } = hang
  const elapsedMs = startStopwatch(sampleProcessTree)
  const timer = setInterval(() => elapsedMs() >= timeoutMs && hang.abort(), 1000)
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd, env, signal })
    .catch((error) => {
      const why = signal.aborted ? `it did not end within ${timeoutMs / 1000} s\n` : error.message
      throw new Error(`${why}${error.stdout}`)
    })
    .finally(() => clearInterval(timer))
  return stdout.trimEnd().split("\n").at(-1)!
}

/** For a program that tells its result by its exit status alone. */
const passes = (cwd: string, ...args: ReadonlyArray<string>) =>
  lastLine(cwd, ...args).then(() => "ok")

/** Returns a line that begins with "skipped" if `open.ts` has passed without one of `archives`. */
const open = async (cwd: string, file: string, archives: ReadonlyArray<string>) => {
  const line = await lastLine(cwd, file)
  const [verdict, ...opened] = line.split(":")[0]!.split(/,? /)
  const leftOut = archives.filter((archive) => !opened.includes(archive)).join(", ")
  if (verdict !== "ok" || leftOut === "") return line
  if (!process.env["CI"]) return `skipped ${leftOut}, whose server is not installed`
  throw new Error(
    `CI is set, so ${leftOut} must open. CONTRIBUTING.md says how to install its server`
  )
}

interface Check {
  readonly file: string
  readonly cwd: string
  /** The result begins with "ok" or "skipped". Any other result is a failure. */
  readonly run: (file: string) => Promise<string>
}

const checksOf = (cwd: string, record: string, archives: ReadonlyArray<string>) => {
  const each = (pattern: string, run: Check["run"]) =>
    fs.globSync(`${record}/${pattern}`, { cwd }).map((file): Check => ({ file, cwd, run }))
  return [
    { file: `${record}/format/open.ts`, cwd, run: (file: string) => open(cwd, file, archives) },
    ...each("api/{[0-9]*,names}.ts", (file) => lastLine(cwd, file)),
    ...each("*/tsconfig.json", (file) =>
      passes(cwd, "node_modules/typescript/bin/tsc", "--project", file)
    ),
    ...each("*/*.test.ts", (file) =>
      passes(cwd, "node_modules/vitest/vitest.mjs", "run", "--root", dirname(file), basename(file))
    )
  ]
}

/** Vitest measures a test's own timeout by the wall clock, which a correct simulation exceeds on a busy machine. */
const disableTimeouts = (file: string) =>
  fs.writeFileSync(
    file,
    fs
      .readFileSync(file, "utf8")
      .replaceAll(/^(test\(".*", \{ timeout: )[\d_]+/gm, (_, start) => `${start}0`)
  )

/** The corrected results that change a recorded program. `releases/README.md` gives the reason for each. */
const corrections = [
  {
    file: "0.5.0/monitor/check.ts",
    from: `"monitors.name"]`,
    to: `"monitors.name", "states.status", "buckets"]`
  }
]

const correct = (cwd: string, { file, from, to }: (typeof corrections)[number]) =>
  fs.writeFileSync(join(cwd, file), fs.readFileSync(join(cwd, file), "utf8").replace(from, to))

/** Copies the records into a project, and returns their checks. */
const prepare = (effect: "recorded" | "newest") => {
  const cwd = project(effect)
  const copy = (from: string, to = from) =>
    fs.cpSync(join(releases, from), join(cwd, to), { recursive: true })
  for (const record of Object.keys(records)) {
    copy(record)
    for (const file of fs.globSync(`${record}/*/*.test.ts`, { cwd }))
      disableTimeouts(join(cwd, file))
  }
  for (const correction of corrections) correct(cwd, correction)
  // The supplement imports the record of 0.1.0 by this name.
  copy("0.1.0", "2026-12-27")
  return Object.entries(records)
    .filter(([record]) => effect === "recorded" || record !== onlyWithRecordedEffect)
    .flatMap(([record, archives]) => checksOf(cwd, record, archives))
}

/** Long checks start first, so that no core is idle at the end. */
const longestFirst = [/app\.test\.ts$/, /-(check|simulator|cli|flags)\.ts$/, /\/\d+-/, /./]
const rankOf = ({ file }: Check) => longestFirst.findIndex((pattern) => pattern.test(file))

const checks = [...prepare("recorded"), ...(withRepeats ? prepare("newest") : [])]
  .filter(({ file }) => named.length === 0 || named.some((text) => file.includes(text)))
  .toSorted((a, b) => rankOf(a) - rankOf(b))

const failed = checks.length === 0 ? ["no check has that name"] : []
const skipped: Array<string> = []

const runInTurn = async (pending: Iterable<Check>) => {
  for (const { cwd, file, run } of pending) {
    const name = `${file}, Effect ${effectIn(cwd)}`
    const startMs = performance.now()
    const result = await run(file).catch(({ message }: Error) => `FAILED: ${message}`)
    if (result.startsWith("skipped ")) skipped.push(name)
    else if (!/^ok\b/.test(result)) failed.push(name)
    console.log(`${name}, ${Math.round((performance.now() - startMs) / 1000)} s: ${result}`)
  }
}

// Two workers, because older records have deadlines of their own and so need a core each. One worker opens all
// archives first, because they take long and the older archives need fixed ports.
const opensArchives = ({ file }: Check) => file.endsWith("/open.ts")
const others = checks.filter((check) => !opensArchives(check)).values()
await Promise.all([
  runInTurn(checks.filter(opensArchives)).then(() => runInTurn(others)),
  runInTurn(others)
])

if (failed.length > 0) {
  console.log(`FAILED: ${failed.join("; ")}`)
  process.exitCode = 1
} else if (skipped.length > 0) reportSkipped(`archives of ${skipped.join("; ")}`)
else console.log(`passed: ${checks.length} checks`)
