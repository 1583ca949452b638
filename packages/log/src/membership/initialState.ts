/**
 * Lets a new log start from a snapshot instead of an empty state, which is how a backup is restored.
 *
 * The log gets a new id, so it accepts neither the nodes nor the resume tokens of the original log. The id is
 * `<InitialState.id>+<restore time in ms>+<uuid>`, a stored and wire format. From it, a node can tell whether
 * another log was restored from the same backup, and whether that log replaces the node's own (BK3).
 */
import type { Entry } from "@distri/raft/Entry"
import type { Restored } from "@distri/raft/Restored"
import * as Effect from "effect/Effect"
import { LogId } from "../protocol/ReplicatedLog.ts"
import type { StoredSnapshot } from "../storage/LogStorage.ts"

export interface InitialState {
  /** Identifies the snapshot's content: equal snapshots have the same id. */
  readonly id: string
  /** The index and log time of the last entry that the snapshot covers. */
  readonly index: number
  readonly time: number
  /** Writes the snapshot to this node's storage. */
  readonly store: Effect.Effect<StoredSnapshot>
  /** The first entries of the new log. */
  readonly commands: ReadonlyArray<Uint8Array>
  /** Runs before `store`, and returns entries that follow `commands`. */
  readonly prepare?: Effect.Effect<ReadonlyArray<Uint8Array>>
}

export const newLogId = (uuid: string, initial: InitialState | undefined, nowMs: number): LogId =>
  LogId.make(initial === undefined ? uuid : `${initial.id}+${nowMs}+${uuid}`)

/** The id of the initial state that a log was restored from. Undefined if the log started empty. */
export const initialStateIdOf = (logId: string): string | undefined => /^(\w+)\+/.exec(logId)?.[1]

/** Whether `logId` is from a restore, and `otherLogId` is from an earlier restore or from none. */
export const replaces = (logId: string, otherLogId: string): boolean =>
  restoredAtMs(logId) > restoredAtMs(otherLogId)

const restoredAtMs = (logId: string) => Number(logId.split("+")[1] ?? -Infinity)

/** The error of a node whose log is replaced by that of the cloud at `address`. */
export const replacedError = (address: string): Error =>
  new Error(
    `the cloud at ${address} was restored from a backup, and the folder (data) of this node is from before that; to join it, move the folder away and restart this node. If it is a separate cloud, give it another name (cluster)`
  )

/** Stores the snapshot. Returns the Raft state to start from: the snapshot, then `commands`, committed. */
export const install = Effect.fnUntraced(function* (
  { commands, index, prepare, store: storeSnapshot, time }: InitialState,
  emptyState: Restored
): Effect.fn.Return<Restored> {
  const further = prepare === undefined ? [] : yield* prepare
  const stored = yield* storeSnapshot
  const { term } = emptyState.hardState
  const entries = [...commands, ...further].map((data, offset): Entry => ({
    kind: "command",
    term,
    index: index + 1 + offset,
    time,
    data
  }))
  return {
    hardState: { ...emptyState.hardState, commit: index + entries.length },
    snapshot: { ...emptyState.snapshot, ...stored, index, time },
    entries
  }
})
