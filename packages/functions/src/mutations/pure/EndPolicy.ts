/**
 * Decides what follows a run of a mutation's handler: how it commits, or why it runs again. `endRun.ts` carries the
 * step out.
 *
 * Each path has a table, in which the first matching row wins. A table reads only the facts that it needs, so the
 * caller can compute them on demand (`EndedRun.ts`).
 */

/**
 * - `serial`: the run began in a slot of the leader's serial order.
 * - `optimistic`: the run saw a committed state, and its commit validates its reads.
 * - `group`: like `optimistic`, on the writes of the previous member of a group commit (`sharedCommits.ts`).
 */
export type Path = "serial" | "optimistic" | "group"

/** What is known about a run that has ended, and about its call. */
export interface Facts {
  readonly hasPaused: boolean
  /** The run began in an engine's slot, and has paused only to load documents. */
  readonly hasOnlyLoaded: boolean
  /** That slot was lost while other calls were using slots. */
  readonly wasOvertaken: boolean
  /** How often `RunFromCache` has followed a run of the call, since it last left the serial order. */
  readonly loadingRuns: number
  /** The run was interrupted because it had read a hot or reserved key. */
  readonly wasStopped: boolean
  /** The node had no memory for the run's documents. */
  readonly lacksMemory: boolean
  /** A collection, the database or the storage for jobs is full, and the caller may repeat the key. */
  readonly lacksRoom: boolean
  readonly isOverloaded: boolean
  /** The handler or a fault sends the caller to another node. */
  readonly isRedirected: boolean
  readonly hasSessionEnded: boolean
  /** An earlier run of the call has found the session ended too. */
  readonly hadSessionEnded: boolean
  /** Documents that the run needs lack their defaults (DB84). */
  readonly lacksDefaults: boolean
  /** The handler has left a write unrun. Only a run with stack traces shows whether it lacks a `yield*` (FN48). */
  readonly lacksTraces: boolean

  /** The outcome is a result, not an error or a defect. */
  readonly hasSucceeded: boolean
  readonly isOutcomeTooLarge: boolean
  /** The run has read a page that could be shorter (FN28). */
  readonly hasPages: boolean
  readonly hasWrites: boolean
  /** The cloud has the collections that the transaction needs. */
  readonly canCommit: boolean
  /** The transaction may join a serial entry. */
  readonly canAppend: boolean
  /** The transaction exceeds a plain batch. */
  readonly isLarge: boolean
  /** The run has seen all writes that were acknowledged before the request began. */
  readonly isCurrent: boolean

  /** The call has no turn, and has read a key that has recently caused a conflict. */
  readonly readsHotKey: boolean
  /** The call may join a group, and writes a key on which groups commit. */
  readonly writesGroupKey: boolean
  /** The call writes a key that another transaction has reserved, and has not waited for it. */
  readonly writesReservedKey: boolean
}

export type SerialStep =
  /** Add the outcome, and the writes of a success, to the open log entry. */
  | "Append"
  /** Wait for the holders of the reserved keys, and run again. */
  | "Yield"
  /** Queue for the reserved searches that the run has made, and run again. */
  | "TakeTurn"
  /** Run again in a new slot, on the documents that this run has loaded. */
  | "RunFromCache"
  /** Wait until the state that the run has seen is committed, and decide again on the optimistic path. */
  | "LeaveSerial"

export type OptimisticStep =
  /** Propose the reads, the writes and the outcome. */
  | "Commit"
  /** Like `Commit`, after the holders of the reserved keys. */
  | "YieldAndCommit"
  /** Propose only the outcome. */
  | "CommitOutcome"
  /** Like `CommitOutcome`, but run again if the replica turns out to be stale. */
  | "CommitOutcomeIfCurrent"
  // These steps run the handler again.
  | "JoinGroup"
  | "TakeTurn"
  | "AwaitMemory"
  | "CatchUp"
  | "StoreDefaults"
  | "TraceWrites"
  | "ShortenPages"
  | "CreateCollections"
  // These steps end the call without storing an outcome.
  | "ReportOverload"
  | "ReportFull"
  | "Redirect"
  | "RejectSession"

export type GroupStep = "CommitWithGroup" | "RunAlone"

export interface Steps {
  readonly serial: SerialStep
  readonly optimistic: OptimisticStep
  readonly group: GroupStep
}

/** If the next run misses the cache too, what it reads depends on the latest writes, or cannot be cached. */
const loadingRunsMax = 1

export const decide = <P extends Path>(path: P, run: Facts): Steps[P] => tables[path](run)

const tables: { readonly [P in Path]: (run: Facts) => Steps[P] } = {
  serial: (run) => {
    if (run.wasStopped) return "TakeTurn"
    if (run.isRedirected || run.hasSessionEnded || run.lacksDefaults) return "LeaveSerial"
    if (run.isOutcomeTooLarge || run.lacksRoom || run.lacksTraces) return "LeaveSerial"
    if (run.hasSucceeded && !run.canAppend) return "LeaveSerial"
    if (run.hasOnlyLoaded && run.wasOvertaken)
      return run.loadingRuns < loadingRunsMax ? "RunFromCache" : "LeaveSerial"
    if (!run.hasSucceeded) return "Append"
    if (!run.writesReservedKey) return "Append"
    // A second run would pause again, whereas this one can wait and then commit.
    return run.hasPaused && !run.hasOnlyLoaded ? "LeaveSerial" : "Yield"
  },

  optimistic: (run) => {
    // These runs have no outcome.
    if (run.wasStopped) return "JoinGroup"
    if (run.lacksMemory) return "AwaitMemory"
    if (run.isOverloaded) return "ReportOverload"
    if (run.isRedirected) return "Redirect"
    if (run.lacksRoom) return "ReportFull"
    if (run.hasSessionEnded) return run.hadSessionEnded ? "RejectSession" : "CatchUp"
    if (run.lacksDefaults) return "StoreDefaults"
    if (run.lacksTraces) return "TraceWrites"
    // Only now, because a handler that does not return its pages needs no short ones.
    if (run.isOutcomeTooLarge && run.hasPages) return "ShortenPages"

    if (run.hasSucceeded && run.canCommit) {
      // Its reads will probably be outdated when it has waited.
      if (run.readsHotKey) return "TakeTurn"
      if (run.writesGroupKey) return "JoinGroup"
      return run.writesReservedKey ? "YieldAndCommit" : "Commit"
    }
    if (run.hasSucceeded && run.hasWrites) return "CreateCollections"
    // Nothing is written, and no read is validated.
    return run.isCurrent ? "CommitOutcome" : "CommitOutcomeIfCurrent"
  },

  group: (run) =>
    run.hasSucceeded && run.canCommit && !run.isLarge && !run.writesReservedKey && !run.lacksTraces
      ? "CommitWithGroup"
      : "RunAlone"
}
