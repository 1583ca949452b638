/**
 * Retries optimistic work, and makes those that conflict take turns in the leader's queue (`reservations.ts`).
 * Transactions, validated writes, mutations and consumers all do so, and differ in the keys that they reserve.
 *
 * Turns are advisory: the commit alone keeps the work serializable.
 */
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import type * as Scope from "effect/Scope"
import {
  keysMax,
  leaseMaxMs,
  type TransactionHost
} from "../../../protocol/internal/transaction/protocol.ts"

export interface Queue {
  readonly reserve: TransactionHost["reserve"]
  readonly newName: Effect.Effect<string>
  /** One that disappears delays the others for at least this long. */
  readonly leaseMinMs: number
  /** Releases run there, so that no result waits for one. */
  readonly scope: Scope.Scope
}

/** Asks for another attempt. With `keys`, that first waits for its turn. */
export interface Retry {
  readonly keys?: ReadonlyArray<string> | undefined
}

/** One place in the queue. It costs no request until it is taken. */
export class Turn {
  conflicts = 0
  readonly #queue: Queue
  #name: string | undefined

  constructor(queue: Queue) {
    this.#queue = queue
  }

  get isTaken(): boolean {
    return this.#name !== undefined
  }

  /** Runs `attempt` until it returns its result, and releases the turn. `limit` may end a wait in the queue. */
  retry<A, E, R>(
    attempt: () => Effect.Effect<Effect.Effect<A, E> | Retry, E, R>,
    limit: (wait: Effect.Effect<void>) => Effect.Effect<void, E, R> = identity
  ): Effect.Effect<A, E, R> {
    const loop: Effect.Effect<A, E, R> = Effect.clockWith((clock) => {
      const startNanos = clock.monotonicTimeNanosUnsafe()
      return Effect.flatMap(attempt(), (next) => {
        if (Effect.isEffect(next)) return next as Effect.Effect<A, E>
        if (next.keys === undefined) return loop
        const attemptMs = Number(clock.monotonicTimeNanosUnsafe() - startNanos) / 1e6
        return Effect.andThen(limit(this.take(next.keys, attemptMs)), loop)
      })
    })
    return Effect.onExitPrimitive(loop, () =>
      this.isTaken ? (this.release as Effect.Effect<void>) : undefined
    )
  }

  /** Waits until `keys` are reserved. The lease must outlast the next attempt, which probably is as long as the last. */
  take(keys: ReadonlyArray<string>, lastAttemptMs = 0): Effect.Effect<void> {
    const { leaseMinMs, newName, reserve } = this.#queue
    const leaseMs = Math.min(leaseMinMs + 2 * lastAttemptMs, leaseMaxMs)
    return Effect.flatMap(this.#name ? Effect.succeed(this.#name) : newName, (transaction) => {
      this.#name = transaction
      return reserve({ transaction, keys: capped(keys), leaseMs })
    })
  }

  /** Waits for those that have reserved `keys`, and takes no place. */
  awaitOthers(keys: ReadonlyArray<string>): Effect.Effect<void> {
    return keys.length === 0 ? Effect.void : this.#queue.reserve({ keys: capped(keys), leaseMs: 0 })
  }

  readonly release: Effect.Effect<unknown> = Effect.suspend(() =>
    this.isTaken
      ? Effect.forkIn(this.take([]), this.#queue.scope, { startImmediately: true })
      : Effect.void
  )
}

export const capped = (keys: ReadonlyArray<string>) => [...new Set(keys)].slice(0, keysMax)
