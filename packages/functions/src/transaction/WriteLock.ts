/**
 * Runs the writes of a transaction one at a time, and each synchronously for as long as none of its steps has to wait.
 *
 * A semaphore alone would cost a simple write more than its checks do. So a write that finds no other begins at once,
 * and only those that arrive before its end queue up.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { identity } from "effect/Function"
import * as Latch from "effect/Latch"
import * as Semaphore from "effect/Semaphore"

/** Runs `steps` now, up to the first that has to wait. Returns their exit, or the rest, which can run only once. */
export const eagerly = Effect.fnUntracedEager(identity as never) as <A, E>(
  steps: Effect.fn.Return<A, E>
) => Effect.Effect<A, E>

export class WriteLock {
  /** The writes that have begun or are queued. */
  #writes = 0
  readonly #firstHasEnded = Latch.makeUnsafe()
  #queue: Semaphore.Semaphore | undefined

  run<A, E>(steps: () => Effect.fn.Return<A, E>): Effect.Effect<A, E> {
    return Effect.uninterruptibleMask((restore) => {
      const isFirst = this.#writes++ === 0
      if (isFirst) this.#firstHasEnded.closeUnsafe()
      const writing = isFirst ? eagerly(steps()) : this.#enqueue(Effect.gen(steps))
      if (!Exit.isExit(writing))
        return Effect.onExitPrimitive(restore(writing), () => this.#end(isFirst))
      this.#end(isFirst)
      return writing
    })
  }

  #enqueue<A, E>(writing: Effect.Effect<A, E>): Effect.Effect<A, E> {
    this.#queue ??= Semaphore.makeUnsafe(1)
    return this.#queue.withPermit(this.#firstHasEnded.whenOpen(writing))
  }

  #end(isFirst: boolean): undefined {
    this.#writes -= 1
    if (isFirst) this.#firstHasEnded.openUnsafe()
  }
}
