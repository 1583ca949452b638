/**
 * This node's part in the log: it reports the status, handles other nodes' Raft frames and join requests,
 * transfers leadership, and removes members (voters and learners).
 *
 * The database uses `ReplicatedLog`; `CloudNode` uses this service. `membership/logMember.ts` implements
 * it.
 */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type { RaftFrameResult } from "@distri/rpc/server/ServerConnection"
import type { LogRole } from "@distri/rpc/wire/UpdateInfo"
import type { LeaderChanges } from "./LeaderChanges.ts"
import type { EngineServers } from "./LogEngine.ts"
import type { Health, HealthRequest, JoinRequest, JoinResponse } from "./LogServices.ts"
import type { ReplicatedLog, Unavailable } from "./ReplicatedLog.ts"

/** The state of the log as this node sees it. */
export interface LogStatus {
  readonly role: LogRole
  readonly term: number
  /** The name of the leader, if known. */
  readonly leader: string | undefined
  /** `voters` and `learners` hold node names. */
  readonly voters: ReadonlyArray<string>
  readonly learners: ReadonlyArray<string>
  /** The highest index known to be committed. */
  readonly commit: number
  /** The size of the committed entries that this node keeps in memory. */
  readonly retainedBytes: number
  /**
   * How many more voters can fail before writes stop. Negative if writes have already stopped. A voter
   * counts if it replies, keeps up with the log and has room. Other nodes repeat the leader's number, and
   * report 0 while they have none.
   */
  readonly faultTolerance: number
}

export class LogMember extends Context.Service<
  LogMember,
  {
    readonly status: Effect.Effect<LogStatus>
    /** Present if the log is on a server with standbys. */
    readonly servers?: (() => EngineServers) | undefined
    /** The changes of the leader that this node has seen. A replica sees none. */
    readonly leaderChanges?: LeaderChanges
    /** For how long this node has slowed its writers for that reason. Absent if other servers keep the log. */
    readonly throttledMs?: (reason: "snapshot" | "catchUp") => number
    /** The seed addresses that do not respond. Empty once this node has joined or bootstrapped a cloud. */
    readonly unreachableSeeds: () => ReadonlyArray<string>

    /** This node's own log. It never forwards a request, and rejects what it cannot serve locally. */
    readonly local: ReplicatedLog["Service"]

    /**
     * Accepts a frame of Raft messages from the node named `from`. Never blocks. Returns an `issue` if the
     * frame is malformed.
     */
    readonly receive: (from: string, frame: Uint8Array) => RaftFrameResult

    /** Handles a `JoinLog` request (`LogServices.ts`), with which another node announces itself. */
    readonly join: (request: JoinRequest) => Effect.Effect<JoinResponse>

    /** Handles a `LogHealth` request. Absent if other servers keep the log. */
    readonly health?: (request: HealthRequest) => Effect.Effect<Health, Unavailable>

    /**
     * Records that a member has fetched a snapshot chunk from this node, so that the transfer does not time
     * out.
     */
    readonly recordSnapshotProgress: (memberId: string) => void

    /** Completes when every known address has refused connections for 2 s. */
    readonly awaitIsolated: Effect.Effect<void>

    /**
     * Completes when this node's role is settled: it is a voter, or the leader has replied that it is not
     * needed as a member.
     */
    readonly awaitRole: Effect.Effect<void>

    /** If this node is the leader, transfers leadership. Fails if no other voter takes over. */
    readonly transferLeadership: Effect.Effect<void, Unavailable>

    /**
     * For a node whose replica is damaged. While it is set aside, it gives up the lead whenever another node can
     * take it, and hands out no snapshot. It still stores entries and votes.
     */
    readonly setAside?: ((isAside: boolean) => void) | undefined

    /**
     * Removes this node from the members, so that the quorum no longer depends on it. Data that only this
     * node holds is lost when it stops. On `Unavailable` the node remains a member, for example because it
     * is the last one.
     */
    readonly leave: Effect.Effect<void, Unavailable>

    /** Like `leave`, but a failure does not withdraw the request: the leader may remove this node later. */
    readonly leaveForShutdown: Effect.Effect<void, Unavailable>

    /** Removes `node` from the members as if it had left. Only the leader can remove another node. */
    readonly remove: (node: string) => Effect.Effect<void, Unavailable>
  }
>()("@distri/core/log/LogMember") {}

/** The error text for a node that has no database yet because its seeds do not respond. */
export const noCloudMessage = (unreachableSeeds: ReadonlyArray<string>): string =>
  `it has found no cloud yet, since ${unreachableSeeds.join(", ")} did not answer: start the missing nodes, or correct their addresses (seeds)`

/** The state of the log according to the latest replies of other nodes. */
export interface Discovery {
  readonly leader: string | undefined
  /** The ids of the voters and learners. */
  readonly members: ReadonlyArray<string>
  /** Whether this node is a member or will become one. Undefined until the leader has decided. */
  readonly isNeeded: boolean | undefined
  /** The polled addresses that have not replied. */
  readonly unreachable: ReadonlyArray<string>
}
