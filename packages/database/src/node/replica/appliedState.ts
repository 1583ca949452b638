/** The latest state of this node's replica, the fibers that wait for a later one, and whether it may be served. */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import { empty, type State } from "@distri/store/state/State"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"

/** Holds the latest applied state. One fiber publishes states; all others read them or wait. */
export interface AppliedState {
  readonly state: Effect.Effect<State>
  /** Reads the state synchronously. */
  readonly current: () => State
  readonly publish: (state: State) => void
  /** Calls `subscriber` with the current state, and then with each published state. */
  readonly subscribe: (subscriber: (state: State) => void) => void
  /** Fails the caller, and all waits for entries not yet applied. If called twice, keeps the first reason. */
  readonly stop: (reason: Unavailable["reason"]) => Effect.Effect<never, Unavailable>
  /**
   * Like `stop`, but only until `acquit`, and the last state is not to be read either. `damage` says what is wrong
   * with it. If called twice, keeps the first.
   */
  readonly condemn: (damage: string) => void
  readonly acquit: () => void
  /** Undefined unless the replica is condemned. */
  readonly damage: () => string | undefined
  readonly awaitDamage: Effect.Effect<void>
  readonly awaitRepair: Effect.Effect<void>
  /** Fails with the reason of `stop`, or with `Behind` while the replica is condemned. */
  readonly ensureRunning: Effect.Effect<void, Unavailable>
  readonly isRunning: () => boolean
  /** Waits until all entries up to `index` are applied. */
  readonly awaitApplied: (index: number) => Effect.Effect<State, Unavailable>
}

/** A fiber that waits until `index` is applied. */
interface Waiter {
  readonly index: number
  readonly resume: (result: Effect.Effect<State, Unavailable>) => void
}

/** The reasons are a wire format. For this one, every release tries another node. */
const condemnedError = new Unavailable({ reason: "Behind" })

/** `onWait` is called whenever a fiber starts waiting for an index. */
export const makeAppliedState = Effect.fnUntraced(function* (
  onWait: () => void = () => {}
): Effect.fn.Return<AppliedState, never, Scope.Scope> {
  let current = empty
  const waiters = new Set<Waiter>()
  let stopped: Unavailable | undefined
  let damage: string | undefined
  const [isDamaged, isSound] = [Latch.makeUnsafe(false), Latch.makeUnsafe(true)]
  const refusal = () => stopped ?? (damage === undefined ? undefined : condemnedError)
  const subscribers = new Set<(state: State) => void>()

  const stop = (reason: Unavailable["reason"]): Effect.Effect<never, Unavailable> =>
    Effect.suspend(() => {
      const error = stopped ?? new Unavailable({ reason })
      stopped = error
      for (const { resume } of waiters) resume(Effect.fail(error))
      return Effect.fail(error)
    })
  yield* Effect.addFinalizer(() => Effect.ignore(stop("Stopping")))

  return {
    state: Effect.sync(() => current),
    current: () => current,
    publish: (state: State): void => {
      current = state
      for (const { index, resume } of waiters)
        if (index <= state.index) resume(Effect.succeed(state))
      for (const subscriber of subscribers) subscriber(state)
    },
    subscribe: (subscriber: (state: State) => void): void => {
      subscribers.add(subscriber)
      subscriber(current)
    },
    stop,
    condemn: (found: string) => {
      damage ??= found
      isSound.closeUnsafe()
      isDamaged.openUnsafe()
      for (const { index, resume } of waiters)
        if (index !== Infinity) resume(Effect.fail(condemnedError))
    },
    acquit: () => {
      damage = undefined
      isDamaged.closeUnsafe()
      isSound.openUnsafe()
    },
    damage: () => damage,
    awaitDamage: isDamaged.await,
    awaitRepair: isSound.await,
    ensureRunning: Effect.suspend(() => {
      const error = refusal()
      return error === undefined ? Effect.void : Effect.fail(error)
    }),
    isRunning: () => refusal() === undefined,
    // Checks and registers in one step: a fiber can be preempted between two steps, and would miss a state.
    awaitApplied: (index: number) =>
      Effect.callback<State, Unavailable>((resume) => {
        if (damage !== undefined && index !== Infinity) return resume(Effect.fail(condemnedError))
        if (current.index >= index) return resume(Effect.succeed(current))
        if (stopped !== undefined) return resume(Effect.fail(stopped))
        const waiter: Waiter = { index, resume: (exit) => waiters.delete(waiter) && resume(exit) }
        waiters.add(waiter)
        // A wait for `Infinity` ends only when the replica stops.
        if (index !== Infinity) onWait()
        return Effect.sync(() => waiters.delete(waiter))
      })
  }
})
