/**
 * A coarse timing wheel that all waiting fibers share. A process may have thousands of idle connections, and
 * checking a due time is much cheaper than setting a timer and waking a fiber for each.
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { constFalse } from "effect/Function"
import { monotonicMsOf } from "./monotonicMs.ts"

/** The tick interval, which is also how late a waiter can wake. */
const tickMs = 500
/** Every waiter's due time is checked again after at most this many ticks. */
const recheckTicksMax = 5

/** A node of a circular list. Unlike a `Set`, the list allocates nothing when a waiter moves to another slot. */
class Link {
  previous: Link = this
  next: Link = this
}

class Waiter extends Link {
  readonly dueAtMs: () => number
  readonly onDue: () => void

  constructor(dueAtMs: () => number, onDue: () => void) {
    super()
    this.dueAtMs = dueAtMs
    this.onDue = onDue
  }
}

class TimerWheel {
  size = 0
  /** A ring with one slot per tick. The slot at `#currentSlot` has just been processed, and is empty. */
  readonly #slots = Array.from({ length: recheckTicksMax + 1 }, () => new Link())
  #currentSlot = 0

  add(waiter: Waiter, ticks: number): void {
    const slot = this.#slots[(this.#currentSlot + ticks) % this.#slots.length]!
    waiter.previous = slot.previous
    waiter.next = slot
    slot.previous = slot.previous.next = waiter
    this.size++
  }

  delete(waiter: Waiter): void {
    if (waiter.next === waiter) return
    waiter.previous.next = waiter.next
    waiter.next.previous = waiter.previous
    waiter.previous = waiter.next = waiter
    this.size--
  }

  tick(nowMs: number): void {
    this.#currentSlot = (this.#currentSlot + 1) % this.#slots.length
    const slot = this.#slots[this.#currentSlot]!
    while (slot.next !== slot) {
      const waiter = slot.next as Waiter
      const ticks = Math.ceil((waiter.dueAtMs() - nowMs) / tickMs)
      this.delete(waiter)
      this.add(waiter, Math.min(Math.max(1, ticks), recheckTicksMax))
      if (ticks <= 0) waiter.onDue()
    }
  }
}

/** One wheel per clock, because each simulated process has its own clock. */
const wheels = new WeakMap<Clock.Clock, TimerWheel>()

/**
 * Completes up to 500 ms after the monotonic time `dueAtMs()`. The wheel calls `dueAtMs` again at least
 * every 2.5 s. So during the sleep, the caller may postpone the due time freely, but may bring it forward
 * only to a time that is still 2.5 s or more away.
 */
export const coarseSleepUntil = (dueAtMs: () => number): Effect.Effect<void> =>
  waitInWheel(dueAtMs, constFalse)

/** Calls `onDue` whenever `dueAtMs()` has passed, and completes when it returns false. */
const waitInWheel = (dueAtMs: () => number, onDue: () => boolean): Effect.Effect<void> =>
  Effect.withFiber(({ context }) =>
    Effect.callback((resume) => {
      const clock = Context.get(context, Clock.Clock)
      const existing = wheels.get(clock)
      const wheel = existing ?? new TimerWheel()
      const waiter = new Waiter(dueAtMs, () => {
        if (onDue()) return
        wheel.delete(waiter)
        resume(Effect.void)
      })
      wheel.add(waiter, 1)
      if (existing === undefined) {
        wheels.set(clock, wheel)
        const unregister = Effect.sync(() => wheels.delete(clock))
        Effect.runForkWith(context)(Effect.ensuring(tickUntilEmpty(wheel, clock), unregister))
      }
      return Effect.sync(() => wheel.delete(waiter))
    })
  )

/** Sleeps for `ms`, or up to 500 ms longer. For periodic work that needs no precision. */
export const coarseSleep = (ms: number): Effect.Effect<void> =>
  Effect.clockWith((clock) => {
    const dueAtMs = monotonicMsOf(clock) + ms
    return coarseSleepUntil(() => dueAtMs)
  })

/** Like `coarseSleep`, and sleeps on while `isQuiet()`. The wheel asks at each tick, without waking the fiber. */
export const coarseSleepWhile = (ms: number, isQuiet: () => boolean): Effect.Effect<void> =>
  Effect.clockWith((clock) => {
    const dueAtMs = monotonicMsOf(clock) + ms
    return coarseSleepUntil(() => (isQuiet() ? monotonicMsOf(clock) + 1 : dueAtMs))
  })

/**
 * The pause of a loop whose period is a multiple of 500 ms. Only its first may be up to 250 ms shorter or longer. All
 * such loops of a process wake together, so their messages share system calls.
 */
export const coarsePeriod = (ms: number): Effect.Effect<void> => coarseSleep(ms - tickMs / 2)

/** Calls `action` after each `coarsePeriod(ms)`, until it returns false. The fiber sleeps all that time. */
export const coarseRepeat = (ms: number, action: () => boolean): Effect.Effect<void> =>
  Effect.clockWith((clock) => {
    const afterPeriod = () => monotonicMsOf(clock) + ms - tickMs / 2
    let dueAtMs = afterPeriod()
    return waitInWheel(
      () => dueAtMs,
      () => {
        dueAtMs = afterPeriod()
        return action()
      }
    )
  })

const tickUntilEmpty = Effect.fnUntraced(function* (wheel: TimerWheel, clock: Clock.Clock) {
  while (wheel.size > 0) {
    yield* Effect.sleep(tickMs)
    wheel.tick(monotonicMsOf(clock))
  }
})
