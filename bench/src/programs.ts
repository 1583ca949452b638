/**
 * Starts the programs (child processes) of a system under test, and measures their processor time. At the end
 * it stops them and removes their folders.
 *
 * **Gotchas**
 *
 * Each program has its own process group, so Ctrl-C does not reach it. `stopAll` sends it its `stopSignal`.
 */
import { awaitExit, hasEnded, launch, type Launched } from "@distri/harness/launch"
import { type ChildProcess, type SpawnOptions, spawnSync } from "node:child_process"
import { once } from "node:events"
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"

/** Where a system under test keeps its data: on the machine's disk, or in memory. */
export type Storage = "disk" | "memory"

export interface Options extends SpawnOptions {
  /** Distinguishes processes of the same command. Default: the command. */
  readonly name?: string
  /** Set for an external server: the command that installs it, such as `apt-get install etcd-server`. */
  readonly installHint?: string
  /** The signal that stops the program. Default SIGTERM. */
  readonly stopSignal?: NodeJS.Signals
}

interface RunningProgram {
  readonly name: string
  readonly child: ChildProcess
  readonly stopSignal: NodeJS.Signals
}

const runningPrograms = new Set<RunningProgram>()
const folders: Array<string> = []
/** Processor time of the programs that `kill` has stopped. */
let stoppedCpuUs = 0
let isClosed = false

let rejectServerExit: (reason: Error) => void
/** Rejects when an external server exits on its own, so that startup does not wait for it forever. */
export const externalServerExit = new Promise<never>((_, reject) => (rejectServerExit = reject))
// If nothing waits for a server at that moment, the rejection must not count as unhandled.
externalServerExit.catch(() => {})

const stopTimeoutMs = 15_000

/** Linux shares the processors among sessions first. In sessions of their own, no thread would yield to another node. */
export const inOneGroup = { detached: false }

/** Resolves once the program runs. `kill` or `stopAll` stops it. */
export const start = async (
  command: string,
  args: ReadonlyArray<string>,
  { installHint, name = command, stopSignal = "SIGTERM", ...options }: Options = {}
): Promise<Launched> => {
  // A program started during shutdown would never be stopped.
  if (isClosed) throw new Error("cannot start a program during shutdown")
  const launched = launch(command, args, { stdio: "ignore", detached: true, ...options })
  const { child } = launched
  await once(child, "spawn").catch((error: Error) => {
    const hint = installHint === undefined ? error.message : `it is not installed: ${installHint}`
    throw new Error(`skipped, ${hint}`)
  })
  const program = { name, child, stopSignal }
  runningPrograms.add(program)
  child.once("exit", (code) => {
    runningPrograms.delete(program)
    const isExternalServer = installHint !== undefined
    if (!isExternalServer || child.killed) return
    const hint = `to get another version: ${installHint}`
    rejectServerExit(new Error(`skipped, ${command} exited with code ${code} at startup; ${hint}`))
  })
  return launched
}

export interface Script extends Launched {
  /** Its first message, which says that it is ready. */
  readonly greeting: unknown
}

/**
 * Starts Node.js with `args`, and resolves when the script is ready. It inherits the flags of this process, such as
 * `--cpu-prof`. By default its output shows only if it ends too early.
 */
export const startScript = async (
  name: string,
  args: ReadonlyArray<string>,
  output: "pipe" | "inherit" = "pipe"
): Promise<Script> => {
  const script = await start(process.execPath, [...process.execArgv, ...args], {
    name,
    stdio: ["ignore", output, "inherit", "ipc"]
  })
  return { ...script, greeting: await script.nextMessage() }
}

const pollTimeoutMs = 600_000

/** Repeats `poll` until it has a result. Fails if an external server exits meanwhile. */
export const pollUntil = async <A>(
  description: string,
  poll: () => Promise<A | false | undefined>
): Promise<A> => {
  const startMs = performance.now()
  while (performance.now() - startMs < pollTimeoutMs) {
    const result = await poll()
    if (result) return result
    await Promise.race([sleep(20), externalServerExit])
  }
  throw new Error(`timed out after ${pollTimeoutMs / 1000} s waiting for ${description}`)
}

/** Like `pollUntil`, for a server whose requests fail while it starts. */
export const awaitServer: typeof pollUntil = (description, poll) =>
  pollUntil(description, () => poll().catch(() => undefined))

/** Returns the name and version, as in "etcd 3.4.23", or undefined if `command` is not installed. */
export const versionOf = (command: string): string | undefined => {
  const { stdout } = spawnSync(command, ["--version"], { encoding: "utf8" })
  const match = /\d+(\.\d+)+/.exec(stdout ?? "")
  return match === null ? undefined : `${basename(command)} ${match[0]}`
}

/** Sends `signal` to one program, and SIGKILL after `stopTimeoutMs`. Resolves when it has exited. */
export const kill = async (child: ChildProcess, signal: NodeJS.Signals): Promise<void> => {
  if (hasEnded(child)) return
  stoppedCpuUs += cpuUsOf(child.pid!)
  child.kill(signal)
  await awaitExit(child, stopTimeoutMs)
}

/** The running programs and their descendants, parents first. */
const allPids = () => [...runningPrograms].flatMap(({ child }) => treeOf(child.pid!))

const treeOf = (pid: number): ReadonlyArray<number> => [pid, ...childrenOf(pid).flatMap(treeOf)]

