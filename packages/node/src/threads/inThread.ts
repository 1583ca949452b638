/**
 * Starts the runner inside a worker thread.
 *
 * The thread imports only the user's module, which brings Distri along. Its call of `Threads.layer` offers the
 * program, and `bootstrap` starts that once the module has been evaluated. So a bundle needs no file of Distri's.
 */
import type { FromThread, Outcome, ToThread } from "@distri/rpc/threads/messages"
import * as Runner from "@distri/rpc/threads/runner"
import * as Context from "effect/Context"
import type * as LogLevel from "effect/LogLevel"
import * as References from "effect/References"
import * as Result from "effect/Result"
import type { ModuleSource } from "node:module"
import * as os from "node:os"
import { type MessagePort, workerData } from "node:worker_threads"
import { CallWork, currentCall, fiberTracking, type Resource, trackWork } from "./callWork.ts"
import { writeOutputDirectly } from "./directOutput.ts"
import { deferLateErrors } from "./lateErrors.ts"
import { awaitLeftovers, onChildrenChanged, probeLoop } from "./leftovers.ts"
import type { InheritedFlags } from "./pure/Flags.ts"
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
  /** From `distri build`: the module that makes the thread use the bundle. */
  readonly launcher: string | undefined
  /** Only for a worker process. A thread in the node shares the node's flags. */
  readonly inherited: InheritedFlags | undefined
}

export interface ThreadData {
  readonly settings: ThreadSettings
  /** Not `parentPort`, on which libraries may post or listen. */
  readonly port: MessagePort
  /** The number of messages that the main thread has yet to read. */
  readonly unread: Int32Array
  readonly offers: Array<() => void>
  /** Returns the timers and handles that the modules have opened. Bun and Deno cannot tell. */
  readonly takeResources?: () => ReadonlyArray<Resource>
}

/** Undefined outside the threads of a pool. */
export const threadData: ThreadData | undefined = workerData?.distriThread

/** Its last line keeps the `data:` URL, which contains all of this text, out of stack traces. */
export const bootstrap = `
import { createHook } from "node:async_hooks"
import processes from "node:child_process"
import Module from "node:module"
import { workerData } from "node:worker_threads"
const { offers, port, settings: { inherited, isJavaScriptOnly, launcher, names, sources, url } } = workerData.distriThread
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
// What a forked process inherits. It must not run the supervisor's source.
if (inherited) {
  process.execArgv = inherited.execArgv
  if (inherited.nodeOptions) process.env.NODE_OPTIONS = inherited.nodeOptions
  else delete process.env.NODE_OPTIONS
}
if (sources) Module.registerHooks({
  load: (each, context, next) => ({ ...next(each, context), ...(sources.has(each) && { source: sources.get(each) }) })
})
if (!process.versions.bun && !process.versions.deno) {
  const resources = []
  const init = (_id, type, _trigger, resource) => type !== "Immediate" && resource.hasRef && resources.push(resource)
  const hook = createHook({ init, trackPromises: false }).enable()
  workerData.distriThread.takeResources = () => (hook.disable(), resources.splice(0))
}
Promise.resolve(launcher && import(launcher)).then(() => import(url)).then(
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
/** An outcome waits for this many checks for leftovers, so that an ordinary call needs one message. */
const checksBeforeReply = 3

const run = (program: Runner.Program, { port, settings, takeResources, unread }: ThreadData) => {
  const send = (message: Report) => {
    if (message._tag === "Ready" && settings.isolation === "thread") lowerPriority()
    while (Atomics.load(unread, 0) >= unreadMax) Atomics.wait(unread, 0, unreadMax, 5)
    Atomics.add(unread, 0, 1)
    post(port, message)
  }
  let call = newCall()
  let canLoopEmpty = true
  const flush = (deliver: typeof send) => {
    if (call.held !== undefined) deliver({ ...call.held, isSettling: true })
    call.held = undefined
  }
  process.once("exit", () => {
    flush((message) => post(port, message))
    if (call.isOver) post(port, { _tag: "ExitingIdle" })
  })
  if (settings.isolation === "process") {
    writeOutputDirectly()
    onChildrenChanged((pids) => {
      call.hasChildren = true
      send({ _tag: "Children", pids })
    })
  }

  const raiseLateError =
    takeResources && deferLateErrors(() => (call.isOver ? undefined : call.work))
  const endCall = (outcome: Outcome) => {
    call.isOver = true
    if (call.work.isSynchronous) return send(outcome)
    call.held = outcome
    if (raiseLateError?.()) return
    const ending =
      call.isInterrupted || call.work.hasAbandonedIo ? "interrupted" : endingOf(outcome)
    // A child's own children can outlive it. Only the end of the process group stops them.
    if (call.isInterrupted && call.hasChildren) return flush(send)
    const onBusy = (count: number) => (count < checksBeforeReply ? undefined : flush(send))
    const onOver = () => {
      const reply = call.held ?? { _tag: "Settled" }
      call.held = undefined
      send(reply)
    }
    awaitLeftovers({ port, call: call.work, ending, canLoopEmpty, onBusy, onOver })
  }
  const report = (message: FromThread) => {
    if (message._tag !== "Ready") return send(message)
    probeLoop(port, (canEmpty) => {
      canLoopEmpty = canEmpty
      if (!canEmpty) send(unknownHandlesWarning(settings.names))
      send(message)
    })
  }

  if (takeResources !== undefined) trackWork(takeResources())
  const platform = Context.add(fiberTracking(), References.MinimumLogLevel, settings.logLevel)
  const receive = Runner.start(program, platform, report, endCall)
  port.on("message", (message: ToThread) => {
    if (message._tag === "Interrupt") call.isInterrupted = true
    if (message._tag !== "Call") return receive(message)
    call = newCall()
    currentCall.run(call.work, receive, message)
  })
}

const newCall = () => ({
  work: new CallWork(),
  held: undefined as Outcome | undefined,
  isOver: false,
  isInterrupted: false,
  hasChildren: false
})

const endingOf = ({ _tag }: Outcome) => (_tag === "Succeeded" ? "succeeded" : "failed")

const unknownHandlesWarning = (names: string): FromThread => ({
  _tag: "Logged",
  level: "Warn",
  parts: [
    `a thread for ${names} holds timers or sockets that Distri cannot track, so it may miss work that a successful call leaves behind; call unref on them`
  ],
  error: undefined,
  annotations: {},
  logSpans: []
})

/**
 * Lets the main thread go first when all cores are busy. With the lowest priority, other processes could starve the
 * thread. Only on Linux does each thread have its own priority.
 */
const lowerPriority = () => {
  if (process.platform === "linux")
    Result.try(() => os.setPriority(os.constants.priority.PRIORITY_BELOW_NORMAL))
}
