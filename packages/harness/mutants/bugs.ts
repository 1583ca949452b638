/**
 * Deliberate bugs, as patches of the source. A test loads one with `withBugs.ts`, and expects a check to find it
 * (SIM8): if none does, the checks have a blind spot.
 *
 * Paths start at `packages`. The patches of all bugs must apply together, because `--break` may be repeated.
 *
 * A patch matches the source by its text. If you change a patched line, update the patch.
 */
import { keepBugs } from "./keepBugs.ts"
import { bug } from "./patch.ts"
import { queueBugs } from "./queueBugs.ts"
import { scheduleBugs } from "./scheduleBugs.ts"
import { storeBugs } from "./storeBugs.ts"
import { triggerBugs } from "./triggerBugs.ts"

/** In the consensus core. */
export const raftBugs = {
  /** Commits entries of earlier terms as soon as a majority has them (Raft figure 8). */
  commitEarlierTerms: bug("RA6", [
    "raft/src/replication/acknowledge.ts",
    "if (!state.log.maybeCommit(index, state.term)) return false",
    "state.log.commitTo(index)"
  ]),
  /** Gives a second vote in a term. */
  voteTwice: bug("RA8", [
    "raft/src/election/vote.ts",
    "const mayVote =",
    "const mayVote = true ||"
  ]),
  /** Acknowledges entries before they are durable. */
  answerAppendEarly: bug("RA11", [
    "raft/src/replication/follower.ts",
    "sendAfterPersist(response)",
    "send(response)"
  ]),
  /** Sends a vote before it is durable. */
  answerVoteEarly: bug("RA11", [
    "raft/src/election/vote.ts",
    "sendAfterPersist(response)",
    "send(response)"
  ]),
  /** Asks for votes before the candidate's new term is durable. */
  askVoteEarly: bug("RA11", [
    "raft/src/election/campaign.ts",
    "sendAfterPersist(request)",
    "send(request)"
  ]),
  /** Serves a linearizable read without asking a quorum. */
  readWithoutRound: bug("RA13", [
    "raft/src/reading/read.ts",
    "state.reads.add(read, ",
    "respondToRead(state, read, "
  ]),
  /** Serves a linearizable read before an entry of the current term is committed. */
  readBeforeOwnCommit: bug("RA13", [
    "raft/src/reading/read.ts",
    "if (hasCommitInTerm(state))",
    "if (true)"
  ]),
  /** Answers a follower's read at once, although the two are no quorum. */
  readWithAnyFollower: bug("RA19", ["raft/src/reading/read.ts", "voter === sender", "true"]),
  /** Accepts entries from the leader of an earlier term. */
  acceptStaleAppend: bug("RA3", [
    "raft/src/receive.ts",
    'if (message._tag === "App" || message._tag === "Heartbeat") {',
    `if (message._tag === "App") {
          if (state.role === "follower") onAppend(state, message)
        } else if (message._tag === "Heartbeat") {`
  ]),
  /** Counts learners as voters, for commits and in elections. */
  countLearners: bug("RA9", [
    "raft/src/progress/Tracker.ts",
    "({ id }) => voters.includes(id)",
    "({ id, isLearner }) => voters.includes(id) || isLearner"
  ]),
  /** Proposes a membership change before the previous one is applied. */
  changeWhilePending: bug("RA10", [
    "raft/src/replication/propose.ts",
    'return "ConfChangePending"',
    "return undefined"
  ]),
  /** Campaigns before a committed membership change is applied. */
  campaignUnapplied: bug("RA16", [
    "raft/src/election/campaign.ts",
    "if (state.log.hasUnappliedConfChange()) return",
    ""
  ]),
  /** Persists the old commit index instead of the one that arrived with the entries. */
  dropCommitFromBatch: bug("RA16", [
    "raft/src/storage/take.ts",
    "const { hardState } = state",
    `const { commit } = entries.length > 0 ? previous : state.hardState
        const hardState = { ...state.hardState, commit }`
  ]),
  /** Treats entries as durable after a write, although they were replaced during that write. */
  staleStorageAnswer: bug(
    "RA9",
    ["raft/src/log/Durability.ts", "Math.min(batch.lastIndex, lastIndex)", "batch.lastIndex"],
    [
      "raft/src/log/Durability.ts",
      "= oldest.lastIndex",
      "= Math.min(oldest.lastIndex, this.submittedIndex)"
    ]
  ),
  /** Votes for a candidate whose log is behind. */
  voteForStaleLog: bug("RA4", ["raft/src/election/vote.ts", "mayVote && isLogUpToDate", "mayVote"]),
  /** Truncates the log on every append, even without a conflict, so reordered messages lose entries. */
  truncateOnEveryAppend: bug(
    "RA7",
    ["raft/src/log/Log.ts", "matchCount < entries.length", "false"],
    ["raft/src/log/Log.ts", "matchCount === entries.length", "false"],
    ["raft/src/log/Log.ts", "firstNewIndex > this.commit", "true"]
  )
}

