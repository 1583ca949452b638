/** Lets the platform supply a clock that keeps running while the machine is suspended. */
import * as Context from "effect/Context"

/**
 * A function that returns the milliseconds since boot. Unlike Linux's monotonic clock, it includes time spent
 * suspended. Undefined if the platform has no such clock.
 */
export const Uptime = Context.Reference<(() => number) | undefined>("@distri/core/Uptime", {
  defaultValue: () => undefined
})
