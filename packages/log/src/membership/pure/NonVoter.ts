/**
 * Says how a node with `voter: false` polls, and answers polls, so that no release makes it a member (LM28, LM29).
 *
 * **Gotchas**: its polls must not set `leaves`. A leaving node counts towards the size of the cloud (LM3), so the
 * leader would promote other replicas for it.
 */
import type { Restored } from "@distri/raft/Restored"
import type { JoinRequest, JoinResponse } from "../../protocol/LogServices.ts"
import type { LogId } from "../../protocol/ReplicatedLog.ts"

/** The log that its polls name. No cloud has it, and a node of another log is no candidate (LM23). */
export const log = "none" as LogId

/**
 * Its reply while it has no log. The caller finds its own id, as at an alias of its own address: the address has
 * replied, but has no node that could vote or bootstrap.
 */
export const abstain = ({ durability, id }: JoinRequest): JoinResponse => ({
  id,
  durability,
  members: []
})

/** Where the members among the responders keep the log. */
export const durabilityOfMembers = (
  replies: ReadonlyArray<JoinResponse>
): JoinResponse["durability"] | undefined =>
  replies.find(({ id, members }) => members.includes(id))?.durability

/** Only members store Raft state. A removed one may never learn of its removal, so the folder cannot show that. */
export const hasBeenMember = ({ hardState, snapshot }: Restored): boolean =>
  hardState.term > 0 || snapshot.index > 0

export const memberFolderIssue =
  "this node has voter: false, but its folder (data) is that of a voter, on which the cloud may rely. Start it without voter: false (DISTRI_VOTER). To give up the vote, run distri nodes remove NAME and distri allow node/NAME, and then restart it without this folder"
