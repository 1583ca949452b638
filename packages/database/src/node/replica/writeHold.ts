/**
 * Lets a node's background work, start and stop adapt to the hold of a move (PG100, PG110).
 *
 * A hold lasts until the node stops, unless the move is cancelled. So nothing waits for a write meanwhile, and only
 * `announce` logs it.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Hold from "@distri/store/apply/hold"
import type { ReplicaReader } from "./replica.ts"

type Host = Pick<ReplicaReader, "current" | "onState">

export const isHeld = (host: Pick<Host, "current"> | undefined): boolean =>
  host !== undefined && Hold.isHeld(host.current())

/** Calls `listener` when a hold begins or ends, and now if one is in force. */
export const onChange = (host: Host, listener: (isHeld: boolean) => void): void => {
  let wasHeld = false
  host.onState((state) => {
    if (Hold.isHeld(state) !== wasHeld) listener((wasHeld = !wasHeld))
  })
}

interface Watch {
  readonly held: Latch.Latch
  /** How many holds have ended since the first call of `watch`. */
  ended: number
}

const watches = new WeakMap<Host, Watch>()

/** One for each node, because a listener cannot be removed. */
export const watch = (host: Host): Readonly<Watch> => {
  const known = watches.get(host)
  if (known !== undefined) return known
  const own = { held: Latch.makeUnsafe(), ended: 0 }
  watches.set(host, own)
  onChange(host, (isOn) => {
    if (isOn) return void own.held.openUnsafe()
    own.ended += 1
    own.held.closeUnsafe()
  })
  return own
}

/** Ends `wait`, which only a write could end otherwise, once writes are held. */
export const untilHeld = <E, R>(
  host: Host,
  wait: Effect.Effect<unknown, E, R>
): Effect.Effect<unknown, E, R> =>
  // The latch opens in the fiber that applies the log.
  Effect.suspend(() =>
    Effect.raceFirst(wait, Effect.andThen(watch(host).held.await, Effect.yieldNow))
  )

/** Skips `effect`, such as a warning about a failed write, while writes are held. */
export const unlessHeld = <E, R>(
  host: Pick<Host, "current"> | undefined,
  effect: Effect.Effect<unknown, E, R>
): Effect.Effect<void, E, R> =>
  Effect.suspend(() => (isHeld(host) ? Effect.void : (effect as Effect.Effect<void, E, R>)))

/** Logs the beginning and the end of each hold. Call it after catching up, or it would log past holds too. */
export const announce = (host: Host, run: (log: Effect.Effect<void>) => void): void =>
  onChange(host, (isOn) =>
    run(
      isOn
        ? Effect.logWarning(
            'writes and background work are held for a move to PostgreSQL, and reads continue; "distri nodes" shows the next step'
          )
        : Effect.logInfo("the move is cancelled, so writes and background work continue")
    )
  )
