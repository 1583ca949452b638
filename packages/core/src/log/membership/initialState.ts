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
import { LogId } from "../ReplicatedLog.ts"
import type { StoredSnapshot } from "../storage/LogStorage.ts"

export interface InitialState {
  /** Identifies the snapshot's content: equal snapshots have the same id. */
  readonly id: string
  /** The index and timestamp of the last entry that the snapshot covers. */
  readonly index: number
  readonly time: number
  /** Writes the snapshot to this node's storage. */
  readonly store: Effect.Effect<StoredSnapshot>
  /** The first entries of the new log. */
  readonly commands: ReadonlyArray<Uint8Array>
}

export const newLogId = (uuid: string, initial: InitialState | undefined, nowMs: number): LogId =>
  LogId.make(initial === undefined ? uuid : `${initial.id}+${nowMs}+${uuid}`)

/** The id of the initial state that `log` was restored from. Undefined if the log started empty. */
export const initialStateOf = (log: string): string | undefined => /^(\w+)\+/.exec(log)?.[1]

/** Whether the log id `log` is from a restore, and `other` is from an earlier restore or from none. */
export const replaces = (log: string, other: string): boolean =>
  restoredAtMs(log) > restoredAtMs(other)

const restoredAtMs = (log: string) => Number(log.split("+")[1] ?? -Infinity)

export const replacedError = (address: string): Error =>
  new Error(
    `the cloud at ${address} was restored from a backup, and the folder (data) of this node is from before that; to join it, move the folder away and restart this node. If it is a separate cloud, give it another name (cluster)`
  )

/** Stores the snapshot, and adds it and `commands` to the Raft bootstrap state `empty`, as committed. */
export const install = Effect.fnUntraced(function* (
  { commands, index, store, time }: InitialState,
  empty: Restored
): Effect.fn.Return<Restored> {
  const stored = yield* store
  const { term } = empty.hardState
  const entries = commands.map((data, at): Entry => ({
    kind: "command",
    term,
    index: index + 1 + at,
    time,
    data
  }))
  return {
    hardState: { ...empty.hardState, commit: index + entries.length },
    snapshot: { ...empty.snapshot, ...stored, index, time },
    entries
  }
})
