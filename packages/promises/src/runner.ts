/** Runs effects as promises, and streams as async iterables, until a signal aborts them or it is closed. */
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Stream from "effect/Stream"

type Stop = (reason: unknown) => void

export class Runner {
  readonly #context: Context.Context<never>
  readonly #running = new Set<Stop>()
  #closedBy: Error | undefined

  constructor(context: Context.Context<never>) {
    this.#context = context
  }

  /** What runs, or is started later, fails with `reason`. */
  close(reason: Error): void {
    this.#closedBy ??= reason
    for (const stop of this.#running) stop(this.#closedBy)
  }

  /** What `make` throws is a rejection too. */
  promise<A>(make: () => Effect.Effect<A, unknown>, signal?: AbortSignal): Promise<A> {
    return new Promise((resolve, reject) => {
      this.#throwIfStopped(signal)
      const fiber = Effect.runForkWith(this.#context)(make())
      const release = this.#onStop(signal, (reason) => {
        reject(reason)
        fiber.interruptUnsafe()
      })
      fiber.addObserver((exit) => {
        release()
        if (Exit.isSuccess(exit)) resolve(exit.value)
        else reject(Cause.squash(exit.cause))
      })
    })
  }

  /**
   * `close` ends a loop over an endless stream. Any other loop throws then, since it lacks items.
   *
   * This is no generator, because the `return` of one waits for the next item, which may never come.
   */
  iterable<A>(
    make: () => Stream.Stream<A, unknown>,
    signal?: AbortSignal,
    isEndless = false
  ): AsyncIterable<A> {
    const iterate = (): AsyncIterableIterator<A> => {
      this.#throwIfStopped(signal)
      const items = Stream.toAsyncIterableWith(make(), this.#context)[Symbol.asyncIterator]()
      let failure: [unknown] | undefined
      const end = () => {
        release()
        return items.return!()
      }
      const release = this.#onStop(signal, (reason) => {
        if (!isEndless || reason !== this.#closedBy) failure = [reason]
        void end()
      })
      const next = async () => {
        const result = await items.next().catch((error) => void (failure ??= [error]))
        if (result?.done !== false) release()
        if (failure !== undefined) throw failure[0]
        return result!
      }
      const iterator = { next, return: end, [Symbol.asyncIterator]: () => iterator }
      return iterator
    }
    return { [Symbol.asyncIterator]: iterate }
  }

  #throwIfStopped(signal: AbortSignal | undefined): void {
    if (this.#closedBy !== undefined) throw this.#closedBy
    if (signal && typeof signal.throwIfAborted !== "function")
      throw new TypeError("the option signal must be an AbortSignal, such as controller.signal")
    signal?.throwIfAborted()
  }

  /** Returns the function that forgets `stop`. */
  #onStop(signal: AbortSignal | undefined, stop: Stop): () => void {
    const abort = () => stop(signal!.reason)
    signal?.addEventListener("abort", abort)
    this.#running.add(stop)
    return () => {
      signal?.removeEventListener("abort", abort)
      this.#running.delete(stop)
    }
  }
}
