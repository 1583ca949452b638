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
  sharedPrefix,
  type PreviewHost
} from "../../protocol/transactionRequests.ts"

export interface Queue {
  readonly reserve: PreviewHost["reserve"]
  readonly newName: Effect.Effect<string>
  /** One that disappears delays the others for at least this long. */
  readonly leaseMinMs: number
  /** Releases run there, so that no result waits for one. */
  readonly scope: Scope.Scope
  /** Tells all nodes about the reservations of some turns. Empty `keys` withdraw an announcement. */
  readonly announcer?: {
    readonly isAnnounced: (turn: Turn) => boolean
    readonly announce: (name: string, keys: ReadonlyArray<string>) => void
  }
}

/** Asks for another attempt. With `keys`, that first waits for its turn. */
export interface Retry {
  readonly keys?: ReadonlyArray<string> | undefined
}

const none: ReadonlyArray<string> = []

/** One place in the queue. It costs no request until it is taken. */
export class Turn {
  conflicts = 0
  /** The keys that it has reserved, or waits for. */
  keys: ReadonlyArray<string> = none
  /** The keys that its conflicts so far call for. */
  contested: ReadonlyArray<string> = none
  readonly #queue: Queue
  #name: string | undefined
  #isShared = false

  constructor(queue: Queue) {
    this.#queue = queue
  }

  get isTaken(): boolean {
    return this.#name !== undefined
  }

  get isExclusive(): boolean {
    return this.keys.length > 0 && !this.#isShared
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

  /**
   * Goes to the end of the queue, and waits until `keys` are reserved. The lease must outlast the next attempt, which
   * probably is as long as the last.
   */
  take(keys: ReadonlyArray<string>, lastAttemptMs = 0): Effect.Effect<void> {
    return this.#reserve(keys, /* isShared */ false, lastAttemptMs)
  }

  /** Like `take`, for work that only has to write `keys`, and so may run beside other such work. */
  share(keys: ReadonlyArray<string>): Effect.Effect<void> {
    return this.#reserve(keys, /* isShared */ true, 0)
  }

  #reserve(given: ReadonlyArray<string>, isShared: boolean, lastAttemptMs: number) {
    const { announcer, leaseMinMs, newName, reserve } = this.#queue
    const leaseMs = Math.min(leaseMinMs + 2 * lastAttemptMs, leaseMaxMs)
    const keys = capped(given)
    return Effect.flatMap(this.#name ? Effect.succeed(this.#name) : newName, (name) => {
      const nameIf = (shared: boolean) => (shared ? sharedPrefix + name : name)
      let reserving = reserve({ transaction: nameIf(isShared), keys, leaseMs })
      // Otherwise it would wait for its own reservation of the other kind.
      if (this.keys.length > 0 && isShared !== this.#isShared)
        reserving = Effect.andThen(
          reserve({ transaction: nameIf(!isShared), keys: [], leaseMs }),
          reserving
        )
      this.#name = name
      this.#isShared = isShared
      this.keys = keys
      if (!announcer?.isAnnounced(this)) return reserving
      announcer.announce(name, isShared ? [] : keys)
      if (!this.isExclusive) return reserving
      // An announcement may expire during a long wait.
      return Effect.map(reserving, () => announcer.announce(name, keys))
    })
  }

  /** Waits for the current turns of those that have reserved `keys`, and takes no place. */
  awaitOthers(keys: ReadonlyArray<string>): Effect.Effect<void> {
    const { leaseMinMs: leaseMs, reserve } = this.#queue
    return keys.length === 0 ? Effect.void : reserve({ keys: capped(keys), leaseMs })
  }

  readonly release: Effect.Effect<unknown> = Effect.suspend(() =>
    this.isTaken
      ? Effect.forkIn(this.#reserve([], this.#isShared, 0), this.#queue.scope, {
          startImmediately: true
        })
      : Effect.void
  )
}

const capped = (keys: ReadonlyArray<string>) => [...new Set(keys)].slice(0, keysMax)
