/**
 * The event loop of `RaftNode`: runs an iteration when there is input, and coalesces calls of `schedule` into
 * one iteration.
 *
 * An iteration processes the queued Raft messages, proposals and reads in one synchronous call. Each
 * asynchronous step inside it would add an event loop tick to the latency of every write.
 */
import * as Effect from "effect/Effect"

export class RaftLoop {
  readonly #iterate: () => void
  /** Schedules a task to run after the work that is already queued. */
  readonly #defer: (task: () => void) => void
  #isScheduled = false
  #isIterating = false
  /** Makes `run` die. Undefined while `run` is not active, which disables iterations. */
  #fail: ((defect: unknown) => void) | undefined

  constructor(iterate: () => void, defer: (task: () => void) => void) {
    this.#iterate = iterate
    this.#defer = defer
  }

  /** Enables iterations until interrupted. Dies if an iteration throws. */
  readonly run: Effect.Effect<never> = Effect.callback((resume) => {
    this.#fail = (defect) => resume(Effect.die(defect))
    this.#isScheduled = false
    this.schedule()
    return Effect.sync(() => {
      this.#fail = undefined
    })
  })

  schedule(): void {
    if (this.#isScheduled || this.#fail === undefined) return
    this.#isScheduled = true
    this.#defer(this.#runIteration)
  }

  /** Runs an iteration immediately. If one is running or already scheduled, behaves like `schedule`. */
  runNow(): void {
    if (this.#isScheduled || this.#isIterating) this.schedule()
    else this.#runIteration()
  }

  readonly #runIteration = (): void => {
    this.#isScheduled = false
    const fail = this.#fail
    if (fail === undefined) return
    this.#isIterating = true
    try {
      this.#iterate()
    } catch (defect) {
      this.#fail = undefined
      fail(defect)
    }
    this.#isIterating = false
  }
}
