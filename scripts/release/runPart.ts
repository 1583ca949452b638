/** Runs the steps of one part of `pnpm test-release`, and decides whether it passed, failed or was skipped. */
import { spawn } from "node:child_process"
import { once } from "node:events"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { createInterface } from "node:readline"
import type { Readable } from "node:stream"
import { text } from "node:stream/consumers"
import { skippedPrefix, skippedStatus } from "../../packages/harness/missingProgram.ts"
import type { Step } from "./parts.ts"

export interface Result {
  /** A part is skipped if nothing failed, but some of it could not run. In a hosted job, that is a failure. */
  readonly verdict: "passed" | "skipped" | "FAILED"
  /** What could not run, or the output that explains the failure. */
  readonly details: ReadonlyArray<string>
  /** Includes all processes that the steps have waited for. */
  readonly cpuSeconds: number
}

interface Options {
  readonly env: NodeJS.ProcessEnv
  readonly print: (line: string) => void
}

export const runPart = async (
  steps: ReadonlyArray<string | Step>,
  options: Options
): Promise<Result> => {
  const dataFolder = options.env["DISTRI_DATA"]
  const skipped: Array<string> = []
  let cpuSeconds = 0
  for (const step of steps) {
    const { command, data }: Step = typeof step === "string" ? { command: step } : step
    const path = data && dataFolder ? join(dataFolder, data) : ""
    if (data !== undefined && !existsSync(path)) {
      skipped.push(`${skippedPrefix}DISTRI_DATA names no folder that has ${data}`)
      continue
    }
    const { lines, status, times } = await runShell(command, path, options)
    cpuSeconds += secondsIn(times)
    if (status === 0) continue
    const reasons = lines.filter((line) => line.startsWith(skippedPrefix))
    if (status !== skippedStatus || reasons.length === 0)
      return { verdict: "FAILED", details: excerptOf(lines), cpuSeconds }
    skipped.push(...reasons)
  }
  if (skipped.length === 0) return { verdict: "passed", details: [], cpuSeconds }
  const unexpected = unexpectedSkips(skipped, options.env)
  return unexpected.length === 0
    ? { verdict: "skipped", details: skipped, cpuSeconds }
    : { verdict: "FAILED", details: [...unexpected, hostedHint], cpuSeconds }
}

const hostedHint =
  "A hosted job may skip nothing. Provide what is missing in the workflow, or add the reason to its EXPECTED_SKIPS"

/** GitHub Actions shows a job that has skipped its checks as green, so the workflow must name each reason. */
const unexpectedSkips = (skipped: ReadonlyArray<string>, env: NodeJS.ProcessEnv) => {
  if (!env["GITHUB_ACTIONS"]) return []
  const expected = env["EXPECTED_SKIPS"]?.split("\n") ?? []
  return skipped.filter((line) => !expected.includes(line.slice(skippedPrefix.length)))
}

const runShell = async (command: string, argument: string, { env, print }: Options) => {
  // Node.js cannot tell the CPU time of its children, but a shell can.
  const timed = `(${command}) 3>&-; status=$?; times >&3; exit $status`
  const child = spawn("sh", ["-c", timed, "sh", argument], {
    env,
    stdio: ["ignore", "pipe", "pipe", "pipe"]
  })
  const lines: Array<string> = []
  for (const input of [child.stdout!, child.stderr!])
    createInterface({ input }).on("line", (line) => {
      lines.push(line)
      print(line)
    })
  const [[status], times] = await Promise.all([
    once(child, "close"),
    text(child.stdio[3] as Readable)
  ])
  return { lines, status, times }
}

/** The sum of what `times` prints, such as `1m2.500s 0m3.100s`. */
const secondsIn = (times: string) =>
  [...times.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds),
    0
  )

/** Vitest lists its failures under this heading, and then prints much else. */
const excerptOf = (lines: ReadonlyArray<string>) => {
  const start = lines.findIndex((line) => /Failed (Tests|Suites)|Unhandled Errors/.test(line))
  return start < 0 ? lines.slice(-40) : lines.slice(start, start + 60)
}