/** In the small shell that `simulate raft` puts around the core. */
export const shellBugs = {
  /** Does not read the vote back after a restart. */
  forgetVoteOnRestart: bug("RA8", [
    "simulation/test/consensus/Disk.ts",
    "hardState: this.hardState",
    "hardState: { ...this.hardState, vote: undefined }"
  ]),
  /** A node that lost its disk comes back under its old id. */
  memoryKeepsId: bug(
    "RA4",
    ["simulation/test/consensus/Process.ts", "this.incarnation++", ""],
    [
      "simulation/test/consensus/Process.ts",
      "makeDisk(undefined)",
      "makeDisk(cloud.bootstrapState)"
    ]
  ),
  /** Sends messages before the write that they depend on is synced. */
  answerBeforeSync: bug(
    "RA11",
    [
      "simulation/test/consensus/process/Writer.ts",
      "return this.process.sendAll(batch.afterPersist)",
      "return true"
    ],
    [
      "simulation/test/consensus/process/Writer.ts",
      "this.lastWrittenBatch = batch.batch",
      "this.lastWrittenBatch = batch.batch; if (!this.process.sendAll(batch.afterPersist)) return"
    ]
  ),
  /** Reports `Persisted` when the batch is written, not when it is synced. */
  persistedBeforeSync: bug("RA9", [
    "simulation/test/consensus/process/Writer.ts",
    "!batch.mustSync && areEarlierConfirmed",
    "true"
  ]),
  /** Catches up at once on all ticks that a paused process has missed. */
  catchUpMissedTicks: bug(
    "RA18",
    [
      "simulation/test/consensus/Process.ts",
      "for (const task of bufferedTasks)",
      'for (let tick = 0; tick < missedTicks; tick++) this.step({ _tag: "Ticked" }); for (const task of bufferedTasks)'
    ],
    ["simulation/test/consensus/Process.ts", "missedTicks > 0", "false"]
  ),
  /** Writes the entries of a batch without truncating the log first. */
  losesTruncation: bug("RA3", [
    "simulation/test/consensus/Disk.ts",
    "batch.truncateFrom !== undefined",
    "false"
  ]),
  /** Recovery keeps a partly written batch, with the first half of its entries. */
  acceptTornBatch: bug(
    "RA16",
    ["simulation/test/consensus/Disk.ts", "{ keepRatio }", "{ keepRatio, isTorn }"],
    [
      "simulation/test/consensus/Disk.ts",
      "this.unsyncedBatches.slice(0, survivorCount)",
      `this.unsyncedBatches.slice(0, survivorCount)
        const torn = isTorn && this.unsyncedBatches[survivorCount]
        if (torn) survivors.push({ ...torn, entries: torn.entries.slice(0, torn.entries.length >> 1) })`
    ]
  ),
  /** Acknowledges a command as soon as the leader has appended it. */
  acknowledgeBeforeCommit: bug("RA12", [
    "simulation/test/consensus/process/Requests.ts",
    "write: AppendedWrite): void {",
    'write: AppendedWrite): void { return write.request.sendReply({ _tag: "Done", result: 1, index })'
  ]),
  /** Leaves the sessions out of a snapshot. */
  snapshotWithoutSessions: bug(
    "RA14",
    [
      "simulation/test/consensus/process/Applier.ts",
      "import type { SnapshotData }",
      "import { emptySnapshotData }"
    ],
    [
      "simulation/test/consensus/process/Applier.ts",
      "process.stateMachine.snapshot()",
      "{ ...process.stateMachine.snapshot(), sessions: emptySnapshotData(0).sessions }"
    ]
  ),
  /** Serves a read without waiting until its read index is applied. */
  readBeforeApplied: bug("RA12", [
    "simulation/test/consensus/process/Requests.ts",
    "index <= stateMachine.appliedIndex",
    "true"
  ])
}

