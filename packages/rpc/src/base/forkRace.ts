import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import type * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"

/**
 * Forks `effects` into the scope. When the first one ends, interrupts the others and calls `onExit`. Unlike a forked
 * `Effect.raceAllFirst`, it needs no fiber that only waits.
 */
export const forkRace = Effect.fnUntraced(function* <E, R>(
  effects: ReadonlyArray<Effect.Effect<unknown, E, R>>,
  onExit: (exit: Exit.Exit<unknown, E>) => void
): Effect.fn.Return<void, never, R | Scope.Scope> {
  const fibers: Array<Fiber.Fiber<unknown, E>> = []
  for (const effect of effects) fibers.push(yield* Effect.forkScoped(effect))
  let hasEnded = false
  const observer = (exit: Exit.Exit<unknown, E>) => {
    if (hasEnded) return
    hasEnded = true
    for (const fiber of fibers) fiber.interruptUnsafe()
    onExit(exit)
  }
  for (const fiber of fibers) fiber.addObserver(observer)
})
