/**
 * Makes the other writes of a node wait while one mutation loads documents in its slot (PG114).
 *
 * The hold lasts only from load to load. If the handler ends, or waits for anything else, the others go on.
 */
import type { ExternalSlot } from "@distri/log/protocol/ExternalDocuments"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"

/** Enough for a few dozen loads on a slow CPU. A run that needs longer loses its slot like any other. */
const holdMaxMs = 250

export class Hold {
  readonly #onEnd: () => void
  #loads = 0
  #isOver = false

  /** `onEnd` is called whenever `isOn` may have become false. */
  constructor(onEnd: () => void) {
    this.#onEnd = onEnd
  }

  get isOn(): boolean {
    return this.#loads > 0 && !this.#isOver
  }

  /** Ends the hold when its time is up. */
  limit(): Effect.Effect<void> {
    return Effect.map(Effect.sleep(holdMaxMs), () => {
      this.#isOver = true
      this.#onEnd()
    })
  }

  /** Returns a `run` whose loads keep the hold on. */
  around(run: ExternalSlot["run"]): ExternalSlot["run"] {
    const onLoaded = Effect.sync(() => {
      this.#loads -= 1
      this.#onEnd()
    })
    return (begin) => {
      const running = run(begin)
      if (Exit.isExit(running)) return running
      return Effect.suspend(() => {
        this.#loads += 1
        return Effect.ensuring(running, onLoaded)
      })
    }
  }
}
