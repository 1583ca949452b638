/** The platform's clocks, as the clocks of the calling process. */
import { active, replace, type Replacement, replaceValue } from "./replace.ts"

/** Shares the prototype and the statics of `Original`, so that `instanceof` holds for all dates. */
const simulatedDate = (Original: DateConstructor) => {
  function Date(...args: Array<unknown>) {
    const nowMs = active.kernel?.currentProcess?.clock.currentTimeMillisUnsafe()
    const now = nowMs === undefined ? [] : [nowMs]
    if (new.target === undefined) return String(Reflect.construct(Original, now))
    return Reflect.construct(Original, args.length === 0 ? now : args, new.target)
  }
  Date.prototype = Original.prototype
  return Object.setPrototypeOf(Date, Original)
}

export const clockReplacements: ReadonlyArray<Replacement> = [
  // Fake timers may have replaced these objects since this module was loaded.
  () => replace(Date, "now", ({ clock }) => clock.currentTimeMillisUnsafe())(),
  () => replace(performance, "now", ({ kernel }) => kernel.nowMs)(),
  () => replace(process.hrtime, "bigint", ({ clock }) => clock.monotonicTimeNanosUnsafe())(),
  replaceValue(globalThis, "Date", simulatedDate),
  replaceValue(Date.prototype, "constructor", () => Date),
  replace(process, "hrtime", ({ clock }, [[seconds, nanos] = [0, 0]]) => {
    const elapsed = Number(clock.monotonicTimeNanosUnsafe()) - seconds * 1e9 - nanos
    return [Math.floor(elapsed / 1e9), elapsed % 1e9]
  })
]
