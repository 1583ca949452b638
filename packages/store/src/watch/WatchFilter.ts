/**
 * Reads the `ChangeRing`, a node's buffer of recent changes, for one watcher, and turns the changes that
 * match its filter into events.
 *
 * The filter is tested on the document before and after each change, to decide whether the document entered
 * the watched set, changed in it or left it. Applying the events after a position to the set at that
 * position yields the current set (ST16). A position lies between two changes, and names the next one: its
 * log index and `op`, its number within that entry.
 *
 * **Gotchas**
 *
 * An expired document stays in the watched set until a log entry removes it, although reads already hide it.
 */
import { pageMax, pageMaxBytes } from "../command/Limits.ts"
import * as Matcher from "../filter/Matcher.ts"
import type { State } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import type { Document } from "../value/Value.ts"
import type { LogIndex } from "../value/LogIndex.ts"
import * as Work from "../Work.ts"
import type { Change, Dropped } from "./Change.ts"
import type { ChangeRing } from "./ChangeRing.ts"
import * as WatchPosition from "./WatchPosition.ts"

/** @category models */
export interface Watcher {
  readonly collection: string
  /** The log index of the collection's creation, which distinguishes it from others that had its name. */
  readonly uid: LogIndex
  readonly matches: (document: Document) => boolean
}

/** @category models */
export type Kind = "entered" | "changed" | "left"

/** One event. `next` is the position to resume from, and is the same on every node. @category models */
export interface WatchEvent {
  readonly kind: Kind
  readonly change: Change
  readonly next: WatchPosition.WatchPosition
}

/**
 * - `Seen`: zero or more events, in order, and the position to resume from (`next`). `done` means that the
 *   watcher has caught up with the state.
 * - `Dropped`: the collection was dropped. `seen` holds the events before that.
 * - `Forgotten`: the ring has evicted changes of the collection that the watcher has not read.
 *
 * @category models
 */
export type ReadResult =
  | {
      readonly _tag: "Seen"
      readonly seen: ReadonlyArray<WatchEvent>
      readonly next: WatchPosition.WatchPosition
      readonly done: boolean
    }
  | { readonly _tag: "Dropped"; readonly seen: ReadonlyArray<WatchEvent> }
  | { readonly _tag: "Forgotten" }

/** The limits of one call of `read`. @category configuration */
export interface ReadLimits {
  /** Changes scanned, in any collection. Default 1,000. */
  readonly changesMax: number
  /** Events returned. Default 1,000. */
  readonly seenMax: number
  /** The JSON size of the returned documents. The first event may exceed this. Default 768 KiB. */
  readonly bytesMax: number
}

/** @category configuration */
export const defaultLimits: ReadLimits = {
  changesMax: 1000,
  seenMax: pageMax,
  bytesMax: pageMaxBytes
}

/**
 * Classifies a change. Returns undefined if the document matches neither before nor after it.
 *
 * @category getters
 */
export const classify = (
  matches: Watcher["matches"],
  { after, before }: Pick<Change, "before" | "after">
): Kind | undefined => {
  const matchedBefore = before !== undefined && matches(before.document)
  return kindOf(matchedBefore, after !== undefined && matches(after.document))
}

const classifyInSteps = (matcher: Matcher.Matcher, { after, before }: Change) =>
  Work.andThen(before !== undefined && Matcher.test(matcher, before), (matchedBefore: boolean) =>
    Work.andThen(after !== undefined && Matcher.test(matcher, after), (matchesAfter: boolean) =>
      kindOf(matchedBefore, matchesAfter)
    )
  )

const kindOf = (matchedBefore: boolean, matchesAfter: boolean): Kind | undefined =>
  matchesAfter ? (matchedBefore ? "changed" : "entered") : matchedBefore ? "left" : undefined

/**
 * Returns the watcher's events from `from` up to the version of `state`, even if the ring is further ahead.
 *
 * @category getters
 */
