/**
 * Switches for mutation testing. Each one breaks a rule on purpose, to prove that the simulator
 * (`packages/simulation`) detects that bug. All are off by default, and only tests set them.
 * Each comment names the rules of SPEC.md that the bug violates, and what a node does if the switch is on.
 */
export interface InjectedBugs {
  /** RA6: commits entries of earlier terms as soon as a majority has them (Raft figure 8). */
  readonly commitEarlierTerms?: boolean
  /** RA1: gives a second vote in a term. */
  readonly voteTwice?: boolean
  /** RA11: acknowledges entries before they are durable. */
  readonly answerAppendEarly?: boolean
  /** RA11: sends votes before they are durable. */
  readonly answerVoteEarly?: boolean
  /** RA11: asks for votes before the candidate's new term is durable. */
  readonly askVoteEarly?: boolean
  /** RA13: serves a linearizable read without asking a quorum. */
  readonly readWithoutRound?: boolean
  /** RA13: serves a linearizable read before an entry of the current term is committed. */
  readonly readBeforeOwnCommit?: boolean
  /** RA3, RA4: accepts entries from the leader of an earlier term. */
  readonly acceptStaleAppend?: boolean
  /** RA9: counts learners as voters, for commits and in elections. */
  readonly countLearners?: boolean
  /** RA10: proposes a membership change before the previous one is applied. */
  readonly changeWhilePending?: boolean
  /** RA16: campaigns before a committed membership change is applied. */
  readonly campaignUnapplied?: boolean
  /** RA16: persists the old commit index instead of the one that arrived with the entries. */
  readonly dropCommitFromBatch?: boolean
  /** RA9: treats entries as durable after a write, although they were replaced during that write. */
  readonly staleStorageAnswer?: boolean
  /** RA4: votes for candidates whose log is behind. */
  readonly voteForStaleLog?: boolean
  /** RA7: truncates the log on every append, even without a conflict, so reordered messages lose entries. */
  readonly truncateOnEveryAppend?: boolean
}
