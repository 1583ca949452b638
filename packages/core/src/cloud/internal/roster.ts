/**
 * Keeps a large cloud from connecting every node to every other.
 *
 * ```
 *   replica ──report──> leader <──reports──> other members
 *           <──roster──
 * ```
 *
 * The leader hears every node. The others ask it each second which nodes are up, and take its word for
 * those that they do not hear themselves. While nothing changes, the answer is a digest.
 */
import * as Base64 from "@distri/store/value/Base64"
import * as Effect from "effect/Effect"
import { memoize } from "effect/Function"
import * as Schema from "effect/Schema"
import * as SubscriptionRef from "effect/SubscriptionRef"
import { ConnectionPool } from "../../nodes/ConnectionPool.ts"
import { callNode } from "../NodeCall.ts"
import { Halt } from "../../Halt.ts"
import { LogMember, type LogStatus } from "../../log/LogMember.ts"
import { meshMax } from "../../log/membership/pure/PollTargets.ts"
import { DescribeCollection } from "../../database/DatabaseServices.ts"
import * as Service from "../../rpc/Service.ts"
import * as Sha256 from "../../sha256.ts"
import { pause } from "../../sharedTimer.ts"
import { NodeTable, type NodeView } from "../../nodes/NodeTable.ts"
import { NodeId, UpdateInfo } from "../../rpc/UpdateInfo.ts"

/** The shared timer rounds it up to a second. */
const askEveryMs = 750
const answerMax = "2 seconds"
/** Of one answer; each has up to 64 KiB. */
const reportsMax = 32

const Listed = Schema.Struct({ node: NodeId, standing: Schema.String })
type Views = ReadonlyMap<NodeId, NodeView>

/** The nodes that are `up`, unless the caller has this `digest` already, and the reports that it is `lacking`. */
export class ReadRoster extends Service.make("distri/ReadRoster", {
  payload: Schema.Struct({
    digest: Schema.String,
    lacking: Schema.Array(NodeId).check(Schema.isMaxLength(reportsMax))
  }),
  success: Schema.Struct({
    digest: Schema.String,
    up: Schema.optionalKey(Schema.Array(Listed)),
    reports: Schema.Array(UpdateInfo)
  }),
  access: "internal",
  repeat: "read"
}) {}

export const layer = ReadRoster.toLayer((asked) =>
  Effect.map(NodeTable, ({ nodes }) => {
    const views = SubscriptionRef.getUnsafe(nodes)
    const { digest, up } = rosterOf(views)
    const found = asked.lacking.map((node) => views.get(node))
    const reports = found.flatMap((view) => (view?.status === "up" ? [view.info] : []))
    return { digest, reports, ...(digest !== asked.digest && { up }) }
  })
)

const rosterOf = memoize((views: Views) => {
  const up = Array.from(views.values())
    .filter(({ status }) => status === "up")
    .map(({ info }) => ({ node: info.node, standing: UpdateInfo.standing(info) }))
  const hash = Sha256.make()
  hash.update(new TextEncoder().encode(up.map(({ standing }) => standing).join("\n")))
  return { up, digest: Base64.encode(hash.digest()) }
})

/** Which of the connected nodes get this node's reports. `all`: every address does, and is dialled for it. */
export type Audience = "all" | ((node: NodeId) => boolean)

/** Follows the leader's roster for as long as the scope is open. Returns the audience of the moment. */
export const start = Effect.fnUntraced(function* (own: NodeId) {
  const { guard } = yield* Halt
  const links = yield* ConnectionPool
  const member = yield* LogMember
  const table = yield* NodeTable
  const read = makeRead(own, links, table)
  const views = () => SubscriptionRef.getUnsafe(table.nodes)

  const tellsAll = ({ role }: LogStatus): Effect.Effect<boolean> => {
    if (role === "leader" || hasEarlierRelease(views())) return Effect.succeed(true)
    if (views().size > meshMax) return Effect.succeed(false)
    return Effect.map(links.addresses, ({ size }) => size < meshMax)
  }
  // The log of a former member names the members of its time.
  const isMember =
    ({ leader, learners, voters }: LogStatus) =>
    (node: NodeId) =>
      [leader, ...voters, ...learners].includes(node) || views().get(node)?.info.role !== "replica"

  const look = Effect.gen(function* () {
    yield* pause(askEveryMs)
    const status = yield* member.status
    if (status.leader === undefined || status.leader === own || (yield* tellsAll(status))) return
    // Without an answer the connections stay: the search for a leader needs them.
    if (yield* Effect.isFailure(read(status.leader))) return
    // A replica copies entries from any member.
    yield* links.keepOnly?.(isMember(yield* member.status)) ?? Effect.void
  })
  yield* look.pipe(Effect.forever({ disableYield: true }), guard, Effect.forkScoped)

  return Effect.gen(function* (): Effect.fn.Return<Audience> {
    const status = yield* member.status
    const { leader, role } = status
    if (yield* tellsAll(status)) return "all"
    return role === "replica" && leader !== undefined ? (node) => node === leader : isMember(status)
  })
})

/** Such a node has no roster, and expects to hear from every node. */
const hasEarlierRelease = memoize((views: Views) =>
  Array.from(views.values()).some(({ info, status }) => status !== "down" && isEarlier(info))
)

/**
 * Reports name no internal services, so this goes by a service that is as old as the roster. The first report
 * of a process names none.
 */
const isEarlier = memoize(
  ({ services }: UpdateInfo) =>
    services.length > 0 && !services.some(({ name }) => name === DescribeCollection._tag)
)

/** Asks the leader once, and enters its answer into the table. */
const makeRead = (own: NodeId, links: ConnectionPool["Service"], table: NodeTable["Service"]) => {
  let digest = ""
  let lacking: ReadonlyArray<NodeId> = []
  let up: ReadonlyArray<typeof Listed.Type> = []
  // The leader's word must not keep another process of the same name alive.
  const isKnown = ({ node, standing }: typeof Listed.Type) => {
    const view = SubscriptionRef.getUnsafe(table.nodes).get(node)
    return view !== undefined && UpdateInfo.standing(view.info) === standing
  }
  return Effect.fnUntraced(function* (leader: string) {
    const asked = callNode(links.node(leader))(ReadRoster, {
      digest,
      lacking: lacking.slice(0, reportsMax)
    })
    const answer = yield* Effect.timeout(asked, answerMax)
    for (const report of answer.reports) yield* table.report(report)
    if (answer.up !== undefined) {
      const still = new Set(answer.up.map(({ node }) => node))
      for (const { node } of up) if (!still.has(node)) yield* table.broke(node)
      up = answer.up.filter(({ node }) => node !== own)
      digest = answer.digest
    }
    lacking = up.filter((listed) => !isKnown(listed)).map(({ node }) => node)
    for (const { node } of up) {
      if (lacking.includes(node)) continue
      const revived = table.heard?.(node)
      if (revived !== undefined) yield* revived
    }
  })
}
