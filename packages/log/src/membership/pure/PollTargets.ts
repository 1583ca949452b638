/**
 * Chooses which nodes to poll, that is, to ask with `JoinLog` what they know about the log. There are three
 * stages: the leader, a `subset`, all nodes. A round stops at the first stage with sufficient replies
 * (`areRepliesSufficient`), so the cloud's traffic usually grows only linearly with the number of nodes.
 *
 * The replies of an early stage suffice only if they rule out bootstrapping a cloud and abandoning a log.
 * Those two decisions (see `../bootstrap.ts`) need a reply from every address (LM1, LM19).
 */
import type { JoinResponse } from "../../protocol/LogServices.ts"
import { nodeOf } from "../../pure/VoterPolicy.ts"

/** In a cloud of up to this many nodes, each node keeps a connection to every other. */
export const fullMeshMax = 7
/**
 * The subset includes this many of the addresses that sort first, so nodes with the same address list find
 * each other.
 */
const rendezvousCount = 3
/**
 * The subset may be unreachable or outdated. So while there is no leader, it also includes this many further
 * addresses, in rotation. Polling every address at once would add load to nodes that may be silent from
 * overload.
 */
const addressesPerRotation = 2
/** How often the rotation moves on while the replies are insufficient. */
const rotationMs = 3000
/**
 * The longer interval, used while the replies are sufficient: the responders are probably about to elect a
 * leader or bootstrap the cloud.
 */
const slowRotationMs = 20_000

export interface PollState {
  /** This node's member id. `nodeOf` extracts the node name from such an id. */
  readonly id: string
  /** The id of the log that this node has joined. Undefined until it has joined one. */
  readonly log: string | undefined
  /** Maps the address of each other node to its name, or to the address itself if the name is unknown. */
  readonly nodeByAddress: ReadonlyMap<string, string>
  /** The leader's node name. Undefined if it is unknown, or if the poll must reach the other members too. */
  readonly leader: string | undefined
  /** The ids of the members according to this node's own log. */
  readonly members: ReadonlyArray<string>
  /** The replies of the last round that had any. */
  readonly replies: ReadonlyArray<JoinResponse>
  /** The time since this node last had contact with a leader, joined its log, or started. */
  readonly waitedMs: number
  /** The part of `waitedMs` during which the replies were insufficient. */
  readonly silentMs: number
}

/** Whether the responder holds data of `log`. If the reply omits `holds`, assumes that it does. */
export const hasLogData = (reply: JoinResponse, log: string): boolean =>
  reply.log === log && reply.holds !== false

/**
 * Whether the responder is the leader of `log`. Only a leader sets `wanted`. The `leader` field is not
 * proof: a restarted node repeats what other nodes report, and they may still name it as the leader.
 */
export const isFromLeader = (reply: JoinResponse, log: string | undefined): boolean =>
  log !== undefined && hasLogData(reply, log) && reply.wanted !== undefined

/** The addresses of the leader. If empty, this stage is skipped. */
export const leaderAddresses = ({ nodeByAddress, leader, log }: PollState): ReadonlyArray<string> =>
  log === undefined || leader === undefined ? [] : addressesOf(nodeByAddress, [leader])

/**
 * The addresses of the members (voters and learners), the likely bootstrap node and a few others. Empty in a
 * cloud of up to `fullMeshMax` nodes, which skips this stage.
 */
export const subset = (state: PollState): ReadonlyArray<string> => {
  const { replies, nodeByAddress, members } = state
  const nodeCount = nodeByAddress.size + 1
  if (nodeCount <= fullMeshMax) return []
  const memberIds = [...members, ...replies.flatMap((reply) => reply.members)]
  // The node whose name sorts first bootstraps the cloud.
  const bootstrapNodeIfAny = replies
    .map(({ id }) => nodeOf(id))
    .toSorted()
    .slice(0, 1)
  const sortedAddresses = Array.from(nodeByAddress.keys()).toSorted()
  const preferred = addressesOf(nodeByAddress, [...memberIds.map(nodeOf), ...bootstrapNodeIfAny])
  return [
    ...new Set([
      ...preferred,
      ...sortedAddresses.slice(0, rendezvousCount),
      ...addressesInRotation(state, sortedAddresses)
    ])
  ]
}

/** Each node starts at a different offset in the list, so that they do not all dial the same address. */
const addressesInRotation = (
  { id, nodeByAddress, silentMs, waitedMs }: PollState,
  addresses: ReadonlyArray<string>
) => {
  const intervalsElapsed = Math.floor(
    silentMs / rotationMs + (waitedMs - silentMs) / slowRotationMs
  )
  if (intervalsElapsed < 1) return []
  const offset = Array.from(nodeByAddress.values()).filter((node) => node < nodeOf(id)).length
  const from = (offset + (intervalsElapsed - 1) * addressesPerRotation) % addresses.length
  return [...addresses, ...addresses].slice(from, from + addressesPerRotation)
}

/**
 * If this node has joined a log: whether a responder holds data of it. Otherwise: whether a responder has
 * joined any log, or would bootstrap the cloud instead of this node because its name sorts earlier.
 */
export const areRepliesSufficient = (
  { id, log }: PollState,
  replies: ReadonlyArray<JoinResponse>
): boolean =>
  replies.some((reply) => {
    if (log !== undefined) return hasLogData(reply, log)
    return reply.log !== undefined || nodeOf(reply.id) < nodeOf(id)
  })

const addressesOf = (nodeByAddress: PollState["nodeByAddress"], nodes: ReadonlyArray<string>) =>
  Array.from(nodeByAddress.keys()).filter((address) => nodes.includes(nodeByAddress.get(address)!))
