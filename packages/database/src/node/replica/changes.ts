/**
 * Buffers this node's recent changes, and wakes the watches that wait for new ones. A change wakes only the
 * watches whose filters may match it (LI14).
 *
 * Matching must not block the event loop. So it counts its cost with `Work.spend`, and yields when the budget
 * of a step is used up. `pacer.ts` resumes it.
 */
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type * as Scope from "effect/Scope"
import * as Matcher from "@distri/store/filter/Matcher"
import type { Stored } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import { ChangeRing, defaultLimits, type RingLimits } from "@distri/store/watch/ChangeRing"
import { WatcherIndex, type Key } from "@distri/store/watch/WatcherIndex"
import * as WatchPosition from "@distri/store/watch/WatchPosition"
import * as Work from "@distri/store/Work"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import * as Pacer from "../../caller/pacer.ts"

type Limits = { readonly [K in keyof RingLimits]?: RingLimits[K] | undefined }

/** The part of a watch that this file needs. */
export interface Subscription {
  /** The filter, and the `uid` of the watched collection: the log index at which it was created. */
  readonly watchFilter: Matcher.Matcher & { readonly uid: LogIndex }
  /** Field values that a document must have to match the filter. Waiting watches are indexed by them. */
  readonly keys: ReadonlyArray<Key>
  /** The next change to read: change number `op` of the log entry at `index`. */
  position: WatchPosition.WatchPosition
}

/** One pending call of `awaitChange`. */
interface Waiter {
  readonly watch: Subscription
  readonly wake: (result: Effect.Effect<void, Unavailable>) => void
}

/** The watches that wait for a change of one collection. */
interface WatchGroup {
  readonly uid: LogIndex
  readonly waiting: WatcherIndex<Waiter>
  /** The first change not yet matched against the watches. Set only until `wakeMatching` has caught up. */
  unchecked: WatchPosition.WatchPosition | undefined
}

export interface Changes {
  /** The buffer. When it is full, it evicts the oldest changes. */
  readonly ring: ChangeRing
  readonly pacer: Pacer.Pacer
  /** Adds all changes of the entry at `index`, in order. */
  readonly push: (index: LogIndex, changes: ReadonlyArray<Change | Dropped>) => void
  /** Empties the buffer when the replica is restored from the snapshot at `index`. */
  readonly reset: (...snapshot: Required<Parameters<ChangeRing["reset"]>>) => void
  /** Waits for a change that may match `watch`, and advances the watch up to that change. */
  readonly awaitChange: (watch: Subscription) => Effect.Effect<void, Unavailable>
  /** Fails all present and future waits. */
  readonly stop: (error: Unavailable) => void
}

/**
 * Both `push` and `reset` are called before readers can see the resulting state of the database (ST16). So a
 * watch that sees a state either finds all earlier changes in the buffer, or detects that they were evicted.
 */
