/**
 * Deliberate bugs for mutation testing: if no seed detects one, the simulator has a blind spot. The flags
 * here affect the simulated I/O code. Those for the Raft algorithm itself are in `RaftConfig.injectedBugs`.
 */
import type { RaftConfig } from "@distri/raft/RaftConfig"

type RaftBugs = NonNullable<RaftConfig["injectedBugs"]>

/** Bugs in the I/O code around the Raft core, each with the id of the rule that it violates. */
export interface IoBugs {
  /** RA8: the vote is not read back after a restart. */
  readonly forgetVoteOnRestart?: boolean
  /** RA4: a node that lost its disk comes back under its old id. */
  readonly memoryKeepsId?: boolean
  /** RA11: sends messages before the disk write (`Batch`) that they depend on is synced. */
  readonly answerBeforeSync?: boolean
  /** RA9: reports `Persisted` to the core when the batch is written, not when it is synced. */
  readonly persistedBeforeSync?: boolean
  /** RA18: ticks that a paused process missed are caught up all at once. */
  readonly catchUpMissedTicks?: boolean
  /** RA3: writes the entries of a batch without truncating the log first. */
  readonly losesTruncation?: boolean
  /** RA16: recovery accepts a partly written batch. */
  readonly acceptTornBatch?: boolean
  /** RA12: acknowledges a command as soon as the leader has appended it. */
  readonly acknowledgeBeforeCommit?: boolean
  /** RA14: a snapshot leaves out the sessions. */
  readonly snapshotWithoutSessions?: boolean
  /** RA12: serves a read without waiting until its read index is applied. */
  readonly readBeforeApplied?: boolean
}

export type InjectedBugs = RaftBugs & IoBugs

/** Maps each flag to the SPEC rule that it violates. */
export const ruleByBug: Record<keyof InjectedBugs, string> = {
  commitEarlierTerms: "RA6",
  voteTwice: "RA8",
  answerAppendEarly: "RA11",
  answerVoteEarly: "RA11",
  askVoteEarly: "RA11",
  readWithoutRound: "RA13",
  readBeforeOwnCommit: "RA13",
  acceptStaleAppend: "RA3",
  countLearners: "RA9",
  changeWhilePending: "RA10",
  campaignUnapplied: "RA16",
  dropCommitFromBatch: "RA16",
  staleStorageAnswer: "RA9",
  voteForStaleLog: "RA4",
  truncateOnEveryAppend: "RA7",
  forgetVoteOnRestart: "RA8",
  memoryKeepsId: "RA4",
  answerBeforeSync: "RA11",
  persistedBeforeSync: "RA9",
  catchUpMissedTicks: "RA18",
  losesTruncation: "RA3",
  acceptTornBatch: "RA16",
  acknowledgeBeforeCommit: "RA12",
  snapshotWithoutSessions: "RA14",
  readBeforeApplied: "RA12"
}

export const isBugName = (name: string): name is keyof InjectedBugs =>
  Object.hasOwn(ruleByBug, name)
