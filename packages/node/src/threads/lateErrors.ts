/**
 * Keeps an uncaught error of an earlier call from failing the call that is running (TH5).
 *
 * Such an error comes from a handle that may outlive its call, such as an interval (TH18). It still ends the thread,
 * but only after the running call.
 */
import { type CallWork, currentCall } from "./callWork.ts"

/**
 * `running` returns the call whose handler has not ended. Call the result when that call ends: if an error was
 * deferred, it raises the error in the next tick, and returns true.
 */
export const deferLateErrors = (running: () => CallWork | undefined): (() => boolean) => {
  const deferred: Array<unknown> = []
  // This event precedes "uncaughtException". A permanent listener for that one would change how every crash ends.
  process.on("uncaughtExceptionMonitor", () => {
    const [owner, call] = [currentCall.getStore(), running()]
    const isLate = owner !== undefined && call !== undefined && owner !== call
    if (isLate && process.listenerCount("uncaughtException") === 0)
      process.once("uncaughtException", (error) => (deferred[0] ??= error))
  })
  return () => {
    if (deferred.length === 0) return false
    process.nextTick(() => {
      throw deferred[0]
    })
    return true
  }
}
