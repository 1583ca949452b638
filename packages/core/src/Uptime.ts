/** Lets the platform supply a clock that keeps running while the machine is suspended. */
import * as Context from "effect/Context"

/**
 * Milliseconds since the machine booted, including time spent suspended, which Linux's monotonic clock omits.
 * Undefined if the platform does not provide it.
 *
 * @category references
 * @since 0.1.0
 */
export const Uptime = Context.Reference<(() => number) | undefined>("@distri/core/Uptime", {
  defaultValue: () => undefined
})
