/**
 * Encodes pagination cursors, and pins the states that snapshot cursors read.
 *
 * A cursor is an opaque string that identifies a query and a position in its results. A snapshot cursor
 * also refers to an immutable state of the database that one node pins (keeps in memory), so that all pages
 * show the same version.
 */
import * as Base64Url from "effect/encoding/Base64Url"
import * as Schema from "effect/Schema"
import type { DecodedCursor } from "@distri/store/query/Query"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import * as Canonical from "@distri/store/value/Canonical"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Packed from "@distri/store/value/Packed"
import type { Value } from "@distri/store/value/Value"
import type { Change, Dropped } from "@distri/store/watch/Change"

/** The maximum number of open cursors on a node, even if they share states. */
const cursorsMax = 10_000
/** How long a cursor may be idle between two pages. */
const idleMs = 60_000
/** The maximum lifetime of a cursor. */
const lifetimeMs = 600_000

const defaultEviction = {
  /** The maximum number of states that a node pins. Each keeps old documents in memory. */
  statesMax: 64,
  /** A state that was not read for this long may be evicted to make room for another. */
  evictAfterMs: 5000
}

interface PinnedState {
  readonly state: State
  /** The value of `replacedBytes` when the state was pinned. The growth since then is its stale bytes. */
  readonly replacedBytesAtPin: number
  readonly cursorIds: Set<string>
  usedAtMs: number
}

interface OpenCursor {
  readonly pinned: PinnedState
  readonly openedAtMs: number
  usedAtMs: number
}

export interface SnapshotCursors {
  /** Pins `state` for the cursor `id`. Returns false if there is no room. */
  readonly open: (id: string, state: State, nowMs: number) => boolean
  /** Returns the cursor's state and resets its idle timer. Undefined if it is closed or has expired. */
  readonly get: (id: string, nowMs: number) => State | undefined
  readonly close: (id: string) => void
  /** Closes expired cursors. */
  readonly sweep: (nowMs: number) => void
  /** Must receive all changes of the database. Counts their stale bytes, and evicts states (see `make`). */
  readonly recordChanges: (changes: ReadonlyArray<Change | Dropped>) => void
  /**
   * Closes all cursors when the database is restored from the log's snapshot, because the pinned states share
   * no memory with the new state.
   */
  readonly clear: () => void
}

/**
 * Cursors on the same state share it. Evicting a state closes its cursors. A state is evicted:
 *
 * - when its stale bytes (the documents replaced or deleted since it was pinned) exceed `staleBytesMax`;
 * - to make room for a new cursor, but only after `evictAfterMs` without a read. If a state in use were
 *   evicted, its reader would open a new cursor, which would evict the next state.
 */
export const make = (staleBytesMax: number, eviction = defaultEviction): SnapshotCursors => {
  const cursors = new Map<string, OpenCursor>()
  // In LRU order: `touch` reinserts a state at the end.
  const states = new Map<State, PinnedState>()
  /** Total bytes of documents replaced or deleted so far. */
  let replacedBytes = 0
  /** No state exceeds `staleBytesMax` until `replacedBytes` passes this value. */
  let evictAtBytes = Infinity

  const close = (id: string) => {
    const pinned = cursors.get(id)?.pinned
    if (pinned === undefined) return
    cursors.delete(id)
    pinned.cursorIds.delete(id)
    if (pinned.cursorIds.size === 0) states.delete(pinned.state)
  }
  const sweep = (nowMs: number) => {
    for (const [id, cursor] of cursors) if (isExpired(cursor, nowMs)) close(id)
  }
  const evictStale = () => {
    evictAtBytes = Infinity
    for (const { cursorIds, replacedBytesAtPin } of states.values()) {
      const limitBytes = replacedBytesAtPin + staleBytesMax
      if (replacedBytes <= limitBytes) evictAtBytes = Math.min(evictAtBytes, limitBytes)
      else for (const id of cursorIds) close(id)
    }
  }
  /** Evicts idle states if needed. Returns whether another cursor on `state` fits. */
  const makeRoom = (state: State, nowMs: number): boolean => {
    const isFull = () =>
      cursors.size >= cursorsMax || (!states.has(state) && states.size >= eviction.statesMax)
    if (!isFull()) return true
    sweep(nowMs)
    for (const { cursorIds, usedAtMs } of states.values()) {
      if (!isFull()) return true
      if (nowMs - usedAtMs <= eviction.evictAfterMs) return false
      for (const id of cursorIds) close(id)
    }
    return !isFull()
  }
  return {
    sweep,
    open: (id: string, state: State, nowMs: number): boolean => {
      if (!makeRoom(state, nowMs)) return false
      const pinned = states.get(state) ?? makePinnedState(state, replacedBytes, nowMs)
      evictAtBytes = Math.min(evictAtBytes, pinned.replacedBytesAtPin + staleBytesMax)
      pinned.cursorIds.add(id)
      touch(states, pinned, nowMs)
      cursors.set(id, { pinned, openedAtMs: nowMs, usedAtMs: nowMs })
      return true
    },
    get: (id: string, nowMs: number): State | undefined => {
      const cursor = cursors.get(id)
      if (cursor === undefined || isExpired(cursor, nowMs)) return undefined
      cursor.usedAtMs = nowMs
      touch(states, cursor.pinned, nowMs)
      return cursor.pinned.state
    },
    close,
    recordChanges: (changes: ReadonlyArray<Change | Dropped>) => {
      for (const change of changes)
        replacedBytes +=
          change.kind === "dropped" ? droppedBytes(change, states) : (change.before?.bytes ?? 0)
      if (replacedBytes > evictAtBytes) evictStale()
    },
    clear: () => {
      cursors.clear()
      states.clear()
    }
  }
}

