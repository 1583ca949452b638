/** The platform's clocks, as the clocks of the calling process. */
import { currentThread } from "./threadCode.ts"
import type { SimProcess } from "../SimProcess.ts"
import { active, replace, type Replacement, replaceValue } from "./replace.ts"

/**
 * How far the caller's clocks are ahead. In a threaded handler each reading takes a millisecond, so that a computation
 * with a time budget ends (TH7).
 */
const leadMs = ({ kernel: { nowMs } }: SimProcess) => {
  const thread = currentThread()
  if (thread === undefined) return 0
  thread.clockMs = Math.max(thread.clockMs + 1, nowMs)
  return Math.round(thread.clockMs - nowMs)
}

const wallMs = (caller: SimProcess) => caller.clock.currentTimeMillisUnsafe() + leadMs(caller)
const monotonicNanos = (caller: SimProcess) =>
  caller.clock.monotonicTimeNanosUnsafe() + BigInt(leadMs(caller)) * 1_000_000n

/** Shares the prototype and the statics of `Original`, so that `instanceof` holds for all dates. */
const simulatedDate = (Original: DateConstructor) => {
  function Date(...args: Array<unknown>) {
    const caller = active.kernel?.currentProcess
    const now = () => (caller === undefined ? [] : [wallMs(caller)])
    if (new.target === undefined) return String(Reflect.construct(Original, now()))
    return Reflect.construct(Original, args.length === 0 ? now() : args, new.target)
  }
  Date.prototype = Original.prototype
  return Object.setPrototypeOf(Date, Original)
}

export const clockReplacements: ReadonlyArray<Replacement> = [
  // Fake timers may have replaced these objects since this module was loaded.
  () => replace(Date, "now", wallMs)(),
  () => replace(performance, "now", (caller) => caller.kernel.nowMs + leadMs(caller))(),
  () => replace(process.hrtime, "bigint", monotonicNanos)(),
  replaceValue(globalThis, "Date", simulatedDate),
  replaceValue(Date.prototype, "constructor", () => Date),
  replace(process, "hrtime", (caller, [[seconds, nanos] = [0, 0]]) => {
    const elapsed = Number(monotonicNanos(caller)) - seconds * 1e9 - nanos
    return [Math.floor(elapsed / 1e9), elapsed % 1e9]
  })
]
