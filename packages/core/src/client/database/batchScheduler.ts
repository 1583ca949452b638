/**
 * Decides when `readBatcher.ts` and `writeBatcher.ts` send their pending operations (flush), and cancels a
 * request once all its operations are cancelled.
 */
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import type { OperationTrace } from "@distri/rpc/calls/clientTelemetry"

/** One read or write. Several may share a request. */
export interface Operation<Result> {
  readonly trace: OperationTrace | undefined
  /** Delivers the result to the caller. Undefined once the operation is cancelled. */
  onResult: ((result: Result) => void) | undefined
  /**
   * Interrupts the request that carries this operation, if all of its operations are cancelled. Undefined
   * until the operation is sent.
   */
  cancelRequest: (() => void) | undefined
}

export const isAwaited = ({ onResult }: Operation<never>): boolean => onResult !== undefined

export const cancel = (operation: Operation<never>): Effect.Effect<void> =>
  Effect.sync(() => {
    operation.onResult = undefined
    operation.cancelRequest?.()
  })

/**
 * Normally flushes at the end of the event loop tick, so that the operations of one tick share a request. A
 * single sequential caller gains nothing from that delay. So when the only operation in flight completes, any
 * operation that its callback starts is flushed immediately.
 */
export class BatchScheduler {
  /** Sends the pending operations. */
  readonly #flush: () => void
  readonly #hasPending: () => boolean
  readonly #requests = new Set<Fiber.Fiber<unknown, unknown>>()
  /** True while an `onExit` runs that `track` will follow with a flush. */
  #willFlushAfterExit = false

  constructor(flush: () => void, hasPending: () => boolean) {
    this.#flush = flush
    this.#hasPending = hasPending
  }

  /** Call this for the first operation of a tick. `defer` runs a task at the end of the tick. */
  scheduleFlush(defer: (task: () => void) => void): void {
    if (!this.#willFlushAfterExit) defer(this.#flush)
  }

  /** Tracks the `request` that carries `operations`, and calls `onExit` when it ends. */
  track<A, E>(
    request: Fiber.Fiber<A, E>,
    operations: ReadonlyArray<Operation<never>>,
    onExit: (exit: Exit.Exit<A, E>) => void
  ): void {
    const cancelRequest = () => {
      if (!operations.some(isAwaited)) request.interruptUnsafe()
    }
    for (const operation of operations) operation.cancelRequest = cancelRequest
    this.#requests.add(request)
    // Do not flush immediately after a request that completed synchronously: that could recurse without
    // limit.
    const isAsync = request.pollUnsafe() === undefined
    request.addObserver((exit) => {
      this.#requests.delete(request)
      const wasOnlyOperation =
        this.#requests.size === 0 && operations.length === 1 && !this.#hasPending()
      this.#willFlushAfterExit = wasOnlyOperation && isAsync
      onExit(exit)
      if (!this.#willFlushAfterExit) return
      this.#willFlushAfterExit = false
      this.#flush()
    })
  }

  readonly interruptAll: Effect.Effect<void> = Effect.suspend(() =>
    Fiber.interruptAll(this.#requests)
  )
}
