/**
 * Deliberate bugs for mutation testing. A test enables one and expects the simulator (`packages/simulation`)
 * to detect the violated rule. All are off by default, and only tests may enable them.
 */
import * as Context from "effect/Context"

/** @category models */
export interface InjectedBugs {
  /** Reports a batch of entries as durable before it is written (RL2). */
  readonly acknowledgeBeforeSync?: boolean
  /** Skips deduplication, so that a retried write is applied again (ST7). */
  readonly skipSessions?: boolean
  /** Validates only the reads by id of a transaction, so that phantoms go unnoticed (WR8). */
  readonly skipRangeChecks?: boolean
  /** Serves a linearizable read from local state, without asking the leader for its commit index (RL5). */
  readonly readLocally?: boolean
  /** Lets a read join a ReadIndex round (`internal/readIndex.ts`) that has already started (RL5). */
  readonly joinRunningRound?: boolean
  /** Lets a leader with a bad disk keep its leadership (RL19). */
  readonly keepLeading?: boolean
}

/** @internal */
export const CurrentInjectedBugs = Context.Reference<InjectedBugs>(
  "@distri/core/log/raft/Mutations",
  {
    defaultValue: () => ({})
  }
)
