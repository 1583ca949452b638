/**
 * Finds out, inside a worker, when nothing of the last call can still run (TH4).
 *
 * All pending work keeps the event loop alive: timers, I/O, native tasks and child processes. So the work is over when
 * the loop is empty. Long-lived handles would prevent that, so they are unreferenced for the check (TH18). They stay
 * referenced while a promise of the call is pending, because they could resolve it.
 */
import { ChildProcess } from "node:child_process"
import type { MessagePort } from "node:worker_threads"
import { CallWork, currentCall, openHandles, type Resource } from "./callWork.ts"
import { type Ending, isLongLived } from "./pure/Handles.ts"

export interface Check {
  readonly port: MessagePort
  readonly call: CallWork
  readonly ending: Ending
  /** False if unknown handles keep the loop alive. Then only the recorded work of a successful call counts. */
  readonly canLoopEmpty: boolean
  /** Is called about once per millisecond while work remains. */
  readonly onBusy: (count: number) => "stop" | void
  readonly onOver: () => void
}

export const awaitLeftovers = (check: Check): void => {
  const { call, canLoopEmpty, ending, onBusy, onOver, port } = check
  const ignored = new Set<Resource | MessagePort>()
  let poll: NodeJS.Timeout | undefined
  let count = 0

  const look = () => {
    if (call.hasDetachedFiber) return
    const handles = openHandles(call).filter(([resource]) => resource !== Object(port))
    const { isWaiting } = call
    const kept = isWaiting ? [] : handles.filter(([, handle]) => isLongLived(handle, ending))
    if (!canLoopEmpty && ending === "succeeded" && !isWaiting && kept.length === handles.length)
      return finish()
    // Deno ends a worker without the event "beforeExit", but lists what is pending.
    if ("deno" in process.versions)
      return process.getActiveResourcesInfo().length === 0 ? finish() : undefined
    ignore(port, ignored)
    for (const [resource] of kept) ignore(resource, ignored)
  }
  const onEmpty = () => {
    // The last callbacks may have started a fiber or a promise.
    const isOver = !call.hasDetachedFiber && (ignored.size === 1 || !call.isWaiting)
    if (isOver) finish()
    else restore(ignored)
  }
  const cancel = () => {
    restore(ignored)
    clearInterval(poll)
    process.off("beforeExit", onEmpty)
  }
  const finish = () => {
    cancel()
    onOver()
  }

  const lookAgain = () => {
    restore(ignored)
    if (onBusy(++count) === "stop") cancel()
    else look()
  }
  // By then, the microtasks of the call have run, and its unhandled rejections have been reported.
  setImmediate(() => {
    poll = setInterval(lookAgain, 1).unref()
    // The worker does not exit, so no library may close its resources now.
    process.removeAllListeners("beforeExit").on("beforeExit", onEmpty)
    look()
  })
}

const probeLooksMax = 250

/** Before the first call, finds out whether the loop empties without the known handles. */
export const probeLoop = (port: MessagePort, listener: (canLoopEmpty: boolean) => void): void =>
  awaitLeftovers({
    port,
    call: new CallWork(),
    ending: "succeeded",
    canLoopEmpty: true,
    onBusy: (count) => (count < probeLooksMax ? undefined : (listener(false), "stop")),
    onOver: () => listener(true)
  })

/** If its owner unreferences the resource meanwhile, it must stay so. */
const ignore = (resource: Resource | MessagePort, ignored: Set<unknown>) => {
  resource.unref()
  ignored.add(resource)
  resource.unref = () => (release(resource, ignored), resource.unref())
}

const release = (resource: object, ignored: Set<unknown>) => {
  ignored.delete(resource)
  Reflect.deleteProperty(resource, "unref")
}

const restore = (ignored: Set<Resource | MessagePort>) => {
  for (const resource of ignored) {
    release(resource, ignored)
    resource.ref()
  }
}

/**
 * Lists the running child processes whenever one starts or ends. A detached one, such as Playwright's browser, leaves
 * the worker's process group. The event "spawn" would be too late if the handler then loops.
 */
export const onChildrenChanged = (listener: (pids: ReadonlyArray<number>) => void): void => {
  const pids = new Set<number>()
  const prototype: { spawn: (this: ChildProcess, options: unknown) => unknown } = Object(
    ChildProcess.prototype
  )
  const { spawn } = prototype
  prototype.spawn = function (options) {
    const result = spawn.call(this, options)
    const { pid } = this
    if (pid === undefined) return result
    listener(Array.from(pids.add(pid)))
    countIfCommand(this)
    this.once("exit", () => pids.delete(pid) && listener(Array.from(pids)))
    return result
  }
}

/** A child of `spawn` may be a long-lived server. `exec` and `execFile` wait for the end, with a listener of this name. */
const countIfCommand = (child: ChildProcess) => {
  const call = currentCall.getStore()
  queueMicrotask(() => {
    if (call === undefined || !child.listeners("close").some(({ name }) => name === "exithandler"))
      return
    call.pendingPromises++
    child.once("close", () => call.pendingPromises--)
  })
}
