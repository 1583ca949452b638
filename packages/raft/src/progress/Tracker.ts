/**
 * Tracks the active configuration and computes its quorums: at a leader from each member's replication
 * progress, and at a candidate from each member's vote.
 *
 * **Gotcha**: a member that one change removes and adds again keeps its progress. This is safe because an id
 * always refers to the same log. (etcd-io/raft resets the progress, but its test scripts pass either way.) A
 * member that a later change adds again starts with new progress.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import type { LogIndex } from "../LogIndex.ts"
import { type Configuration, isLearner, members } from "../membership/Configuration.ts"
import * as Joint from "../quorum/Joint.ts"
import type { VoteResult } from "../quorum/Majority.ts"
import { type InflightLimits, Progress } from "./Progress.ts"

/** The state of an election. Votes from non-voters do not count. */
export interface Tally {
  readonly granted: number
  readonly rejected: number
  readonly result: VoteResult
}

export class Tracker {
  readonly #limits: InflightLimits
  readonly #byId = new Map<IncarnationId, Progress>()
  readonly #votes = new Map<IncarnationId, boolean>()
  #configuration: Configuration
  #progress: ReadonlyArray<Progress> = []
  #voterSets: Joint.VoterSets<Progress> = { voters: [], votersOutgoing: [] }

  constructor(configuration: Configuration, limits: InflightLimits) {
    this.#limits = limits
    this.#configuration = configuration
    this.reconfigure(configuration, 0)
  }

  get configuration(): Configuration {
    return this.#configuration
  }

  /** One for each member, sorted by id. */
  get progress(): ReadonlyArray<Progress> {
    return this.#progress
  }

  get(id: IncarnationId): Progress | undefined {
    return this.#byId.get(id)
  }

  /**
   * Existing members keep their progress. For a new member, the leader first sends the entry at `lastIndex`,
   * the end of the local log.
   */
  reconfigure(configuration: Configuration, lastIndex: LogIndex): void {
    this.#configuration = configuration
    this.#progress = members(configuration).map((id) => {
      const existing = this.#byId.get(id)
      if (existing === undefined) {
        // `next` must exceed `match`, which starts at 0.
        const next = Math.max(lastIndex, 1)
        return new Progress(id, isLearner(configuration, id), next, this.#limits)
      }
      existing.isLearner = isLearner(configuration, id)
      return existing
    })
    this.#byId.clear()
    for (const progress of this.#progress) this.#byId.set(progress.id, progress)
    this.#voterSets = this.#voterSetsOf(configuration)
  }

  /** Clears the votes and all progress, for a new term. This node's own `match` becomes `lastIndex`. */
  reset(lastIndex: LogIndex, selfId: IncarnationId): void {
    this.#votes.clear()
    for (const progress of this.#progress) {
      progress.reset(lastIndex)
      if (progress.id === selfId) progress.match = lastIndex
    }
  }

  /** The last index that a quorum holds, whatever its term. */
  quorumIndex(): LogIndex {
    return Joint.committedIndex(this.#voterSets, matchOf)
  }

  /** Whether a quorum answered since `recentActive` was last cleared. */
  isQuorumActive(): boolean {
    return Joint.voteResult(this.#voterSets, isActive) === "won"
  }

  /** The votes received so far, including those from non-voters. */
  get votes(): ReadonlyMap<IncarnationId, boolean> {
    return this.#votes
  }

  /** The first vote of an id counts; a repeated message changes nothing. */
  recordVote(id: IncarnationId, granted: boolean): void {
    if (!this.#votes.has(id)) this.#votes.set(id, granted)
  }

  resetVotes(): void {
    this.#votes.clear()
  }

  tally(): Tally {
    const { voters, votersOutgoing } = this.#voterSets
    let granted = 0
    let rejected = 0
    for (const voter of new Set([...voters, ...votersOutgoing])) {
      const vote = this.#votes.get(voter.id)
      if (vote === true) granted += 1
      if (vote === false) rejected += 1
    }
    const result = Joint.voteResult(this.#voterSets, (voter) => this.#votes.get(voter.id))
    return { granted, rejected, result }
  }

  #voterSetsOf({ voters, votersOutgoing }: Configuration): Joint.VoterSets<Progress> {
    return {
      voters: this.#progress.filter(({ id }) => voters.includes(id)),
      votersOutgoing: this.#progress.filter(({ id }) => votersOutgoing.includes(id))
    }
  }
}

const matchOf = (progress: Progress): LogIndex => progress.match
const isActive = (progress: Progress): boolean => progress.recentActive