/** In the log and the database of a node. */
export const nodeBugs = {
  /** Reports a batch of entries as durable before it is written. */
  acknowledgeBeforeSync: bug("RL2", [
    "log/src/raft/groupCommit.ts",
    "andThen(write, acknowledge)",
    "andThen(acknowledge, write)"
  ]),
  /** Skips deduplication, so that a retried write is applied again. */
  skipSessions: bug("ST7", [
    "database/src/node/replica/replica.ts",
    "supported.push({ index, time, command })",
    'supported.push({ index, time, command: { ...command, sender: { _tag: "System" } } })'
  ]),
  /** Validates only the reads by id of a transaction, so that phantoms go unnoticed. */
  skipRangeChecks: bug("WR8", [
    "database/src/node/replica/replica.ts",
    "else decodedCommands.delete(data)",
    `else decodedCommands.delete(data)
        const { operation } = command
        const reads = operation.reads?.filter(({ filter }) => typeof filter._id === "string") ?? []
        if (operation._tag === "Batch") command = { ...command, operation: { ...operation, reads } }`
  ]),
  /** Serves a linearizable read from local state, without asking the leader for its commit index. */
  readLocally: bug("RL5", [
    "database/src/node/replica/readConsistency.ts",
    '"linearizable") return undefined',
    '"linearizable") return state'
  ]),
  /** Lets a read join a ReadIndex round that has already started. */
  joinRunningRound: bug("RL5", [
    "log/src/raft/readIndex.ts",
    "this.#queuedReads.add(read)",
    `if (this.#runningReads.size === 0) this.#queuedReads.add(read)
        else this.#runningReads.add(Object.assign(read, { minToken: this.#lastToken }))`
  ]),
  /** Adopts the states that it has computed as the leader of an earlier term. */
  adoptAfterNewTerm: bug("FN61", [
    "database/src/node/replica/speculation.ts",
    "this.#branch.tail !== this.#options.tail()",
    "this.#options.tail() !== undefined && this.#branch.tail !== this.#options.tail()"
  ]),
  /** Serves a session read from the state at the end of the leader's log. */
  readUncommitted: bug(
    "FN61",
    [
      "database/src/node/replica/speculation.ts",
      "discard(): void {",
      `get lastState() { return this.#branch?.applied.at(-1)?.state }
        discard(): void {`
    ],
    [
      "database/src/node/replica/readConsistency.ts",
      "state.index >= seen ? state",
      "state.index >= seen ? (replica.speculation.lastState ?? state)"
    ]
  ),
  /** Lets a leader with a bad disk keep its leadership. */
  keepLeading: bug("RL19", [
    "log/src/membership/healthMonitor.ts",
    "successors.length === 0",
    "true"
  ])
}

/** In the files of the log. */
export const storageBugs = {
  /** Recovery accepts a partly written record. */
  tornTailAccepted: bug("WA5", [
    "log/src/storage/pure/Record.ts",
    "|| !isIntact(bytes, position, salt, header)",
    `|| (!isIntact(bytes, position, salt, header) &&
          classifyEnd(bytes, position, salt, header)._tag !== "Torn")`
  ]),
  /** Recovery treats damage as the end of the log. */
  damageSkipped: bug(
    "WA6",
    ["log/src/storage/Recovery.ts", "if (!isValidEnd) return", "if (false) return"],
    [
      "log/src/storage/Recovery.ts",
      '_tag: "Loaded", segment',
      '_tag: "Loaded", segment, isValidEnd'
    ],
    [
      "log/src/storage/Recovery.ts",
      "active = outcome.segment",
      "active = outcome.segment; if (!outcome.isValidEnd) break"
    ]
  ),
  /** Never syncs a directory. */
  noDirectorySync: bug("WA9", [
    "log/src/storage/DiskStorage.ts",
    "disk: yield* Disk",
    "disk: { ...(yield* Disk), syncDirectory: () => Effect.void }"
  ]),
  /** Retries a failed sync once. Without `writeDurably`, the retry does not write again. */
  failedSyncRetried: bug("WA7", [
    "log/src/storage/DiskStorage.ts",
    "const { incarnation, names,",
    `const { open } = folder.disk
        const retrying = ({ writeDurably, ...file }) =>
          ({ ...file, sync: Effect.catchTag(file.sync, "DiskFailed", () => file.sync) })
        folder.disk = { ...folder.disk, open: (path, mode) => Effect.map(open(path, mode), retrying) }
        const { incarnation, names,`
  ])
}

/** Each leaves out a copy between a program and Distri. */
export const sharingBugs = {
  readNotCopied: bug(
    "FN20",
    ["functions/src/ownDecoder.ts", "copy(document)", "{ ...document }"],
    ["functions/src/ownDecoder.ts", "date(stored.getTime())", "stored"]
  ),
  writeNotCopied: bug("FN20", ["functions/src/transaction/Transaction.ts", "copy(given)", "given"]),
  payloadNotCopied: bug("FN20", [
    "functions/src/access/fresh.ts",
    `if (typeof value !== "object" || value === null) return`,
    "return"
  ]),
  userNotCopied: bug("FN20", [
    "functions/src/access/fresh.ts",
    "Context.add(context, user, value())",
    "Context.add(context, user, sent)"
  ]),
  liveResultNotCopied: bug("FN20", [
    "core/src/client/live/live.ts",
    "copy(shared)",
    "shared && { ...shared }"
  ])
}

