/**
 * Starts the runner inside a worker thread.
 *
 * The thread imports only the user's module, which brings Distri along. Its call of `Threads.layer` offers the
 * program, and `bootstrap` starts that once the module has been evaluated. So a bundle needs no file of Distri's.
 */
import type { ToThread } from "@distri/core/unstable/threads/messages"
import * as Runner from "@distri/core/unstable/threads/runner"
import * as Context from "effect/Context"
import type * as LogLevel from "effect/LogLevel"
import * as References from "effect/References"
import * as Result from "effect/Result"
import type { ModuleSource } from "node:module"
import * as os from "node:os"
import { type MessagePort, workerData } from "node:worker_threads"
import { writeOutputDirectly } from "./directOutput.ts"
import { onAbandonedWait, onceLoopIsEmpty, onChildrenChanged } from "./leftovers.ts"
import type { Isolation } from "./pure/MemoryBudget.ts"
import { post, type Report } from "./startThread.ts"

export interface ThreadSettings {
  readonly url: string
  /** Tells the program from others that the module defines or imports. */
  readonly names: string
  readonly logLevel: LogLevel.LogLevel
  readonly isolation: Isolation
  /** Whether addons and child processes are errors, because a process should run them (TH15). */
  readonly isJavaScriptOnly: boolean
  /** From `distri dev`: the modules as the running program has read them, by URL (DA21). */
  readonly sources: ReadonlyMap<string, ModuleSource> | undefined
}

export interface ThreadData {
  readonly settings: ThreadSettings
  /** Not `parentPort`, on which libraries may post or listen. */
  readonly port: MessagePort
  /** The number of messages that the main thread has yet to read. */
  readonly unread: Int32Array
  readonly offers: Array<() => void>
}

/** Undefined outside the threads of a pool. */
export const threadData: ThreadData | undefined = workerData?.distriThread

/** Its last line keeps the `data:` URL, which contains all of this text, out of stack traces. */
export const bootstrap = `
import processes from "node:child_process"
import Module from "node:module"
import { workerData } from "node:worker_threads"
const { offers, port, settings: { isJavaScriptOnly, isolation, names, sources, url } } = workerData.distriThread
const fail = (message, stack) => port.postMessage({ _tag: "Died", error: { name: "Error", message, stack } })
const refuse = (what) => {
  const message = 'a thread in the node cannot safely ' + what + '; remove the option isolation: "thread"'
  throw Object.assign(new Error(message), { code: "ERR_ACCESS_DENIED" })
}
if (isJavaScriptOnly) {
  process.dlopen = (_, file) => refuse("load the addon " + file)
  processes.ChildProcess.prototype.spawn = ({ file }) => refuse("start the process " + file)
  for (const name of ["execFileSync", "execSync", "spawnSync"])
    processes[name] = (file) => refuse("start the process " + file)
  Module.syncBuiltinESMExports()
}
// Without the supervisor's source, which a forked process would run.
if (isolation === "process") process.execArgv = process.execArgv.slice(0, -2)
if (sources) Module.registerHooks({
  load: (each, context, next) => ({ ...next(each, context), ...(sources.has(each) && { source: sources.get(each) }) })
})
import(url).then(
  () => offers.length === 1
    ? offers[0]()
    : fail(url + " must call Threads.layer for " + names + " exactly once when it is imported, and not inside a function or layer"),
  (error) => fail(String(error?.message ?? error), error?.stack)
)
//# sourceURL=distri:thread`

export const offerToThread = (program: Runner.Program): void => {
  if (threadData?.settings.names === Runner.namesOf(program))
    threadData.offers.push(() => run(program, threadData))
}

/** A loop that logs faster than the node can write must wait, or its messages would fill the memory. */
const unreadMax = 64

const run = (program: Runner.Program, { port, settings, unread }: ThreadData) => {
  const send = (message: Report) => {
    if (message._tag === "Ready" && settings.isolation === "thread") lowerPriority()
    while (Atomics.load(unread, 0) >= unreadMax) Atomics.wait(unread, 0, unreadMax, 5)
    Atomics.add(unread, 0, 1)
    post(port, message)
  }
  let call = newCall()
  process.once("exit", () => call.isOver && post(port, { _tag: "ExitingIdle" }))
  if (settings.isolation === "process") {
    writeOutputDirectly()
    onChildrenChanged((pids) => {
      call.hasChildren = true
      send({ _tag: "Children", pids })
    })
  }

  const platform = onAbandonedWait(() => (call.hasAbandonedWait = true)).pipe(
    Context.add(References.MinimumLogLevel, settings.logLevel)
  )
  const receive = Runner.start(program, platform, send, (outcome) => {
    call.isOver = true
    const { hasAbandonedWait, isInterrupted } = call
    if (!isInterrupted && !hasAbandonedWait) return send(outcome)
    send({ ...outcome, isSettling: true })
    onceLoopIsEmpty(port, () => {
      // A child's own children can outlive it. Only the end of the process group stops them.
      if (!(isInterrupted && call.hasChildren)) send({ _tag: "Settled" })
    })
  })
  port.on("message", (message: ToThread) => {
    if (message._tag === "Call") call = newCall()
    else if (message._tag === "Interrupt") call.isInterrupted = true
    receive(message)
  })
}

const newCall = () => ({
  isOver: false,
  isInterrupted: false,
  hasAbandonedWait: false,
  hasChildren: false
})

/**
 * Lets the main thread go first when all cores are busy. With the lowest priority, other processes could starve the
 * thread. Only on Linux does each thread have its own priority.
 */
const lowerPriority = () => {
  if (process.platform === "linux")
    Result.try(() => os.setPriority(os.constants.priority.PRIORITY_BELOW_NORMAL))
}
