/**
 * Limits how long a server handles the frames of one socket read without yielding to the event loop (LI35).
 *
 * One read can hold hundreds of small requests, and each starts its handler synchronously. The limit is a time and
 * not a count, because the same requests take several times longer while V8 marks a large heap.
 */
import * as Effect from "effect/Effect"

const sliceMs = 20
/** Reading the clock after every frame would slow down small requests. */
const framesPerCheck = 8

export class FrameSlice {
  readonly #nowMs: () => number
  #startMs: number
  #frames = 0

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
    this.#frames = 0
  }

  /** If the slice is used up, returns the pause to run before the next frame. */
  afterFrame(): Effect.Effect<void> | undefined {
    this.#frames += 1
    if (this.#frames % framesPerCheck !== 0) return undefined
    return this.#nowMs() - this.#startMs < sliceMs ? undefined : this.#pause
  }
}
