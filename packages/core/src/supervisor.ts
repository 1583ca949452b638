/** Effect's `Supervisor`, declared by its key. Effect has the module only since 4.2.0, and earlier versions ignore the key. */
import * as Context from "effect/Context"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"

export type AnyFiber = Fiber.Fiber<unknown, unknown>

export interface Supervisor {
  readonly onStart: (fiber: AnyFiber, parent: AnyFiber | undefined) => void
  readonly onEnd: (fiber: AnyFiber, exit: Exit.Exit<unknown, unknown>) => void
  readonly onBlock: (fiber: AnyFiber, blockedOn: object | undefined) => void
  readonly onUnblock: (fiber: AnyFiber) => void
}

export const Supervisor = Context.Reference<Supervisor | undefined>("effect/Supervisor", {
  defaultValue: () => undefined
})

export const combine = (...all: ReadonlyArray<Supervisor>): Supervisor => ({
  onStart: (fiber, parent) => all.forEach((each) => each.onStart(fiber, parent)),
  onEnd: (fiber, exit) => all.forEach((each) => each.onEnd(fiber, exit)),
  onBlock: (fiber, blockedOn) => all.forEach((each) => each.onBlock(fiber, blockedOn)),
  onUnblock: (fiber) => all.forEach((each) => each.onUnblock(fiber))
})
