/**
 * A latch for the reader of a stream that is mostly idle.
 *
 * What a fiber allocates to wait outlives the young generation, and each open page waits again every few seconds.
 * `Latch` adds two arrays and three closures to each wait, so it makes major collections more frequent.
 */
import * as Effect from "effect/Effect"

type Resume = (effect: Effect.Effect<void>) => void

export class Signal {
  #isOpen: boolean
  #resume: Resume | undefined

  constructor(isOpen = false) {
    this.#isOpen = isOpen
  }

  get isOpen(): boolean {
    return this.#isOpen
  }

  /** Resumes the waiting fibers synchronously. */
  open(): void {
    const resume = this.#resume
    this.#isOpen = true
    this.#resume = undefined
    resume?.(Effect.void)
  }

  close(): void {
    this.#isOpen = false
  }

  readonly #onInterrupt = Effect.sync(() => this.open())

  /** An interrupted wait opens the signal, so a waiter must check its own condition again. */
  readonly await = Effect.callback<void>((resume) => {
    if (this.#isOpen) return resume(Effect.void)
    this.#resume = this.#resume === undefined ? resume : both(this.#resume, resume)
    return this.#onInterrupt
  })
}

const both =
  (first: Resume, second: Resume): Resume =>
  (effect) => {
    first(effect)
    second(effect)
  }