export const make = Effect.fnUntraced(function* ({
  bytesMax = defaultLimits.bytesMax,
  changesMax = defaultLimits.changesMax,
  footprintMax
}: Limits = {}): Effect.fn.Return<Changes, never, Scope.Scope> {
  const pacer = yield* Pacer.make
  const fork = yield* FiberSet.makeRuntime()
  const ring = new ChangeRing({ bytesMax, changesMax, footprintMax })
  const groups = new Map<LogIndex, WatchGroup>()
  let stopped: Unavailable | undefined

  const forkMatching = (groupsToCheck: ReadonlyArray<WatchGroup>) => {
    for (const group of groupsToCheck) fork(pacer.run(() => wakeMatching(ring, group)))
  }

  /**
   * Returns whether the waiter was still waiting. Advances the watch past the changes that did not match, so
   * that their eviction cannot fail it.
   */
  const removeWaiter = (group: WatchGroup, waiter: Waiter): boolean => {
    if (!group.waiting.delete(waiter)) return false
    if (group.waiting.size === 0) groups.delete(group.uid)
    waiter.watch.position = WatchPosition.later(waiter.watch.position, group.unchecked ?? ring.end)
    return true
  }

  return {
    ring,
    pacer,
    push: (index: LogIndex, changes: ReadonlyArray<Change | Dropped>) => {
      ring.push(index, changes)
      if (groups.size === 0) return
      // Set `unchecked` in all groups first, because a woken watch may end the wait of another.
      const groupsToCheck: Array<WatchGroup> = []
      for (const { op, uid } of changes) {
        const group = groups.get(uid)
        if (group === undefined || group.unchecked !== undefined) continue
        group.unchecked = { index, op }
        groupsToCheck.push(group)
      }
      forkMatching(groupsToCheck)
    },
    reset: (index, collections) => {
      const groupsToCheck = Array.from(groups.values()).filter(
        ({ unchecked }) => unchecked === undefined
      )
      // After the reset, the old end counts as evicted, which wakes the watches behind the snapshot.
      for (const group of groupsToCheck) group.unchecked = ring.end
      ring.reset(index, collections)
      forkMatching(groupsToCheck)
    },
    awaitChange: (watch: Subscription): Effect.Effect<void, Unavailable> =>
      Effect.callback((resume) => {
        if (stopped !== undefined) return resume(Effect.fail(stopped))
        if (WatchPosition.isBefore(watch.position, ring.end)) return resume(Effect.void)
        const { uid } = watch.watchFilter
        const group = groups.get(uid) ?? { uid, waiting: new WatcherIndex(), unchecked: undefined }
        const waiter: Waiter = {
          watch,
          wake: (result) => removeWaiter(group, waiter) && resume(result)
        }
        groups.set(uid, group)
        group.waiting.add(waiter, watch.keys)
        return Effect.sync(() => removeWaiter(group, waiter))
      }),
    stop: (error: Unavailable) => {
      stopped = error
      for (const { waiting } of groups.values())
        for (const { wake } of waiting.all()) wake(Effect.fail(error))
    }
  }
})

/** Matches the group's unchecked changes against its watches, including changes pushed meanwhile. */
const wakeMatching = Work.fn(function* (ring: ChangeRing, group: WatchGroup): Work.Steps<void> {
  const { uid, waiting } = group
  while (group.unchecked !== undefined && waiting.size > 0) {
    const { oldest } = ring
    const offset = ring.find(group.unchecked)
    if (WatchPosition.isBefore(group.unchecked, oldest)) {
      // Unchecked changes were evicted, and they may have matched any watch.
      yield* wakeWatchesBehind(oldest, waiting.all())
      group.unchecked = oldest
    } else if (offset < ring.length) {
      const change = ring.at(offset)
      const next = { index: change.index, op: change.op + 1 }
      if (change.uid === uid) yield* wakeForChange(change, next, waiting)
      group.unchecked = next
      Work.spend(Work.entryCost)
      if (Work.shouldYield()) yield
    } else break
  }
  group.unchecked = undefined
})

/** Wakes the watches that `change` may match. Dropping the collection concerns all of them. */
function* wakeForChange(
  change: Change | Dropped,
  next: WatchPosition.WatchPosition,
  waiting: WatcherIndex<Waiter>
) {
  if (change.kind === "dropped") return yield* wakeWatchesBehind(next, waiting.all())
  for (const stored of [change.before, change.after])
    if (stored !== undefined)
      yield* wakeWatchesBehind(next, yield* Work.wait(waiting.candidates(stored)), stored)
}

/** Wakes the watches that are before `position` and, if the document `stored` is given, may match it. */
function* wakeWatchesBehind(
  position: WatchPosition.WatchPosition,
  waiters: ReadonlyArray<Waiter>,
  stored?: Stored
) {
  for (const { wake, watch } of waiters) {
    Work.spend(1)
    if (
      WatchPosition.isBefore(watch.position, position) &&
      (stored === undefined || mayMatch(watch, stored))
    ) {
      Work.spend(wakeCost + (stored?.bytes ?? 0))
      wake(Effect.void)
    }
    if (Work.shouldYield()) yield
  }
}

/**
 * Tests the filter if that fits into one step of work (see `pacer.ts`). Otherwise returns true, so that the
 * watch evaluates its expensive filter itself and delays no others. `walks` is the number of times that the
 * filter traverses a document.
 */
const mayMatch = ({ watchFilter }: Subscription, stored: Stored) =>
  watchFilter.walks * stored.bytes > Work.stepCost || Matcher.test(watchFilter, stored) === true

/** A woken watch runs synchronously until its reply is encoded, so waking counts as work. */
const wakeCost = Work.stepCost / 32
