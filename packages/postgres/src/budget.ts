/**
 * Shares memory among readers that cannot know in advance how much they will need (PG70).
 *
 * Each grows within a common budget. One that does not fit takes the *turn*, with which it may grow as if it were
 * alone, so one reader always gets to its end. If another has the turn, it must let go of what it has loaded.
 */
import type { Holding } from "@distri/log/protocol/ExternalDocuments"
import * as Effect from "effect/Effect"

/** Readers up to this size may exceed the budget by half, so that large ones do not keep them out. */
export const smallBytes = 256 * 1024

export class Budget {
  readonly maxBytes: number
  usedBytes = 0
  turn: Share | undefined
  /** For the turn, in order, each with the function that wakes it. */
  readonly waiting = new Map<Share, () => void>()

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  passTurn(): void {
    const [next, wake] = this.waiting.entries().next().value ?? []
    this.turn = next
    this.waiting.delete(next!)
    wake?.()
  }
}

/** A reader that has not grown for so many steps is a long scan, which must not keep the turn. */
const steadySteps = 100

export class Share implements Holding {
  readonly #budget: Budget
  /** The most that it has asked for. */
  #bytes = 0
  /** Its part of `usedBytes`. */
  #countedBytes = 0
  #steps = 0
  #isReleased = false

  constructor(budget: Budget) {
    this.#budget = budget
  }

  fits(bytes: number): boolean {
    // A fiber of a handler may outlive it, and no one would release that room.
    if (this.#isReleased) return true
    const budget = this.#budget
    if (bytes > this.#bytes) {
      // With room to spare, so that a long scan does not begin again for a page that is a little larger.
      this.#bytes = bytes > smallBytes ? Math.ceil(1.1 * bytes) : Math.ceil(bytes)
      this.#steps = 0
    }
    if (budget.turn !== this) return this.#takeRoom() || (budget.turn ??= this) === this
    if (++this.#steps > steadySteps && this.#takeRoom()) budget.passTurn()
    return true
  }

  /** Gives back its room, and waits for the turn. */
  awaitTurn(): Effect.Effect<void> {
    return Effect.callback((resume) => {
      this.#count(0)
      if ((this.#budget.turn ??= this) === this) resume(Effect.void)
      else this.#budget.waiting.set(this, () => resume(Effect.yieldNow))
    })
  }

  release(): void {
    this.#isReleased = true
    this.#count(0)
    this.#budget.waiting.delete(this)
    if (this.#budget.turn === this) this.#budget.passTurn()
  }

  #takeRoom(): boolean {
    const { maxBytes, usedBytes } = this.#budget
    const more = this.#bytes - this.#countedBytes
    const hasRoom =
      more === 0 || usedBytes + more <= (this.#bytes > smallBytes ? 1 : 1.5) * maxBytes
    if (hasRoom) this.#count(this.#bytes)
    return hasRoom
  }

  #count(bytes: number): void {
    this.#budget.usedBytes += bytes - this.#countedBytes
    this.#countedBytes = bytes
  }
}
