/** Names fibers in failure reports. */
import type * as Fiber from "effect/Fiber"

export const unnamedFiber = "a fiber without a name"

/** Returns, in quotes, the name of the fiber's current span, or else the name given to `Effect.fn`. */
export const fiberName = ({ cache }: Fiber.Fiber<unknown, unknown>): string => {
  const { span, stackFrame } = cache
  if (span?._tag === "Span") return `"${span.name}"`
  return stackFrame === undefined ? unnamedFiber : `"${stackFrame.name}"`
}
