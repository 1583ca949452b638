import * as Effect from "effect/Effect"

/**
 * Runs `turn` once for all that asked for it at the same moment.
 *
 * A turn is one plain call. Each step of it that waited for a moment of its own would be one more pass of
 * the event loop on the way of every write.
 */
export class Turns {
  readonly #turn: () => void
  /** Runs a task after all that happens at this moment. */
  readonly #soon: (task: () => void) => void
  #isDue = false
  #isInTurn = false
  /** Ends `run`. Undefined while `run` does not run. */
  #fail: ((defect: unknown) => void) | undefined

  constructor(turn: () => void, soon: (task: () => void) => void) {
    this.#turn = turn
    this.#soon = soon
  }

  /** Takes turns until it is interrupted. Dies if a turn throws. */
  readonly run: Effect.Effect<never> = Effect.callback((resume) => {
    this.#fail = (defect) => resume(Effect.die(defect))
    this.#isDue = false
    this.ask()
    return Effect.sync(() => {
      this.#fail = undefined
    })
  })

  ask(): void {
    if (this.#isDue || this.#fail === undefined) return
    this.#isDue = true
    this.#soon(this.#take)
  }

  /** Takes a turn at once, unless one is running or has been asked for. */
  now(): void {
    if (this.#isDue || this.#isInTurn) this.ask()
    else this.#take()
  }

  readonly #take = (): void => {
    this.#isDue = false
    const fail = this.#fail
    if (fail === undefined) return
    this.#isInTurn = true
    try {
      this.#turn()
    } catch (defect) {
      this.#fail = undefined
      fail(defect)
    }
    this.#isInTurn = false
  }
}
