/**
 * Records nodes with Linux's `perf`, which also sees the kernel, the compiler and the garbage collector.
 *
 * A recording at PATH is `PATH.data`, `PATH.json`, and the names of each node's compiled code in `PATH.PID.map`.
 */
import { execFileSync, spawn } from "node:child_process"
import { once } from "node:events"
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import type { MeasuredRun } from "../Benchmark.ts"
import { exitWithError } from "../flags.ts"
import { versionOf } from "../programs.ts"

export const nodeJsFlags = ["--perf-basic-prof", "--logfile=/dev/null", "--no-logfile-per-isolate"]

export interface Sample {
  /** Its part of the time of one operation. */
  readonly us: number
  readonly isLeader: boolean
  readonly isKernel: boolean
  /** From the leaf to the root. */
  readonly frames: ReadonlyArray<string>
}

interface Notes {
  readonly operations: number
  readonly pids: ReadonlyArray<number>
  readonly leader: number
}

const periodUs = 500
/** V8 leaves these files behind. */
const mapFiles = new Set<string>()

const requirePerf = () =>
  versionOf("perf") ?? exitWithError("perf is not installed: apt-get install linux-perf")

/** Call it once, before any `record`. */
export const prepare = (folder: string): void => {
  requirePerf()
  mkdirSync(folder, { recursive: true })
  process.once("exit", () => mapFiles.forEach((file) => rmSync(file, { force: true })))
}

/** Records the nodes of an `earlier` run during `run`. */
export const record = async (
  path: string,
  earlier: MeasuredRun,
  run: () => Promise<MeasuredRun>
): Promise<void> => {
  const pidOf = { ...earlier.client.pidByProgram, ...earlier.server.pidByProgram }
  const pids = Object.values(pidOf)
  const args =
    `record -q -g --no-buildid -e cpu-clock -c ${periodUs * 1000} -p ${pids.join()}`.split(" ")
  // perf records while its command runs: from the echo of `cat` to the end of its input.
  const perf = spawn("perf", [...args, "-o", `${path}.data`, "cat"], {
    stdio: ["pipe", "pipe", "inherit"]
  })
  const exit = once(perf, "exit")
  perf.stdin.write("\n")
  if (await Promise.race([exit, once(perf.stdout, "data").then(() => false)]))
    throw new Error("perf cannot record; it may need: sysctl kernel.perf_event_paranoid=1")
  const { leader, operations } = await run().finally(() => perf.stdin.end())
  await exit
  for (const pid of pids) {
    const file = `/tmp/perf-${pid}.map`
    mapFiles.add(file)
    copyFileSync(file, `${path}.${pid}.map`)
  }
  const notes: Notes = { operations, pids, leader: pidOf[leader!]! }
  writeFileSync(`${path}.json`, JSON.stringify(notes))
}

export const readSamples = (path: string): ReadonlyArray<Sample> => {
  if (!existsSync(`${path}.json`) || !existsSync(`${path}.data`))
    exitWithError(`there is no recording ${path}: make one with pnpm bench ab --perf`)
  requirePerf()
  const { leader, operations, pids }: Notes = JSON.parse(readFileSync(`${path}.json`, "utf8"))
  const names = new Map(pids.map((pid) => [pid, readNames(`${path}.${pid}.map`)]))
  const args = ["script", "-i", `${path}.data`, "-F", "pid,ip,sym"]
  const text = execFileSync("perf", args, {
    maxBuffer: Infinity,
    encoding: "latin1",
    stdio: "pipe"
  })
  return text.split("\n\n").flatMap((sample) => {
    const [pid, ...lines] = sample.trim().split(/\n\s*/)
    const nameAt = names.get(Number(pid))
    if (nameAt === undefined) return []
    return {
      us: periodUs / operations,
      isLeader: Number(pid) === leader,
      isKernel: /^ffff\w{12} /.test(lines[0] ?? ""),
      frames: lines.map((line) => nameAt(parseInt(line, 16)) ?? line.slice(line.indexOf(" ") + 1))
    }
  })
}

const pageOf = (address: number) => Math.floor(address / 4096)

/** V8 reuses addresses, and `perf` may then name earlier code. The last line that covers an address is right. */
const readNames = (file: string) => {
  const pages = new Map<number, Array<{ start: number; end: number; name: string }>>()
  const lines = readFileSync(file, "latin1").matchAll(/^(\S+) (\S+) (?:JS:[*~^+]?'?)?(.*)/gm)
  for (const [, from, size, name] of lines) {
    const start = parseInt(from!, 16)
    const code = { start, end: start + parseInt(size!, 16), name: name! }
    for (let page = pageOf(start); page <= pageOf(code.end); page += 1) {
      if (!pages.has(page)) pages.set(page, [])
      pages.get(page)!.push(code)
    }
  }
  return (address: number) =>
    pages.get(pageOf(address))?.findLast(({ end, start }) => start <= address && address < end)
      ?.name
}
