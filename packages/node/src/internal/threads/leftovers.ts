/**
 * Finds out, inside a worker, whether a call has left work behind (TH4).
 *
 * Interrupting a fiber does not stop the promise that it awaits, and no API lists pending promises. But all their work
 * keeps the event loop alive: timers, I/O, native tasks and child processes. So the work is over when the loop is
 * empty. If the handlers' layer keeps a timer or a socket open, that never happens, and the worker is replaced.
 */
import { Supervisor } from "@distri/core/unstable/supervisor"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { ChildProcess } from "node:child_process"
import type { MessagePort } from "node:worker_threads"

export const onceLoopIsEmpty = (port: MessagePort, listener: () => void): void => {
  port.unref()
  process.once("beforeExit", () => {
    port.ref()
    listener()
  })
}

/**
 * The services with which a handler's own timeouts and races are noticed. `listener` is called when a fiber that has
 * awaited something outside Effect is interrupted. A sleep looks the same to a supervisor, but leaves nothing behind.
 */
export const onAbandonedWait = (listener: () => void): Context.Context<never> => {
  const [sleeping, hasWaitedOutside] = [new WeakSet<object>(), new WeakSet<object>()]
  const live = Clock.Clock.defaultValue()
  const sleep: Clock.Clock["sleep"] = (duration) =>
    Effect.withFiber((fiber) => {
      sleeping.add(fiber)
      return Effect.map(live.sleep(duration), () => void sleeping.delete(fiber))
    })
  return Context.make(Supervisor, {
    onStart: () => {},
    onBlock: (fiber, blockedOn) => {
      if (blockedOn === undefined && !sleeping.has(fiber)) hasWaitedOutside.add(fiber)
    },
    onUnblock: () => {},
    onEnd: (fiber, exit) => {
      if (hasWaitedOutside.has(fiber) && Exit.hasInterrupts(exit)) listener()
    }
  }).pipe(Context.add(Clock.Clock, Object.assign(Object.create(live), { sleep })))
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
    this.once("exit", () => pids.delete(pid) && listener(Array.from(pids)))
    return result
  }
}
