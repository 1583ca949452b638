/** Bounds the wait for work at a low priority, which gets almost no CPU time on a busy host (FA25). */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"

/** About twenty times the duration of a hash, so repeated work takes little from the main thread. */
const waitMax = "2 seconds"

/** Runs `atLowPriority`. If that takes too long, repeats the work `atNormalPriority`. */
export const withoutStarvation = <Input, A>(
  atLowPriority: (input: Input) => Effect.Effect<A>,
  atNormalPriority: (input: Input) => Effect.Effect<A>
) => {
  let starved: Fiber.Fiber<A> | undefined
  const attempt = Effect.fnUntraced(function* (input: Input) {
    // A running hash cannot be stopped. Starting others beside it would pile up threads.
    if (starved !== undefined) yield* Fiber.await(starved)
    const fiber = yield* Effect.forkDetach(atLowPriority(input))
    return yield* Effect.onInterrupt(Fiber.join(fiber), () => Effect.sync(() => (starved = fiber)))
  })
  return (input: Input): Effect.Effect<A> =>
    Effect.timeoutOrElse(attempt(input), {
      duration: waitMax,
      orElse: () => atNormalPriority(input)
    })
}
