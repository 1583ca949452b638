/**
 * Handles the `Applied` event, with which the calling code reports the entries that it has applied. A
 * membership change takes effect when it is applied, not when it is appended. This is safe because only one
 * change is pending at a time (RA10), and a node does not campaign until it has applied the committed
 * changes (RA16).
 */
import { becomeFollower } from "../election/roles.ts"
import { entryBytes } from "../Entry.ts"
import { invariant } from "../invariant.ts"
import type { LogIndex } from "../LogIndex.ts"
import { advanceCommit } from "../replication/acknowledge.ts"
import { proposeLeaveJoint } from "../replication/propose.ts"
import { broadcastAppend, sendAppend } from "../replication/send.ts"
import type { State } from "../State.ts"
import { applyChange } from "./change.ts"
import { decodeChange } from "./ConfChangeCodec.ts"
import { type Configuration, isVoter } from "./Configuration.ts"

export const onApplied = (state: State, index: LogIndex): void => {
  const { log } = state
  // `handedOut` is the last index that the caller was given to apply: `applying` in etcd.
  invariant(index <= log.handedOut, "RA7: applied <= handedOut")
  // Skips entries, membership changes included, that a received snapshot has replaced in the meantime.
  const startIndex = Math.max(log.applied + 1, log.firstIndex)
  for (let entryIndex = startIndex; entryIndex <= index; entryIndex++) {
    const entry = log.entry(entryIndex)
    invariant(entry !== undefined, "RA7: an entry is kept until it is applied")
    if (entry.kind === "confChange") applyConfChange(state, entry.data)
    // The leader's own entries count toward `uncommittedMaxBytes` until they are applied.
    if (entry.term === state.term && state.role === "leader") {
      state.uncommittedBytes -= entryBytes(entry)
    }
  }
  log.appliedTo(index)
  // Does nothing unless the configuration is joint and ends automatically (`autoLeave`).
  proposeLeaveJoint(state)
}

const applyConfChange = (state: State, data: Uint8Array): void => {
  const change = decodeChange(data)
  invariant(change !== undefined, "RA10: a change of membership in the log is well formed")
  // Adding a node to an empty configuration would make it the only voter of a separate cluster.
  invariant(
    state.configuration.voters.length > 0,
    "RA10: a node that applies a change knows the voters"
  )
  const configurationOrError = applyChange(state.configuration, change)
  invariant(
    typeof configurationOrError !== "string",
    `RA10: a committed membership change is valid for the configuration: ${configurationOrError}`
  )
  activateConfiguration(state, configurationOrError)
}

const activateConfiguration = (state: State, configuration: Configuration): void => {
  state.tracker.reconfigure(configuration, state.log.lastIndex)
  if (state.role !== "leader") return
  const self = state.tracker.get(state.id)
  const isRemovedOrDemoted = self === undefined || self.isLearner
  if (isRemovedOrDemoted) {
    if (state.config.stepDownOnRemoval) becomeFollower(state, state.term, undefined)
    return
  }
  // A smaller quorum may advance the commit index, and a new member needs its first message.
  if (advanceCommit(state)) {
    broadcastAppend(state)
  } else {
    const sendIfEmpty = false
    for (const progress of state.tracker.progress) {
      if (progress.id !== state.id) sendAppend(state, progress, sendIfEmpty)
    }
  }
  // Aborts a leadership transfer to a node that is no longer a voter.
  if (state.transferee !== undefined && !isVoter(configuration, state.transferee)) {
    state.transferee = undefined
  }
}