/** Marks `pinned` as the most recently used of `states`. */
const touch = (states: Map<State, PinnedState>, pinned: PinnedState, nowMs: number) => {
  pinned.usedAtMs = nowMs
  states.delete(pinned.state)
  states.set(pinned.state, pinned)
}

const makePinnedState = (
  state: State,
  replacedBytesAtPin: number,
  usedAtMs: number
): PinnedState => ({
  state,
  replacedBytesAtPin,
  cursorIds: new Set(),
  usedAtMs
})

/**
 * The largest size that the dropped collection has in any pinned state. `uid` tells it apart from other
 * collections that had the same name.
 */
const droppedBytes = ({ collection, uid }: Dropped, states: ReadonlyMap<State, PinnedState>) => {
  let largest = 0
  for (const { collections } of states.keys()) {
    const pinnedCollection = Tree.get(collections, collection)
    if (pinnedCollection?.uid === uid) largest = Math.max(largest, pinnedCollection.bytes)
  }
  return largest
}

const isExpired = ({ openedAtMs, usedAtMs }: OpenCursor, nowMs: number) =>
  nowMs - usedAtMs > idleMs || nowMs - openedAtMs > lifetimeMs

/** Identifies a state that a node has pinned for a cursor. */
export interface Pin {
  /** The address of that node. */
  readonly home: string
  readonly id: string
}

export interface Cursor {
  /** Where the next page begins. */
  readonly resume: DecodedCursor
  /** Only in a snapshot cursor. */
  readonly pin?: Pin
}

/**
 * The wire format of a cursor.
 *
 * - `check`: see `checksumOf`.
 * - `uid`: the log index at which the collection was created.
 * - `query`: a hash of the query.
 * - `id`, `values`: the id and the sort values of the document after which the next page begins.
 * - `home`, `pin`: the `Pin` of a snapshot cursor.
 */
const EncodedCursor = Schema.Struct({
  check: Schema.Number,
  uid: LogIndex,
  query: Schema.Number,
  id: Schema.String,
  values: Schema.Array(Schema.Any),
  home: Schema.optionalKey(Schema.String),
  pin: Schema.optionalKey(Schema.String)
})
const decodeFields = Schema.decodeUnknownResult(EncodedCursor)

/**
 * Detects a cursor that was altered or comes from another cloud. It need not be cryptographic: a forged
 * cursor only starts the read at another position, which the caller may do anyway.
 */
const checksumOf = (cluster: string, fields: { readonly [field: string]: Value }) => {
  const canonical = Canonical.of(fields)
  return Fingerprint.of(`${cluster} ${canonical._tag === "Canonical" ? canonical.text : ""}`)
}

export const encode = (cluster: string, { pin, resume }: Cursor): string => {
  const { position, query, uid } = resume
  const fields = {
    uid,
    query,
    id: position.id,
    values: position.values,
    ...(pin !== undefined && { home: pin.home, pin: pin.id })
  }
  return Base64Url.encode(Packed.encode({ ...fields, check: checksumOf(cluster, fields) }))
}

/** Returns `undefined` if the string is not a cursor of this cloud. */
export const decode = (cluster: string, text: string): Cursor | undefined => {
  const bytes = Base64Url.decode(text)
  const value = bytes._tag === "Success" ? Packed.decode(bytes.success) : undefined
  const parsed = value?._tag === "Value" ? decodeFields(value.value) : undefined
  if (parsed?._tag !== "Success") return undefined
  const { check, ...fields } = parsed.success
  if (check !== checksumOf(cluster, fields)) return undefined
  const { home, id, pin, query, uid, values } = fields
  return {
    resume: { uid, query, position: { values, id } },
    ...(home !== undefined && pin !== undefined && { pin: { home, id: pin } })
  }
}
