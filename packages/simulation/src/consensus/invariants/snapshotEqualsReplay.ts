/**
 * Checks RA14 (Raft §7): a state machine restored from a snapshot equals one that applied every entry up to
 * the snapshot's index. Both must have the same digest (hash of the state) and the same last command in each
 * session.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import { decodeCommand } from "../Command.ts"
import type { Invariant, StateMachineView } from "../Invariant.ts"

/**
 * The log indexes and sequence numbers of a session's commands that took effect (were not duplicates), in
 * order.
 */
interface Effects {
  readonly indexes: Array<LogIndex>
  readonly seqs: Array<number>
}

export const snapshotEqualsReplay: Invariant = {
  rule: "RA14",
  title: "SnapshotEqualsReplay",
  on: ["Applied", "SnapshotInstalled", "Started"],
  make: () => {
    const digests = new Map<LogIndex, number>()
    const sessions = new Map<number, Effects>()
    let highestApplied: LogIndex = 0
    return (_, event) => {
      if (event._tag === "SnapshotInstalled" || event._tag === "Started") {
        const { name, machine } = event.node
        const digest = digests.get(machine.applied)
        const problem =
          digest !== undefined && digest !== machine.digest
            ? "the digest differs"
            : checkSessions(sessions, machine)
        return problem === undefined
          ? undefined
          : `${name} restored the snapshot at ${machine.applied}, and ${problem}`
      }
      if (event._tag !== "Applied" || event.entry.index <= highestApplied) return undefined
      const { entry, node, tookEffect } = event
      highestApplied = entry.index
      digests.set(entry.index, node.machine.digest)
      if (tookEffect) recordEffect(sessions, entry.index, decodeCommand(entry.data))
      return undefined
    }
  }
}

const recordEffect = (
  sessions: Map<number, Effects>,
  index: LogIndex,
  { session, seq }: { readonly session: number; readonly seq: number }
): void => {
  let effects = sessions.get(session)
  if (effects === undefined) sessions.set(session, (effects = { indexes: [], seqs: [] }))
  effects.indexes.push(index)
  effects.seqs.push(seq)
}

/** Describes the first session that differs. Searches backwards, because snapshots are usually recent. */
const checkSessions = (
  sessions: ReadonlyMap<number, Effects>,
  machine: StateMachineView
): string | undefined => {
  for (const [id, { indexes, seqs }] of sessions) {
    let count = indexes.length
    while (count > 0 && indexes[count - 1]! > machine.applied) count--
    const state = machine.session(id)
    if ((state?.effects ?? 0) !== count || (count > 0 && state?.seq !== seqs[count - 1])) {
      return `session ${id} is at ${state?.seq} after ${state?.effects} effects, not at ${seqs[count - 1]} after ${count}`
    }
  }
  return undefined
}