export const read = (
  ring: ChangeRing,
  state: State,
  watcher: Watcher,
  from: WatchPosition.WatchPosition,
  limits: ReadLimits = defaultLimits
): ReadResult =>
  Work.finish(
    readInSteps(ring, state, { ...watcher, ...Matcher.of(watcher.matches) }, from, limits)
  )

/** Like `read`, with pauses (see `Work.ts`), during which the ring may change. @category getters */
export const readInSteps = Work.fn(function* (
  ring: ChangeRing,
  state: State,
  watcher: Watcher & Matcher.Matcher,
  from: WatchPosition.WatchPosition,
  limits: ReadLimits
): Work.Steps<ReadResult> {
  const sameName = Tree.get(state.collections, watcher.collection)
  const watched = sameName?.uid === watcher.uid ? sameName : undefined
  // If `from` is ahead of `state`, the watcher must not move back.
  const end = WatchPosition.later(from, WatchPosition.after(state.index))
  if (WatchPosition.isBefore(from, ring.oldest)) {
    if (watched === undefined) return { _tag: "Dropped", seen: [] }
    // The evicted changes do not matter if they were in other collections (DB32).
    if (watched.version < from.index) return { _tag: "Seen", seen: [], next: end, done: true }
    if (WatchPosition.isBefore(from, ring.oldestOf(watcher.collection)))
      return { _tag: "Forgotten" }
  }
  const seen: Array<WatchEvent> = []
  let bytes = 0
  for (let offset = ring.find(from), scanned = 0; offset < ring.length; offset += 1, scanned += 1) {
    const change = ring.at(offset)
    if (change.index > state.index) break
    if (scanned >= limits.changesMax) return endBefore(change, seen)
    if (!isInWatchedCollection(change, watcher)) continue
    if (change.kind === "dropped") return { _tag: "Dropped", seen }
    let kind = classifyInSteps(watcher, change)
    if (Work.isPaused(kind)) {
      kind = yield* Work.wait<Kind | undefined>(kind)
      // The ring may have evicted changes during the pause, which shifts the offsets.
      if (WatchPosition.isBefore(change, ring.oldest)) return endBefore(change, seen)
      offset = ring.find(change)
    }
    if (kind === undefined) continue
    bytes += (change.before?.bytes ?? 0) + (change.after?.bytes ?? 0)
    if (seen.length >= limits.seenMax) return endBefore(change, seen)
    if (seen.length > 0 && bytes > limits.bytesMax) return endBefore(change, seen)
    seen.push({ kind, change, next: positionAfter(ring, offset, watcher) })
  }
  // The scan does not find a drop that happened before `from`.
  if (watched === undefined) return { _tag: "Dropped", seen }
  return { _tag: "Seen", seen, next: end, done: true }
})

/**
 * Ends the result of `read` before `change`. Copies the position, so that a stalled watcher does not retain
 * the documents of the change.
 */
const endBefore = (
  { index, op }: Change | Dropped,
  seen: ReadonlyArray<WatchEvent>
): ReadResult => {
  // If `change` is in another collection, the last event's `next` may already be past it.
  const next = WatchPosition.later({ index, op }, seen.at(-1)?.next ?? { index, op })
  return { _tag: "Seen", seen, next, done: false }
}

/** Compares the name too, because collections created in the same entry share a `uid`. */
const isInWatchedCollection = ({ collection, uid }: Change | Dropped, watcher: Watcher) =>
  uid === watcher.uid && collection === watcher.collection

/**
 * The position of the collection's next change in the same entry, or else the start of the next entry. The
 * latter stays resumable after eviction, as long as the collection does not change.
 */
const positionAfter = (
  ring: ChangeRing,
  offset: number,
  watcher: Watcher
): WatchPosition.WatchPosition => {
  const { index } = ring.at(offset)
  for (let nextOffset = offset + 1; nextOffset < ring.length; nextOffset += 1) {
    const change = ring.at(nextOffset)
    if (change.index !== index) break
    if (isInWatchedCollection(change, watcher)) return { index, op: change.op }
  }
  return WatchPosition.after(index)
}
