/**
 * The contract of an engine that keeps the documents too. `@distri/postgres` implements it.
 *
 * Such an engine applies a command when it appends it, so nodes read no entries. They get the changes, and states
 * whose collections have a base (`@distri/store/state/Base`). These states have no sessions and no keys, and their
 * language is at least 3.
 */
import type { Applied } from "@distri/store/apply/apply"
import type { LargeSearch } from "@distri/store/apply/Draft"
import type { Command, Mutation } from "@distri/store/command/Command"
import type { Result } from "@distri/store/command/Result"
import type { State } from "@distri/store/state/State"
import type { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import type { Change, Dropped } from "@distri/store/watch/Change"
import type { WatchPosition } from "@distri/store/watch/WatchPosition"
import type { Work } from "@distri/store/Work"
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type { Overloaded } from "@distri/rpc/request/RpcError"
import type { Unavailable } from "./ReplicatedLog.ts"

export interface Listener {
  readonly push: (index: LogIndex, changes: ReadonlyArray<Change | Dropped>) => void
  /** The changes up to `index` were skipped. */
  readonly reset: (index: LogIndex, collections: State["collections"]) => void
  /** Gets each state after its changes. */
  readonly publish: (state: State) => void
  /** Gets the writes by filter of this node that have examined many documents. */
  readonly searched?: ((search: LargeSearch, timeMs: number) => void) | undefined
}

/** Unless the list `isCut`, it has all changes up to `through`. A cut list has at least two. */
export type History =
  | {
      readonly _tag: "Changes"
      readonly changes: ReadonlyArray<Change | Dropped>
      readonly through: LogIndex
      readonly isCut: boolean
    }
  | { readonly _tag: "Pruned"; readonly oldest: LogIndex }

/** Runs work on one state, and loads what it needs. `begin` may be called several times. */
export type Run = <A>(begin: () => Work<A>) => Effect.Effect<A, Unavailable | Overloaded>

/** The part that one reader has in the memory for loaded documents. */
export interface Holding {
  /** Whether it may hold this much in all. */
  readonly fits: (bytes: number) => boolean
  /** For a reader that has dropped its documents: waits until it may hold any amount. */
  readonly awaitTurn: () => Effect.Effect<void>
  readonly release: () => void
}

export interface ReadMemory {
  /** For one run of a handler, which may keep all that it reads. */
  readonly hold: () => Holding
  /** Whether reads wait for memory. */
  readonly isShort: () => boolean
}

/** The next place in an engine's serial order. It is lost once another entry has taken that place. */
export interface ExternalSlot {
  /** Includes the uncommitted entries before the slot, and only their keys. */
  readonly before: State
  readonly time: LogTime
  /** Returns an `Exit` unless it has to load. It may guess that a new id or unique key is free. */
  readonly run: Run
  readonly isLost: () => boolean
  /**
   * Whether it was lost among other slots: to a later one, to the commit of earlier ones, or while callers wait. An
   * optimistic commit would then probably conflict.
   */
  readonly isOvertaken: () => boolean
  /**
   * Adds the entry to the next commit, or returns undefined. That commit fails if a guess was wrong, or if one of the
   * `mutations` already has an outcome. The effect returns whether the commit is known to have succeeded.
   */
  readonly append: (
    mutations: ReadonlyArray<Mutation>,
    applied: Applied
  ) => Effect.Effect<boolean> | undefined
  /** Whether `before` has committed, and all guesses were right. */
  readonly confirm: () => Effect.Effect<boolean>
}

export interface SerialOrder {
  /**
   * Waits for the commit in progress. The caller must use the slot before it pauses, or another may take it. While
   * `isBulk` returns true, later callers may come first. `hasLoaded`: the caller's last run has filled the cache.
   * With `keepsSlot`, the other callers wait for a limited time while this one loads documents.
   */
  readonly awaitSlot: (
    isBulk: () => boolean,
    hasLoaded: boolean,
    keepsSlot?: boolean
  ) => Effect.Effect<ExternalSlot | undefined>
  /** False if `awaitSlot` would return undefined at once. */
  readonly isOpen: () => boolean
  /** False for a while after a commit has failed for an idempotency key that had an outcome. */
  readonly guessesKeys: () => boolean
  /** The changes of the entries that have not committed. */
  readonly uncommittedChanges: () => ReadonlyArray<Change | Dropped>
}

export interface ExternalDocuments {
  /** The collections that the states hold whole, without a base. */
  readonly resident: ReadonlyArray<string>
  /** Fails if this node can no longer follow. */
  readonly follow: (listener: Listener) => Effect.Effect<never, Unavailable>
  /** Up to `max` changes of a collection, from a position on and not past the version `until`. */
  readonly history: (
    collection: string,
    from: WatchPosition,
    until: LogIndex,
    max: number
  ) => Effect.Effect<History, Unavailable>
  /** Whether the log has skipped this version, so that it can only be from a history that was lost, or from a copy. */
  readonly isLost?: (version: number) => boolean
  /** Takes the result of an entry that this node has appended. */
  readonly resultAt: (index: LogIndex) => Result | undefined
  /** Saves decoding bytes that are about to be appended. */
  readonly cacheDecoded: (data: Uint8Array, command: Command) => void
  readonly run: Run
  readonly memory?: ReadMemory
  /** Present if the node can commit entries that it has applied itself. */
  readonly serial?: SerialOrder
  /**
   * Begins to load what `likely` asks for first, so that this can share a round trip with a barrier. The result is
   * for one computation, on the same state or a later one.
   */
  readonly prefetch: (likely: () => unknown) => Run
  /** The latest results under these names of `State.keys`. */
  readonly recall: (names: ReadonlyArray<string>) => Effect.Effect<State["keys"], Unavailable>
  /** Whether a result is stored for the command's sender. */
  readonly isRetry?: (command: Command) => Effect.Effect<boolean, Unavailable>
  /** The whole database, with its sessions and keys, at a version that has every write acknowledged so far. */
  readonly backup: Stream.Stream<Uint8Array, Unavailable>
}
