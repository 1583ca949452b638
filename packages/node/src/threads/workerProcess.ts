/**
 * Runs a worker in a child process, which has its own memory and its own libuv threads, and can always be killed (TH15).
 *
 * ```
 *   node <── IPC ──> supervisor.ts <── port ──> inThread.ts, with the handlers
 * ```
 */
import type { Listener } from "@distri/rpc/threads/Thread"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Result from "effect/Result"
import * as Schedule from "effect/Schedule"
import { spawn } from "node:child_process"
import * as fs from "node:fs"
import * as os from "node:os"
import type { Gauge } from "./memoryLimit.ts"
import { hasConfigFile, type InheritedFlags } from "./pure/Flags.ts"
import type { ThreadPlan } from "./startThread.ts"
import {
  type FromSupervisor,
  killGroups,
  type MemoryRequest,
  supervisorSource
} from "./supervisor.ts"

/** A process that waits for a stuck disk ends only when that answers. */
const exitTimeout = "5 seconds"
const preloadHint =
  "; if a module of --import or --require must run only once, guard it with isMainThread"
const configFileHint =
  "; a preload in node.config.json runs again in each worker process, so pass it with --import instead"

export const startProcess = Effect.fnUntraced(function* (
  plan: ThreadPlan,
  listener: Listener,
  { isAlone }: { readonly isAlone: boolean }
) {
  const [isReady, hasExited] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const answers = { Measure: Latch.makeUnsafe(true), Collect: Latch.makeUnsafe(true) }
  let residentBytes = 0
  let children: ReadonlyArray<number> = []

  const kill = (): void => {
    if (child.pid !== undefined && !hasExited.isOpen()) killGroups([child.pid, ...children])
  }
  const flags = plan.settings.inherited!
  const start = Effect.sync(() => spawnSupervisor(flags))
  const child = yield* Effect.acquireRelease(start, () =>
    Effect.andThen(Effect.sync(kill), hasExited.await).pipe(
      Effect.interruptible,
      Effect.timeoutOption(exitTimeout)
    )
  )
  const pid = child.pid
  child.on("message", (message: FromSupervisor) => {
    // `node --watch` may use the channel too.
    if (message?._tag === undefined) return
    if (message._tag === "Children") {
      children = message.pids
      return void (hasExited.isOpen() && killGroups(children))
    }
    if (message._tag === "Resident") {
      residentBytes = message.bytes
      return void answers[message.request].openUnsafe()
    }
    if (message._tag === "Ended") {
      kill()
      const mayBePreload = !isReady.isOpen() && flags.preloads !== ""
      return listener.onFailure(message.what + (mayBePreload ? preloadHint : ""), message.cause)
    }
    if (message._tag === "Ready") isReady.openUnsafe()
    listener.onMessage(message)
  })
  child.on("exit", (status, signal) => {
    // Its descendants may still run.
    kill()
    hasExited.openUnsafe()
    const mayBePreload = !isReady.isOpen() && hasConfigFile(flags)
    listener.onFailure(describeExit(status, signal) + (mayBePreload ? configFileHint : ""))
  })
  child.on("error", (error) => {
    hasExited.openUnsafe()
    listener.onFailure(`got no process from the system (${Object(error).code})`, error)
  })
  // If this fails, "exit" or "error" follows.
  const post = (message: object) => void (child.connected && child.send(message, () => {}))
  post(plan)

  // If memory runs out between two measurements, Linux should kill this process, not the node.
  Result.try(() => fs.writeFileSync(`/proc/${pid}/oom_score_adj`, "1000"))
  // Everything waits for a pool's only worker. Any other must not starve the running calls, or they would time out too.
  const lower = Effect.andThen(isAlone ? isReady.await : Effect.void, lowerPriority(pid!))
  if (pid !== undefined) yield* Effect.forkScoped(lower)

  const ask = (_tag: MemoryRequest["_tag"]) =>
    Effect.suspend(() => {
      if (answers[_tag].closeUnsafe()) post({ _tag })
      const answer = Effect.map(answers[_tag].await, () => residentBytes)
      return Effect.raceFirst(Effect.as(hasExited.await, 0), answer)
    })
  const gauge: Gauge = {
    measure: Effect.try(() => (hasExited.isOpen() ? 0 : privateBytesOf(pid!))).pipe(
      Effect.catch(() => ask("Measure"))
    ),
    collectGarbage: ask("Collect")
  }
  return { post, kill, gauge }
})

const spawnSupervisor = ({ ofProcess }: InheritedFlags) =>
  spawn(process.execPath, [...ofProcess, "--eval", supervisorSource()], {
    env: { ...process.env, NODE_OPTIONS: undefined },
    stdio: ["ignore", "inherit", "inherit", "ipc"],
    serialization: "advanced",
    // For its own process group. On Windows, a job object ends the descendants instead.
    detached: process.platform !== "win32",
    windowsHide: true
  })

const describeExit = (status: number | null, signal: string | null) => {
  if (signal === null) return `exited with status ${status}`
  return signal === "SIGKILL"
    ? "was killed with SIGKILL, which the system does when memory runs out"
    : `crashed with ${signal}`
}

/** Only Linux tells. It leaves out mapped files, such as the code that all workers share. */
const privateBytesOf = (pid: number) => {
  const status = fs.readFileSync(`/proc/${pid}/status`, "latin1")
  const kibibytes = (name: string) => Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)![1])
  return 1024 * (kibibytes("RssAnon") + kibibytes("RssShmem"))
}

/** Lets the node go first when all cores are busy. With the lowest priority, other processes could starve the worker. */
const lowerPriority = Effect.fnUntraced(function* (pid: number) {
  const priority = Math.max(os.constants.priority.PRIORITY_BELOW_NORMAL, os.getPriority())
  const lower = (id: number | string) => Result.try(() => os.setPriority(Number(id), priority))
  lower(pid)
  // On Linux, each thread has its own priority, which new threads inherit.
  Result.try(() => fs.readdirSync(`/proc/${pid}/task`).forEach(lower))
  // Linux may schedule each session as a group. It allows ten such changes per second.
  yield* Effect.try(() => fs.writeFileSync(`/proc/${pid}/autogroup`, String(priority))).pipe(
    Effect.retry({
      while: ({ cause }) => Object(cause).code === "EAGAIN",
      schedule: Schedule.spaced("100 millis")
    }),
    Effect.ignore
  )
})
