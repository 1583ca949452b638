/**
 * Schedules the turns of `RaftNode`, and coalesces simultaneous requests into one turn.
 *
 * A turn processes the queued input in one synchronous call. Each asynchronous step inside it would add an
 * event loop tick to the latency of every write.
 */
import * as Effect from "effect/Effect"

export class TurnScheduler {
  readonly #turn: () => void
  /** Schedules a task to run after the work that is already queued. */
  readonly #soon: (task: () => void) => void
  #isDue = false
  #isInTurn = false
  /** Makes `run` die. Undefined while `run` is not active. */
  #fail: ((defect: unknown) => void) | undefined

  constructor(turn: () => void, soon: (task: () => void) => void) {
    this.#turn = turn
    this.#soon = soon
  }

  /** Enables turns until interrupted. Dies if a turn throws. */
  readonly run: Effect.Effect<never> = Effect.callback((resume) => {
    this.#fail = (defect) => resume(Effect.die(defect))
    this.#isDue = false
    this.schedule()
    return Effect.sync(() => {
      this.#fail = undefined
    })
  })

  schedule(): void {
    if (this.#isDue || this.#fail === undefined) return
    this.#isDue = true
    this.#soon(this.#take)
  }

  /** Runs a turn immediately. If one is running or already scheduled, behaves like `schedule`. */
  now(): void {
    if (this.#isDue || this.#isInTurn) this.schedule()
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
