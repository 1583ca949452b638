/**
 * Checks RA14 (Raft §7): a state machine restored from a snapshot equals one that applied every entry up to
 * the snapshot's index. Both must have the same digest (hash of the state), and in each session the same
 * last command and number of executed commands.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import { decodeCommand } from "../Command.ts"
import type { Invariant, StateMachineView } from "../Invariant.ts"

/**
 * The log indexes and sequence numbers of a session's commands that took effect (were not duplicates), in
 * order.
 */
interface ExecutedCommands {
  readonly indexes: Array<LogIndex>
  readonly seqs: Array<number>
}

export const snapshotEqualsReplay: Invariant = {
  rule: "RA14",
  title: "SnapshotEqualsReplay",
  on: ["Applied", "SnapshotInstalled", "Started"],
  make: () => {
    // The first node that applies an index supplies the expected state at that index.
    const expectedDigests = new Map<LogIndex, number>()
    const executedBySession = new Map<number, ExecutedCommands>()
    let highestApplied: LogIndex = 0
    return (_, event) => {
      if (event._tag === "SnapshotInstalled" || event._tag === "Started") {
        const { name, stateMachine } = event.node
        const expectedDigest = expectedDigests.get(stateMachine.appliedIndex)
        const problem =
          expectedDigest !== undefined && expectedDigest !== stateMachine.digest
            ? "the digest differs"
            : describeSessionMismatch(executedBySession, stateMachine)
        return problem === undefined
          ? undefined
          : `${name} restored the snapshot at ${stateMachine.appliedIndex}, and ${problem}`
      }
      if (event._tag !== "Applied" || event.entry.index <= highestApplied) return undefined
      const { entry, node, tookEffect } = event
      highestApplied = entry.index
      expectedDigests.set(entry.index, node.stateMachine.digest)
      if (tookEffect) recordCommand(executedBySession, entry.index, decodeCommand(entry.data))
      return undefined
    }
  }
}

const recordCommand = (
  executedBySession: Map<number, ExecutedCommands>,
  index: LogIndex,
  { session, seq }: { readonly session: number; readonly seq: number }
): void => {
  let commands = executedBySession.get(session)
  if (commands === undefined) executedBySession.set(session, (commands = { indexes: [], seqs: [] }))
  commands.indexes.push(index)
  commands.seqs.push(seq)
}

/** Describes the first session that differs, if any. */
const describeSessionMismatch = (
  executedBySession: ReadonlyMap<number, ExecutedCommands>,
  machine: StateMachineView
): string | undefined => {
  for (const [id, { indexes, seqs }] of executedBySession) {
    // Counts the commands up to the snapshot. Searches backwards, because snapshots are usually recent.
    let count = indexes.length
    while (count > 0 && indexes[count - 1]! > machine.appliedIndex) count--
    const restored = machine.session(id)
    if (
      (restored?.executedCount ?? 0) !== count ||
      (count > 0 && restored?.seq !== seqs[count - 1])
    ) {
      return `session ${id} is at ${restored?.seq} after ${restored?.executedCount} effects, not at ${seqs[count - 1]} after ${count}`
    }
  }
  return undefined
}
