/** Tells a node that it restarts at each save, under `distri dev`. It then spends a little more to restart fast (DA24). */
import * as Context from "effect/Context"
import * as Fiber from "effect/Fiber"

/** @internal */
export const RestartsOften = Context.Reference("@distri/core/RestartsOften", {
  defaultValue: () => false
})

/** Reads the reference without a step of the fiber, which would change the order of events of every seed. @internal */
export const restartsOften = (): boolean => Fiber.getCurrent()!.getRef(RestartsOften)
