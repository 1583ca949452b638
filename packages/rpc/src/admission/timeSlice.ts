/**
 * Limits how long a server runs a loop without yielding to the event loop: over the frames of one socket read
 * (LI35), or over its services at the start (LI38).
 *
 * One read can hold hundreds of small requests, and each starts its handler synchronously. The limit is a time and
 * not a count, because the same requests take several times longer while V8 marks a large heap.
 */
import * as Effect from "effect/Effect"

const sliceMs = 20
/** Reading the clock after every item would slow down small requests. */
const itemsPerCheck = 8

export class TimeSlice {
  readonly #nowMs: () => number
  #startMs: number
  #items = 0

  /** In an I/O callback, the first yield returns before any timer or socket is served. */
  readonly #pause = Effect.yieldNow.pipe(
    Effect.andThen(Effect.yieldNow),
    Effect.map(() => this.begin(this.#nowMs()))
  )

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
    this.#startMs = nowMs()
  }

  begin(nowMs: number): void {
    this.#startMs = nowMs
    this.#items = 0
  }

  /** If the slice is used up, returns the pause to run before the next item. */
  afterItem(): Effect.Effect<void> | undefined {
    this.#items += 1
    if (this.#items % itemsPerCheck !== 0) return undefined
    return this.#nowMs() - this.#startMs < sliceMs ? undefined : this.#pause
  }
}