const signalEach = (pids: ReadonlyArray<number>, name: NodeJS.Signals) => {
  for (const pid of pids)
    try {
      process.kill(pid, name)
    } catch {
      // It has just exited.
    }
}

/** Suspends all programs, so that their background work neither slows another contender nor goes unmeasured. */
export const freeze = (): void => signalEach(allPids(), "SIGSTOP")

export const thaw = (): void => signalEach(allPids(), "SIGCONT")

/** Kills all programs and their descendants at once, like a crash of a machine that keeps its page cache. */
export const crash = async (): Promise<void> => {
  freeze()
  const pids = allPids()
  const exits = [...runningPrograms].map(({ child }) => kill(child, "SIGKILL"))
  signalEach(pids, "SIGKILL")
  await Promise.all(exits)
  await pollUntil("the killed processes to exit", async () => !pids.some(isAlive))
}

/** A zombie has released its memory and its ports. */
const isAlive = (pid: number) => /^State:\s+[^Z\s]/m.test(readOrEmpty(`/proc/${pid}/status`))

/** The memory of all programs and their descendants. A page that they share counts once (PSS). */
export const residentBytes = (): number =>
  allPids()
    .map((pid) => /^Pss:\s+(\d+)/m.exec(readOrEmpty(`/proc/${pid}/smaps_rollup`))?.[1] ?? 0)
    .reduce<number>((sum, kibibytes) => sum + 1024 * Number(kibibytes), 0)

export const stopAll = async (): Promise<void> => {
  thaw()
  await Promise.all([...runningPrograms].map(({ child, stopSignal }) => kill(child, stopSignal)))
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true })
}

/** Stops all programs, and makes later calls of `start` fail. */
export const close = (): Promise<void> => {
  isClosed = true
  return stopAll()
}

/**
 * Creates a temporary folder, which `stopAll` removes.
 *
 * On Linux, /var/tmp is on disk (/tmp may not be) and /dev/shm is in memory.
 */
export const makeTempFolder = (name: string, storage: Storage): string => {
  const preferredRoot = storage === "disk" ? "/var/tmp" : "/dev/shm"
  const path = mkdtempSync(
    join(existsSync(preferredRoot) ? preferredRoot : tmpdir(), `distri-${name}-`)
  )
  folders.push(path)
  return path
}

/** The processor time of the running and the killed programs, in microseconds. 0 on systems without /proc. */
export const cpuUs = (): number =>
  [...runningPrograms].reduce((sum, { child }) => sum + cpuUsOf(child.pid!), stoppedCpuUs)

/** The child processes that `Threads.layer` has started in a process. */
export const workersOf = (pid: number): ReadonlyArray<number> =>
  childrenOf(pid).filter((child) => readOrEmpty(`/proc/${child}/comm`).startsWith("distri worker"))

export const ownWorkersCpuUs = (): number =>
  workersOf(process.pid).reduce((sum, pid) => sum + cpuUsOf(pid), 0)

const childrenOf = (pid: number) =>
  readOrEmpty(`/proc/${pid}/task/${pid}/children`).split(" ").filter(Boolean).map(Number)

type ByProgram = Readonly<Record<string, number>>

/** The processor time of each running program, by name. */
export const cpuUsByProgram = (): ByProgram =>
  Object.fromEntries([...runningPrograms].map(({ child, name }) => [name, cpuUsOf(child.pid!)]))

/** What each program has used between two results of `cpuUsByProgram`. */
export const cpuUsBetween = (before: ByProgram, after: ByProgram): ByProgram =>
  Object.fromEntries(Object.entries(after).map(([name, us]) => [name, us - (before[name] ?? 0)]))

export const pidByProgram = (): ByProgram =>
  Object.fromEntries([...runningPrograms].map(({ child, name }) => [name, child.pid!]))

/** The processor time of a process and its children. PostgreSQL has a child for each connection. */
const cpuUsOf = (pid: number): number => {
  const stat = readOrEmpty(`/proc/${pid}/stat`)
  // The name, in parentheses, may contain spaces, so split after it. Indexes 11 to 14 are utime, stime,
  // cutime and cstime. The last two count the children that have exited and been waited for.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ")
  const usOf = (at: number) => (Number(fields[at] ?? 0) + Number(fields[at + 1] ?? 0)) * tickUs
  const us = (threadsCpuUs(pid) || usOf(11)) + usOf(13)
  return childrenOf(pid).reduce((sum, child) => sum + cpuUsOf(child), us)
}

/** By process and thread. It keeps the threads that have ended, so that a sum never falls. */
const threadsNs = new Map<number, Record<string, number>>()

/** Finer than ticks, which are too coarse for a short run. 0 if the kernel does not count it. */
const threadsCpuUs = (pid: number): number => {
  const threads = threadsNs.get(pid) ?? {}
  threadsNs.set(pid, threads)
  for (const id of listOrEmpty(`/proc/${pid}/task`))
    threads[id] = parseInt(readOrEmpty(`/proc/${pid}/task/${id}/schedstat`)) || (threads[id] ?? 0)
  return Object.values(threads).reduce((sum, ns) => sum + ns / 1000, 0)
}

/** /proc reports times in hundredths of a second on every machine that Node.js runs on. */
const tickUs = 10_000

const listOrEmpty = (folder: string): ReadonlyArray<string> => {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

const readOrEmpty = (path: string): string => {
  try {
    return readFileSync(path, "utf8")
  } catch {
    return ""
  }
}
