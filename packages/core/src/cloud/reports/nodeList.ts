/**
 * Keeps a large cloud (more than `fullMeshMax` nodes) from connecting every node to every other.
 *
 * ```
 *   replica ──report──> leader <──reports──> other members
 *           <───list───
 * ```
 *
 * A replica sends its report (`UpdateInfo`) to the leader only, a member to all members. Both poll the leader
 * each second for the list of nodes that are up, and learn from it the status of the nodes that they are not
 * connected to. If the list is unchanged, the leader sends its hash (`digest`) without the list.
 */
import * as Base64 from "@distri/store/value/Base64"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { callNode } from "@distri/features/node/NodeCall"
import { Halt } from "@distri/rpc/base/Halt"
import { LogMember, type LogStatus } from "@distri/log/protocol/LogMember"
import { fullMeshMax } from "@distri/log/membership/pure/PollTargets"
import * as Service from "@distri/rpc/service/Service"
import * as Sha256 from "@distri/rpc/base/sha256"
import { coarseSleep } from "@distri/rpc/base/sharedTimer"
import { NodeTable, type NodeView } from "@distri/rpc/nodes/NodeTable"
import { NodeId, UpdateInfo } from "@distri/rpc/wire/UpdateInfo"

/** `coarseSleep` adds up to 500 ms, so polls are about a second apart. */
const pollEveryMs = 750
const pollTimeout = "2 seconds"
/** The maximum number of reports per reply. Each is up to 64 KiB. */
const reportsMax = 32

/**
 * `standing` is the report's `UpdateInfo.routingKey`: the node's name, start time, state, role and number of
 * services.
 */
const ListedNode = Schema.Struct({ node: NodeId, standing: Schema.String })
type Views = ReadonlyMap<NodeId, NodeView>

/**
 * Returns the reports that the caller is missing (`lacking`), and the node list (`up`) unless the caller's
 * `digest` is current. The service name and the field names are part of the wire format.
 */
export class ListNodes extends Service.make("distri/ReadRoster", {
  payload: Schema.Struct({
    digest: Schema.String,
    lacking: Schema.Array(NodeId).check(Schema.isMaxLength(reportsMax))
  }),
  success: Schema.Struct({
    digest: Schema.String,
    up: Schema.optionalKey(Schema.Array(ListedNode)),
    reports: Schema.Array(UpdateInfo)
  }),
  access: "internal",
  repeat: "read"
}) {}

export const layer = ListNodes.toLayer((request) =>
  Effect.map(NodeTable, ({ nodes }) => {
    const views = SubscriptionRef.getUnsafe(nodes)
    const { digest, up } = nodeListOf(views)
    const found = request.lacking.map((node) => views.get(node))
    const reports = found.flatMap((view) => (view?.status === "up" ? [view.info] : []))
    return { digest, reports, ...(digest !== request.digest && { up }) }
  })
)

const nodeListOf = memoize((views: Views) => {
  const up = Array.from(views.values())
    .filter(({ status }) => status === "up")
    .map(({ info }) => ({ node: info.node, standing: UpdateInfo.routingKey(info) }))
  const routingKeys = up.map(({ standing }) => standing).join("\n")
  return { up, digest: Base64.encode(Sha256.of(routingKeys)) }
})

/** Selects the connected nodes that get this node's reports. `all` also dials every known address. */
export type Recipients = "all" | ((node: NodeId) => boolean)

/**
 * Polls the leader's node list until the scope closes. Returns an effect that computes the current
 * recipients of this node's reports.
 */
export const start = Effect.fnUntraced(function* (ownNode: NodeId) {
  const { guard } = yield* Halt
  const pool = yield* ConnectionPool
  const member = yield* LogMember
  const table = yield* NodeTable
  const fetchNodeList = makeFetchNodeList(ownNode, pool, table)
  const currentViews = () => SubscriptionRef.getUnsafe(table.nodes)

  const mustReportToAll = ({ role }: LogStatus): Effect.Effect<boolean> => {
    if (role === "leader") return Effect.succeed(true)
    if (currentViews().size > fullMeshMax) return Effect.succeed(false)
    // Unlike the node table, the pool's addresses leave out this node.
    return Effect.map(pool.addresses, ({ size }) => size + 1 <= fullMeshMax)
  }
  // If this node was removed as a member, its `LogStatus` is stale. So the role in a report counts too.
  const mayBeMember =
    ({ leader, learners, voters }: LogStatus) =>
    (node: NodeId) =>
      [leader, ...voters, ...learners].includes(node) ||
      currentViews().get(node)?.info.role !== "replica"

  const poll = Effect.gen(function* () {
    yield* coarseSleep(pollEveryMs)
    const status = yield* member.status
    if (
      status.leader === undefined ||
      status.leader === ownNode ||
      (yield* mustReportToAll(status))
    )
      return
    // If the leader does not answer, keep all connections: they are needed to find the next leader.
    if (yield* Effect.isFailure(fetchNodeList(status.leader))) return
    // Keep the connections to all members, because a replica may copy entries from any of them.
    yield* pool.keepOnly(mayBeMember(yield* member.status))
  })
  yield* poll.pipe(Effect.forever({ disableYield: true }), guard, Effect.forkScoped)

  return Effect.gen(function* (): Effect.fn.Return<Recipients> {
    const status = yield* member.status
    const { leader, role } = status
    if (yield* mustReportToAll(status)) return "all"
    return role === "replica" && leader !== undefined
      ? (node) => node === leader
      : mayBeMember(status)
  })
})

/** Returns a function that fetches the node list from the leader and updates the node table. */
const makeFetchNodeList = (
  ownNode: NodeId,
  pool: ConnectionPool["Service"],
  table: NodeTable["Service"]
) => {
  let digest = ""
  let nodesWithoutReport: ReadonlyArray<NodeId> = []
  let listedNodes: ReadonlyArray<typeof ListedNode.Type> = []
  // A report from before a node's restart has another `routingKey`, and so counts as missing.
  const hasCurrentReport = ({ node, standing: routingKey }: typeof ListedNode.Type) => {
    const view = SubscriptionRef.getUnsafe(table.nodes).get(node)
    return view !== undefined && UpdateInfo.routingKey(view.info) === routingKey
  }
  return Effect.fnUntraced(function* (leader: string) {
    const request = callNode(pool.connectToNode(leader))(ListNodes, {
      digest,
      lacking: nodesWithoutReport.slice(0, reportsMax)
    })
    const reply = yield* Effect.timeout(request, pollTimeout)
    for (const report of reply.reports) yield* table.report(report)
    if (reply.up !== undefined) {
      // A node that the leader no longer lists becomes suspect, as if its connection had broken.
      const stillUp = new Set(reply.up.map(({ node }) => node))
      for (const { node } of listedNodes) if (!stillUp.has(node)) yield* table.broke(node)
      listedNodes = reply.up.filter(({ node }) => node !== ownNode)
      digest = reply.digest
    }
    nodesWithoutReport = listedNodes
      .filter((listed) => !hasCurrentReport(listed))
      .map(({ node }) => node)
    for (const { node } of listedNodes) {
      if (nodesWithoutReport.includes(node)) continue
      // Being listed counts as a heartbeat. `heard` returns an effect only if the node was suspect or down.
      const markUp = table.heard(node)
      if (markUp !== undefined) yield* markUp
    }
  })
}
