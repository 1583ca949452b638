/**
 * What a replay has under way. Each activity runs in a fiber of its own, which outlives the branch that began it:
 * its effect may have happened by then, and without its result nothing could compensate it (WF77).
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"

/** How long an activity or a child may go on once its branch has ended. Without a limit, no deadline could end a run. */
export const graceMs = 30_000

interface Running {
  readonly id: string
  /** A block of `transact` could still commit after an interruption. */
  readonly isBlock: boolean
}

export class UnderWay {
  readonly #activities = new Map<Fiber.Fiber<unknown>, Running>()
  #calls = 0
  #change: Latch.Latch | undefined
  readonly #onActivityEnd: () => void

  constructor(onActivityEnd: () => void) {
    this.#onActivityEnd = onActivityEnd
  }

  get hasActivities(): boolean {
    return this.#activities.size > 0
  }

  /** Whether no branch is in a step, so that a suspension interrupts none. */
  get isIdle(): boolean {
    return this.#calls === 0 && !this.hasActivities
  }

  /** Ends at the next `announce`. Take it before you look at what you wait for. */
  nextChange(): Effect.Effect<void> {
    return (this.#change ??= Latch.makeUnsafe()).await
  }

  announce(): void {
    this.#change?.openUnsafe()
    this.#change = undefined
  }

  /** It is not idle until the result is called. */
  beginCall(): () => void {
    this.#calls++
    return () => {
      this.#calls--
      if (this.isIdle) this.announce()
    }
  }

  during<A, E, R>(call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => Effect.ensuring(call, Effect.sync(this.beginCall())))
  }

  start<A, R>(running: Running, activity: Effect.Effect<A, never, R>) {
    const watched = Effect.withFiber((fiber) => {
      this.#activities.set(fiber as Fiber.Fiber<unknown>, running)
      fiber.addObserver(() => {
        this.#activities.delete(fiber as Fiber.Fiber<unknown>)
        if (this.isIdle) this.announce()
        this.#onActivityEnd()
      })
      return activity
    })
    return Effect.forkDetach(watched, { startImmediately: true })
  }

  interrupt(matches: (running: Running) => boolean = () => true): void {
    for (const [fiber, running] of this.#activities) if (matches(running)) fiber.interruptUnsafe()
  }

  /** Waits for the activity `id`, or for all. */
  awaitEnd(id?: string): Effect.Effect<void> {
    return Effect.suspend(() => {
      const fibers = [...this.#activities].flatMap(([fiber, running]) =>
        id === undefined || running.id === id ? [fiber] : []
      )
      return fibers.length === 0
        ? Effect.void
        : Effect.andThen(Fiber.awaitAll(fibers), this.awaitEnd(id))
    })
  }
}
