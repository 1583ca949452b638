import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import * as Matcher from "@distri/store/filter/Matcher"
import type { Stored } from "@distri/store/state/State"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import { ChangeRing, defaultLimits, type RingLimits } from "@distri/store/watch/ChangeRing"
import * as WatchPosition from "@distri/store/watch/WatchPosition"
import { Waiting, type Key } from "@distri/store/watch/Waiting"
import * as Work from "@distri/store/Work"
import type { Unavailable } from "../../log/ReplicatedLog.ts"
import * as Pacer from "./pacer.ts"

export type Changes = Effect.Success<ReturnType<typeof make>>

type Limits = { readonly [K in keyof RingLimits]?: RingLimits[K] | undefined }

/** What a watch waits for, and where it stands. */
export interface Interest {
  readonly watcher: Matcher.Matcher & { readonly uid: LogIndex }
  readonly keys: ReadonlyArray<Key>
  place: WatchPosition.WatchPosition
}

interface Waiter {
  readonly watch: Interest
  readonly wake: (news: Effect.Effect<void, Unavailable>) => void
}

/** The watches that wait for a change of one collection. */
interface Group {
  readonly uid: LogIndex
  readonly waiting: Waiting<Waiter>
  /** The first change that is not yet checked against all their filters, if there is one. */
  unchecked: WatchPosition.WatchPosition | undefined
}

/**
 * The last changes of this node, and the watches that have read them all. A change wakes only the watches
 * whose filters match it (LI14).
 *
 * Both `push` and `reset` come before the state that they lead to is published (ST16): a watcher
 * that sees a state finds all that led to it here, or learns that it is forgotten.
 */
export const make = Effect.fnUntraced(function* ({
  bytesMax = defaultLimits.bytesMax,
  changesMax = defaultLimits.changesMax,
  footprintMax
}: Limits = {}) {
  const pacer = yield* Pacer.make
  const fork = yield* FiberSet.makeRuntime()
  const ring = new ChangeRing({ bytesMax, changesMax, footprintMax })
  const groups = new Map<LogIndex, Group>()
  let stopped: Unavailable | undefined

  const check = (due: ReadonlyArray<Group>) => {
    for (const group of due) fork(pacer.run(() => wakeConcerned(ring, group)))
  }

  /** A watch that stops waiting moves past the changes that did not concern it: they may be forgotten. */
  const leave = (group: Group, waiter: Waiter): boolean => {
    if (!group.waiting.delete(waiter)) return false
    if (group.waiting.size === 0) groups.delete(group.uid)
    waiter.watch.place = WatchPosition.later(waiter.watch.place, group.unchecked ?? ring.end)
    return true
  }

  return {
    ring,
    pacer,
    /** All changes of the entry at `index`, in order. */
    push: (index: LogIndex, changes: ReadonlyArray<Change | Dropped>) => {
      ring.push(index, changes)
      if (groups.size === 0) return
      // All groups are marked before any watch wakes: a woken one may end the wait of another.
      const due: Array<Group> = []
      for (const { op, uid } of changes) {
        const group = groups.get(uid)
        if (group === undefined || group.unchecked !== undefined) continue
        group.unchecked = { index, op }
        due.push(group)
      }
      check(due)
    },
    /** The copy begins anew with the state after `index`. */
    reset: (index: LogIndex) => {
      const due = Array.from(groups.values()).filter(({ unchecked }) => unchecked === undefined)
      for (const group of due) group.unchecked = ring.end
      ring.reset(index)
      check(due)
    },
    /** Waits for a change that may concern `watch`, and moves its place up to that change. */
    changed: (watch: Interest): Effect.Effect<void, Unavailable> =>
      Effect.callback((resume) => {
        if (stopped !== undefined) return resume(Effect.fail(stopped))
        if (WatchPosition.isBefore(watch.place, ring.end)) return resume(Effect.void)
        const { uid } = watch.watcher
        const group = groups.get(uid) ?? { uid, waiting: new Waiting(), unchecked: undefined }
        const waiter: Waiter = { watch, wake: (news) => leave(group, waiter) && resume(news) }
        groups.set(uid, group)
        group.waiting.add(waiter, watch.keys)
        return Effect.sync(() => leave(group, waiter))
      }),
    /** Nothing more will come. Watches that wait fail with the reason. */
    stop: (why: Unavailable) => {
      stopped = why
      for (const { waiting } of groups.values())
        for (const { wake } of waiting.all()) wake(Effect.fail(why))
    }
  }
})

/** Goes through the unchecked changes of a group, and those that are pushed meanwhile. */
const wakeConcerned = Work.fn(function* (ring: ChangeRing, group: Group): Work.Steps<void> {
  const { uid, waiting } = group
  while (group.unchecked !== undefined && waiting.size > 0) {
    const { oldest } = ring
    const at = ring.find(group.unchecked)
    if (WatchPosition.isBefore(group.unchecked, oldest)) {
      yield* wakeBefore(oldest, waiting.all())
      group.unchecked = oldest
    } else if (at < ring.length) {
      const change = ring.at(at)
      const next = { index: change.index, op: change.op + 1 }
      if (change.uid === uid) yield* wakeFor(change, next, waiting)
      group.unchecked = next
      Work.spend(Work.entryCost)
      if (Work.isDue()) yield
    } else break
  }
  group.unchecked = undefined
})

function* wakeFor(
  change: Change | Dropped,
  next: WatchPosition.WatchPosition,
  waiting: Waiting<Waiter>
) {
  if (change.kind === "dropped") return yield* wakeBefore(next, waiting.all())
  for (const stored of [change.before, change.after])
    if (stored !== undefined)
      yield* wakeBefore(next, yield* Work.wait(waiting.candidates(stored)), stored)
}

/** Wakes the watches that stand before `place`; with `stored`, only those that may match it. */
function* wakeBefore(
  place: WatchPosition.WatchPosition,
  waiters: ReadonlyArray<Waiter>,
  stored?: Stored
) {
  for (const { wake, watch } of waiters) {
    Work.spend(1)
    if (
      WatchPosition.isBefore(watch.place, place) &&
      (stored === undefined || mayMatch(watch, stored))
    ) {
      Work.spend(wakeCost + (stored?.bytes ?? 0))
      wake(Effect.void)
    }
    if (Work.isDue()) yield
  }
}

/** A filter that takes longer than a step is left to its own watch, so that it delays no other. */
const mayMatch = ({ watcher }: Interest, stored: Stored) =>
  watcher.walks * stored.bytes > Work.stepCost || Matcher.test(watcher, stored) === true

/** A watch that is woken runs at once, up to the bytes of its answer. */
const wakeCost = Work.stepCost / 32
