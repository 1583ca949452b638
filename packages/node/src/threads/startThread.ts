/**
 * Starts and controls the worker thread that runs a pool's handlers, in the node or in a child process.
 *
 * **Gotchas**: a child process receives these functions as source text, because a bundle has none of Distri's files.
 * They may use only their parameters and globals. They must not name an inner function or use `await`, for which
 * bundlers add helpers. Methods are safe.
 */
import type { FromThread, ToThread } from "@distri/rpc/threads/messages"
import type { MessagePort, ResourceLimits, Worker } from "node:worker_threads"
import type { ThreadData, ThreadSettings } from "./inThread.ts"

/** What a worker tells its node. `Children` lists the running processes that its handlers have started. */
export type Report =
  | FromThread
  | { readonly _tag: "Children"; readonly pids: ReadonlyArray<number> }
  | { readonly _tag: "Ended"; readonly what: string; readonly cause?: unknown }

export interface ThreadPlan {
  readonly bootstrap: string
  readonly argv: ReadonlyArray<string>
  readonly resourceLimits: ResourceLimits
  readonly settings: ThreadSettings
}

/** `report` must call `markRead` for each message. The thread waits while too many are unread. */
export const startThread = (
  plan: ThreadPlan,
  report: (message: Report, markRead: () => void) => void
): { readonly worker: Worker; readonly port: MessagePort } => {
  const threads = process.getBuiltinModule("node:worker_threads")
  const { port1: port, port2 } = new threads.MessageChannel()
  const unread = new Int32Array(new SharedArrayBuffer(4))
  const data: ThreadData = { settings: plan.settings, port: port2, unread, offers: [] }
  const preloads = plan.settings.inherited?.preloads
  const worker = new threads.Worker(
    new URL(`data:text/javascript,${encodeURIComponent(plan.bootstrap)}`),
    {
      name: plan.settings.names,
      argv: Array.from(plan.argv),
      // Unlike `execArgv`, this adds to the flags of the process.
      ...(preloads && { env: { ...process.env, NODE_OPTIONS: preloads } }),
      workerData: { distriThread: data },
      transferList: [port2],
      resourceLimits: plan.resourceLimits
    }
  )
  const inbox = {
    receive(message: Report) {
      report(message, () => Atomics.sub(unread, 0, 1))
    },
    end(what: string, error?: unknown) {
      // A worker's error only imitates an `Error`, and would arrive empty in another process.
      const cause =
        error instanceof Error
          ? Object.assign(new Error(error.message), { stack: error.stack })
          : error
      // Its last log lines may explain the failure.
      for (let next; (next = threads.receiveMessageOnPort(port));) inbox.receive(next.message)
      inbox.receive({ _tag: "Ended", what, cause })
    }
  }
  port.on("message", (message) => inbox.receive(message))
  worker.on("exit", (status) => inbox.end(`exited with status ${status}`))
  worker.on("error", (error) =>
    Object(error).code === "ERR_WORKER_OUT_OF_MEMORY"
      ? inbox.end("ran out of memory")
      : inbox.end("crashed with an uncaught exception or an unhandled rejection", error)
  )
  return { worker, port }
}

/** Encoded bytes may be a view of a larger buffer, all of which a plain `postMessage` would copy. */
export const post = (port: MessagePort, message: Report | ToThread): void => {
  if (!("bytes" in message)) return port.postMessage(message, [])
  /** Below this size, a copy is cheaper than a transfer. */
  const transferMinBytes = 4096
  const bytes = new Uint8Array(message.bytes)
  port.postMessage({ ...message, bytes }, bytes.length < transferMinBytes ? [] : [bytes.buffer])
}

/**
 * Only the inspector reaches a thread that is in a loop, and of its commands, the end of a heap profile collects at
 * once. The session is within this process, and opens no port. Returns the function that closes it.
 */
export const collectGarbage = (threadId: number, onDone: () => void): (() => void) => {
  const session = new (process.getBuiltinModule("node:inspector").Session)()
  const methods = ["HeapProfiler.startSampling", "HeapProfiler.stopSampling"]
  let pending: NodeJS.Immediate | undefined
  session.connect()
  // The inspector can emit in the middle of other code, so each step continues in a later turn.
  session.on("NodeWorker.attachedToWorker", ({ params: { sessionId, workerInfo } }) => {
    if (!workerInfo.title.startsWith(`[worker ${threadId}]`)) return
    pending = setImmediate(() => {
      for (const [id, method] of methods.entries())
        session.post("NodeWorker.sendMessageToWorker", {
          sessionId,
          message: JSON.stringify({ id, method })
        })
    })
  })
  session.on("NodeWorker.receivedMessageFromWorker", ({ params }) => {
    if (JSON.parse(params.message).id === methods.length - 1) pending = setImmediate(onDone)
  })
  session.post("NodeWorker.enable", { waitForDebuggerOnStart: false })
  return () => {
    clearImmediate(pending)
    session.disconnect()
  }
}
