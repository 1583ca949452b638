import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"

/** One operation of a caller. Several may travel in one request. */
export interface Operation<Answer> {
  /** Undefined once the caller has given up. */
  answer: ((answer: Answer) => void) | undefined
  /** Ends the request that carries it, if the callers of all its operations have given up. */
  abandon: (() => void) | undefined
}

export const isAwaited = ({ answer }: Operation<never>): boolean => answer !== undefined

export const giveUp = (operation: Operation<never>): Effect.Effect<void> =>
  Effect.sync(() => {
    operation.answer = undefined
    operation.abandon?.()
  })

/**
 * Decides when requests leave. The operations that begin in one turn travel together, so a request leaves
 * at the end of the turn. A caller that is alone has nothing to wait for: what it begins after its answer
 * leaves at once.
 */
export class BatchScheduler {
  /** Sends what has begun. */
  readonly #send: () => void
  readonly #hasBegun: () => boolean
  readonly #requests = new Set<Fiber.Fiber<unknown, unknown>>()
  #isAtOnce = false

  constructor(send: () => void, hasBegun: () => boolean) {
    this.#send = send
    this.#hasBegun = hasBegun
  }

  /** The first operation of a turn has begun. `soon` runs a task at the end of the turn. */
  begin(soon: (task: () => void) => void): void {
    if (!this.#isAtOnce) soon(this.#send)
  }

  /** `request` carries `operations`. `answer` tells them how it ended. */
  follow<A, E>(
    request: Fiber.Fiber<A, E>,
    operations: ReadonlyArray<Operation<never>>,
    answer: (exit: Exit.Exit<A, E>) => void
  ): void {
    const abandon = () => {
      if (!operations.some(isAwaited)) request.interruptUnsafe()
    }
    for (const operation of operations) operation.abandon = abandon
    this.#requests.add(request)
    // If requests fail at once, each would begin the next before it returns, without end.
    const hasWaited = request.pollUnsafe() === undefined
    request.addObserver((exit) => {
      this.#requests.delete(request)
      const isAlone = this.#requests.size === 0 && operations.length === 1 && !this.#hasBegun()
      this.#isAtOnce = isAlone && hasWaited
      answer(exit)
      if (!this.#isAtOnce) return
      this.#isAtOnce = false
      this.#send()
    })
  }

  readonly interruptAll: Effect.Effect<void> = Effect.suspend(() =>
    Fiber.interruptAll(this.#requests)
  )
}
