/**
 * Gives many short waits their timeouts with one timer.
 *
 * `Effect.timeoutOrElse` forks a fiber for its timer, and interrupts it again, which costs more than a barrier
 * does. This timer stays set when a wait ends. When it fires, it looks for the waits that are due.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"

/** Runs `effect`. After `timeoutMs`, interrupts it and runs `orElse`. */
export type Within = <A, E, E2>(
  effect: Effect.Effect<A, E>,
  timeoutMs: number,
  orElse: () => Effect.Effect<A, E2>
) => Effect.Effect<A, E | E2>

interface Wait {
  readonly dueAtMs: number
  readonly expire: () => void
}

/** Timeouts still work after the scope has closed, but the timer then ends with the last wait. */
export const makeWithin: Effect.Effect<Within, never, Scope.Scope> = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const waits = new Set<Wait>()
  let timer: Fiber.Fiber<void> | undefined
  let firesAtMs = Infinity
  let isClosed = false

  const setTimer = (atMs: number) => {
    timer?.interruptUnsafe()
    firesAtMs = atMs
    if (atMs === Infinity) return
    const ms = Math.ceil(atMs - nowMs())
    // A sleep of 0 may end before `timer` is assigned.
    timer = fork(Effect.map(ms > 0 ? Effect.sleep(ms) : Effect.yieldNow, expireDue))
  }
  const expireDue = () => {
    const reachedMs = Math.max(firesAtMs, nowMs())
    const due: Array<Wait> = []
    let nextMs = Infinity
    for (const wait of waits)
      if (wait.dueAtMs <= reachedMs) due.push(wait)
      else nextMs = Math.min(nextMs, wait.dueAtMs)
    setTimer(nextMs)
    for (const wait of due) if (remove(wait)) wait.expire()
  }
  const remove = (wait: Wait) => {
    const wasWaiting = waits.delete(wait)
    if (isClosed && waits.size === 0) setTimer(Infinity)
    return wasWaiting
  }
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      if (waits.size === 0) setTimer(Infinity)
    })
  )

  return <A, E, E2>(
    effect: Effect.Effect<A, E>,
    timeoutMs: number,
    orElse: () => Effect.Effect<A, E2>
  ) =>
    Effect.withFiber(({ context }) =>
      Effect.callback<A, E | E2>((resume) => {
        const wait: Wait = {
          dueAtMs: nowMs() + timeoutMs,
          expire: () => resume(Effect.flatMap(Fiber.interrupt(fiber), orElse))
        }
        const fiber = Effect.runForkWith(context)(effect)
        waits.add(wait)
        if (wait.dueAtMs < firesAtMs) setTimer(wait.dueAtMs)
        fiber.addObserver((exit) => remove(wait) && resume(exit))
        return Fiber.interrupt(fiber)
      })
    )
})
