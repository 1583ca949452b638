/**
 * The replays that this node executes. One begins in one way only: this node applies a new claim of its own lease.
 * It is cut when the run has another claim, or the lease was not renewed in time.
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import type { Commit } from "../storage/groupCommit.ts"
import { leaseOf } from "./pure/Claim.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import type { Owner } from "./owner.ts"
import { play } from "./play.ts"
import { type Definition, describe, Replay } from "./replay.ts"
import type * as Store from "./store.ts"

interface Options {
  readonly owner: Owner
  readonly commit: Commit
  readonly ownership: Ownership
  readonly leaseMs: number
  /** Puts off what reads or runs user code, because changes arrive before their state is published. */
  readonly later: (task: () => void) => void
  /** `isOrphaned`: it has ended without giving up its claim. */
  readonly onEnd: (isOrphaned: boolean) => void
}

export type Replays = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (options: Options) {
  const { commit, later, leaseMs, onEnd, owner, ownership } = options
  /** Those that hold their claim, by their run. */
  const active = new Map<string, Replay>()
  const fibers = new Map<Replay, Fiber.Fiber<void>>()
  const hasActive = Latch.makeUnsafe()

  // A node that is cut off ends its activities when another may start them.
  yield* Effect.map(Effect.delay(hasActive.await, leaseMs / 10), () => {
    if (active.size === 0) hasActive.closeUnsafe()
    const lease = ownership.isLeaseLive() ? ownership.lease()!.id : undefined
    for (const replay of active.values()) if (leaseOf(replay.claim) !== lease) replay.cut()
  }).pipe(Effect.forever, Effect.forkScoped)

  ownership.onHold(() => active.forEach((replay) => replay.cut()))

  const start = (replay: Replay, isNew: boolean) => {
    hasActive.openUnsafe()
    const played = Effect.catchCause(play(owner, replay, isNew), (cause) =>
      Effect.logError(`${describe(replay.run)} has stopped, and is replayed`, cause)
    )
    const fiber = replay.definition.fork(played)
    fibers.set(replay, fiber)
    fiber.addObserver(() => {
      fibers.delete(replay)
      if (active.get(replay.run._id) === replay) active.delete(replay.run._id)
      onEnd(replay.run.claim === replay.claim)
    })
  }

  return {
    active: active as ReadonlyMap<string, Replay>,
    begin: (run: Store.Run, definition: Definition, isNew: boolean): void => {
      const replay = new Replay(run, definition, commit, ownership.lease()!.check)
      active.set(run._id, replay)
      later(() => start(replay, isNew))
    },
    ...makeListeners(active, later),
    /** Lets the running activities of a workflow end within `timeout`, and gives its runs back. */
    stop: Effect.fnUntraced(function* (workflow: string, timeout: Duration.Input) {
      const own = [...active.values()].filter(({ run }) => run.workflow === workflow)
      for (const replay of own) replay.halt()
      // Those that have not started do so now, and release their run.
      yield* Effect.callback<void>((resume) => later(() => resume(Effect.void)))
      const all = own.flatMap((replay) => fibers.get(replay) ?? [])
      const ended = Effect.interruptible(Fiber.awaitAll(all))
      yield* Effect.timeoutOption(ended, timeout)
      for (const replay of own) replay.cut()
      yield* Effect.timeoutOption(ended, "2 seconds")
    })
  }
})

const makeListeners = (active: Map<string, Replay>, later: Options["later"]) => ({
  /** `run` is undefined if it was deleted. */
  onRun: (id: string, run: Store.Run | undefined): void => {
    const replay = active.get(id)
    if (replay === undefined) return
    const { cancel } = replay.run
    replay.run = run ?? { ...replay.run, claim: null }
    if (replay.run.claim !== replay.claim) {
      active.delete(id)
      later(() => replay.cut())
    } else if (replay.run.cancel === "now" && cancel !== "now") later(() => replay.abort())
  },
  /** `id` is that of a signal, or of a child that has ended. */
  onArrival: (run: string, id: string): void => {
    const replay = active.get(run)
    if (replay?.missed.has(id) !== true) return
    replay.isWoken = true
    const name = replay.missed.get(id)
    later(() => replay.wake(id, name))
  },
  /** Changes were skipped. */
  onReset: (): void => {
    for (const replay of active.values()) later(() => replay.cut())
  }
})
