/** Starts the suspects of this node one after the other, messages and jobs alike (`pure/Poison.ts`). */
import { CloudNode } from "@distri/core/CloudNode"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import * as Poison from "./pure/Poison.ts"

export interface Suspect extends Poison.History {
  /** The entity of a message, whose other messages it may need. */
  readonly entity?: string
  /** Stores a strike, and starts the suspect. False if it is gone. */
  readonly start: Effect.Effect<boolean>
  readonly ended: Effect.Effect<void>
  /** Takes the strikes back. */
  readonly acquit: Effect.Effect<void>
}

export type Trials = Effect.Success<ReturnType<typeof make>>

/** A trial waits at most this many leases for a node that is down. It may never return. */
const leasesWithoutToleranceMax = 6

export const make = Effect.fnUntraced(function* (leaseMs: number) {
  const { stats } = yield* CloudNode
  const waiting: Array<Suspect> = []
  const hasWaiting = Latch.makeUnsafe()
  const neighbours: Array<Effect.Effect<void>> = []
  const isOpen = Latch.makeUnsafe(true)
  let deciding: Suspect | undefined
  const reopen = Effect.suspend(() => {
    deciding = undefined
    return isOpen.open
  })

  // A trial may end this node, which must not be the one that completes the majority.
  const awaitTolerance = stats.pipe(
    Effect.repeat({
      until: ({ survives, voters }) => survives > 0 || voters.length < 3,
      schedule: Schedule.spaced("250 millis")
    }),
    Effect.timeoutOption(leasesWithoutToleranceMax * leaseMs)
  )

  const tryNext = Effect.gen(function* () {
    yield* Effect.timeoutOption(Effect.all(neighbours.splice(0)), leaseMs)
    const accused = waiting.findIndex(({ strikes }) => strikes > 0)
    const suspect = waiting.splice(Math.max(0, accused), 1)[0]!
    if (waiting.length === 0) hasWaiting.closeUnsafe()
    const windowMs = Poison.windowMsOf(suspect, waiting.length, leaseMs)
    if (suspect.strikes > 0) {
      deciding = suspect
      isOpen.closeUnsafe()
    }
    if (!(yield* suspect.start)) return
    const displaced = Effect.andThen(
      Effect.delay(reopen, Math.min(leaseMs, windowMs)),
      Effect.delay(hasWaiting.await, Math.max(0, windowMs - leaseMs))
    )
    yield* Effect.raceFirst(suspect.ended, displaced).pipe(
      Effect.timeoutOption(Poison.clearedAfterMs),
      Effect.ensuring(suspect.acquit)
    )
  }).pipe(Effect.ensuring(reopen))

  yield* Effect.gen(function* () {
    yield* hasWaiting.await
    yield* awaitTolerance
    while (waiting.length > 0) yield* tryNext
  }).pipe(Effect.forever, Effect.forkScoped)

  return {
    /** During a deciding trial, the only entities whose messages may start. */
    onlyEntities: () => deciding && new Set([deciding.entity ?? ""]),
    /** Waits until other work may start. */
    awaitOpen: isOpen.await,
    add: (suspect: Suspect): void => {
      waiting.push(suspect)
      hasWaiting.openUnsafe()
    },
    /** Lets work that was just restarted after one crash go first, so that no suspect is blamed for it. */
    yieldTo: (ended: Effect.Effect<void>): void => void neighbours.splice(0, 1, ended)
  }
})