/** Between a React page and the log. `react/test/model` finds them. */
export const pageBugs = {
  /** The gateway runs a call as the user of the connection, whoever has made it. */
  claimNotChecked: bug("UI5", [
    "gateway/src/websocket/proxy.ts",
    "yield* login.owns(claim)",
    "yield* login.owns({})"
  ]),
  /** The provider keeps its results when it gets another token. */
  resultsOutlastLogin: bug("UI3", [
    "react/src/Provider.ts",
    "[outbox, token, logins]",
    "[outbox, logins]"
  ]),
  /** The gateway runs a mutation without waiting for the one before it. */
  noChain: bug("UI6", ["gateway/src/websocket/proxy.ts", "login.inOrder(position, call)", "call"]),
  /** A node commits a mutation that a later one has overtaken. */
  noFence: bug(
    "UI6",
    ["functions/src/mutations/runMutation.ts", "Fence.next(known, position)", "[]"],
    ["functions/src/mutations/runMutation.ts", "Fence.next(slot.draft.state, position)", "[]"]
  ),
  /** The gateway gives each attempt of a call a new idempotency key. */
  keyNotForwarded: bug("FN5", ["gateway/src/websocket/proxy.ts", "...(sentKey &&", "...(false &&"]),
  /** An optimistic update is applied to a result that may have the write. */
  resultsNotHeld: bug("UI1", ["react/src/pure/Overlay.ts", 'isHeld ||= stage !== "queued"', ""]),
  /** The update of a refused write stays. */
  refusedWriteStays: bug("UI1", [
    "react/src/Store.ts",
    "this.#overlay.settle(write, mayBeWritten)",
    "this.#overlay.settle(write, true)"
  ]),
  /** `mutate` does not wait for the live results. */
  answerBeforeResults: bug("UI7", ["react/src/Store.ts", "Deferred.await(shown)", "Effect.void"])
}

/** In the claims of runs. `cluster/test/simulation` finds them. */
export const workflowBugs = {
  /** The owner of a shard takes a run from a node whose lease is live. */
  claimFromLiveOwner: bug("WF71", [
    "cluster/src/workflows/pure/Claim.ts",
    "!view.liveLeases.has(leaseOf(claim))",
    "true"
  ]),
  /** A node that claims a run replays it without its journal. */
  claimWithoutJournal: bug("WF70", ["cluster/src/workflows/play.ts", "if (!isNew)", "if (false)"]),
  /** No node takes a run whose owner has lost its lease. */
  claimOutlastsLease: bug("WF71", [
    "cluster/src/workflows/pure/Claim.ts",
    "if (!view.ownsShard) return false",
    "if (!view.ownsShard || claim !== null) return false"
  ])
}

const conversion = "cluster/src/runImport/conversion.ts"

/** In the import of old workflow runs. `cluster/test/import/simulation.ts` finds them. */
export const runImportBugs = {
  /** A run moves to the journal without the results of its activities. */
  moveWithoutResults: bug("WF42", [conversion, "[...activities, ", "["]),
  /** A run moves without the signals that it has got. */
  moveWithoutSignals: bug("WF42", [conversion, "...signals, ", ""])
}

/** In the log archive. */
export const archiveBugs = {
  /** Restores the end of the moment's segment. */
  replayWholeSegment: bug("CB10", [
    "features/src/backup/Replay.ts",
    "const state = run.found ?? run.state",
    "const state = run.state"
  ]),
  /** Collects writes for longer than may be lost. */
  shipLate: bug("CB2", [
    "features/src/backup/shipper.ts",
    "const waitMs = collectMs",
    "const waitMs = 3 * collectMs"
  ]),
  /** Takes a stale cloud for current once it has overtaken the stored version. */
  compareOnlyVersions: bug("CB25", [
    "features/src/backup/staleCheck.ts",
    "!(yield* isMissing(stored, own, starts, token))",
    "own.index >= stored.index"
  ]),
  /** Deletes the hour in which the oldest backup was taken. */
  rotateNeededLog: bug("CB7", [
    "features/src/backup/pure/Retention.ts",
    "hour < firstHour",
    "hour <= firstHour"
  ]),
  /** Takes a deposed leader's chain for the live one, because it has a higher number. */
  rankChainsByNumber: bug("CB29", [
    "features/src/backup/pure/LiveChain.ts",
    "b.era - a.era ||",
    "b.chain.number - a.chain.number ||"
  ])
}

export const bugs = {
  ...archiveBugs,
  ...raftBugs,
  ...shellBugs,
  ...nodeBugs,
  ...storageBugs,
  ...sharingBugs,
  ...pageBugs,
  ...queueBugs,
  ...scheduleBugs,
  ...keepBugs,
  ...triggerBugs,
  ...workflowBugs,
  ...runImportBugs,
  ...storeBugs
}

export type BugName = keyof typeof bugs

export const isBugName = (name: unknown): name is BugName =>
  typeof name === "string" && Object.hasOwn(bugs, name)
