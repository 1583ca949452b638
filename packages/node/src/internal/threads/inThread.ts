/**
 * Starts the runner inside a worker thread.
 *
 * The thread imports only the user's module, which brings Distri along. Its call of `Threads.layer` offers the
 * program, and `bootstrap` starts that once the module has been evaluated. So a bundle needs no file of Distri's.
 */
import type { FromThread, ToThread } from "@distri/core/unstable/threads/messages"
import * as Runner from "@distri/core/unstable/threads/runner"
import * as Context from "effect/Context"
import type * as LogLevel from "effect/LogLevel"
import * as References from "effect/References"
import * as Result from "effect/Result"
import * as os from "node:os"
import { type MessagePort, workerData } from "node:worker_threads"

export interface ThreadData {
  readonly url: string
  /** Tells the program from others that the module defines or imports. */
  readonly names: string
  readonly logLevel: LogLevel.LogLevel
  /** Not `parentPort`, on which libraries may post or listen. */
  readonly port: MessagePort
  /** The number of messages that the main thread has yet to read. */
  readonly unread: Int32Array
  readonly offers: Array<() => void>
}

/** Undefined outside the threads of a pool. */
export const threadData: ThreadData | undefined = workerData?.distriThread

export const bootstrap = `
import { workerData } from "node:worker_threads"
const { names, offers, port, url } = workerData.distriThread
const fail = (message, stack) => port.postMessage({ _tag: "Died", error: { name: "Error", message, stack } })
import(url).then(
  () => offers.length === 1
    ? offers[0]()
    : fail(url + " must call Threads.layer for " + names + " exactly once when it is imported, and not inside a function or layer"),
  (error) => fail(String(error?.message ?? error), error?.stack)
)`

export const offerToThread = (program: Runner.Program): void => {
  if (threadData?.names === Runner.namesOf(program))
    threadData.offers.push(() => run(program, threadData))
}

/** A loop that logs faster than the node can write must wait, or its messages would fill the memory. */
const unreadMax = 64

const run = (program: Runner.Program, { logLevel, port, unread }: ThreadData) => {
  const platform = Context.make(References.MinimumLogLevel, logLevel)
  const receive = Runner.start(program, platform, (message) => {
    if (message._tag === "Ready") lowerPriority()
    while (Atomics.load(unread, 0) >= unreadMax) Atomics.wait(unread, 0, unreadMax, 5)
    Atomics.add(unread, 0, 1)
    post(port, message)
  })
  port.on("message", receive)
}

/** Below this size, a copy is cheaper than a transfer. */
const transferMinBytes = 4096

/** Encoded bytes may be a view of a larger buffer, all of which a plain `postMessage` would copy. */
export const post = (port: MessagePort, message: FromThread | ToThread): void => {
  if (!("bytes" in message)) return port.postMessage(message, [])
  const bytes = new Uint8Array(message.bytes)
  port.postMessage({ ...message, bytes }, bytes.length < transferMinBytes ? [] : [bytes.buffer])
}

/**
 * Lets the main thread go first when all cores are busy. With the lowest priority, other processes could starve the
 * thread. Only on Linux does each thread have its own priority.
 */
const lowerPriority = () => {
  if (process.platform === "linux")
    Result.try(() => os.setPriority(os.constants.priority.PRIORITY_BELOW_NORMAL))
}
