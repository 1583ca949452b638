/**
 * `distri nodes remove`: takes a node out of its cloud for good (DP6).
 *
 * `Refuse` removes the member and keeps its name from returning. The leader protects the
 * quorum too (LM5), but it keeps a request that it cannot grant, and gives no reason. So the command checks first.
 */
import * as Argument from "effect/cli/Argument"
import * as Command from "effect/cli/Command"
import * as Effect from "effect/Effect"
import { Client, ListRefused, Refuse, Stats } from "@distri/core"
import { isComputeOnly } from "@distri/features/node/ComputeOnly"
import { currentViews, discoverStats, hasReplied, withClient } from "./terminal/Connection.ts"
import { describe, note, notFound, report } from "./terminal/Output.ts"
import { failCommand } from "./terminal/Program.ts"

/** Why `node` cannot be removed now, judging by the nodes that have replied. */
export const obstacleTo = (
  node: string,
  replied: ReadonlyArray<Stats.Stats>,
  computeOnly: ReadonlyArray<string> = []
) => {
  // A node that has just joined knows no voters either.
  if (replied.some(Stats.usesExternalEngine) && replied.every(({ voters }) => voters.length === 0))
    return `on PostgreSQL or JetStream, nodes have no votes and no data of their own; stop ${node}, and delete its address from DISTRI_NODES`
  const leader = Stats.leaderOf(replied)
  if (leader === undefined || leader.survives < 0)
    return `no leader with a majority answers, so the voters cannot change; start the stopped voters. If they are permanently lost, see "distri recover --help"`
  if (!leader.voters.includes(node)) return undefined
  const remaining = leader.voters.filter((voter) => voter !== node)
  const isReady = (name: string) =>
    replied.some((one) => one.node === name && one.state === "ready" && one.leader === leader.node)
  if (remaining.length === 0) {
    const others = replied.map((one) => one.node).filter((name) => name !== node)
    if (others.some((name) => isReady(name) && !computeOnly.includes(name))) return undefined
    const unable = computeOnly.length > 0 ? ", and compute-only nodes cannot vote" : ""
    return `${node} is the only voter${unable}; start another node first, which then takes over`
  }
  const absent = remaining.filter((voter) => !isReady(voter))
  return 2 * absent.length < remaining.length
    ? undefined
    : `without ${node}, the voters would lose their quorum; first start or remove ${absent.join(", ")}`
}

const removeNode = Effect.fnUntraced(function* (given: string) {
  const { call } = yield* Client
  const replied = (yield* discoverStats).filter(hasReplied)
  // Not the silent seeds: the name of the node at such an address is unknown.
  const all = (yield* currentViews).map(({ info }) => info)
  const voters = Stats.leaderOf(replied)?.voters ?? []
  // The nodes stop reporting one that has been down for a while.
  const known = [...new Set([...all.map((one) => one.node), ...voters])]
  const atAddress = all.filter(({ address }) => address === given)
  const node = known.includes(given) || atAddress.length !== 1 ? given : atAddress[0]!.node
  const name = `node/${node}`
  const computeOnly = all.filter(isComputeOnly).map((one) => one.node)
  const obstacle = obstacleTo(node, replied, computeOnly)
  if (obstacle !== undefined) return yield* failCommand(obstacle)
  if (!known.includes(node) && !(yield* call(ListRefused, undefined)).includes(name))
    return yield* notFound("node", node, known)
  // The successor of a sole voter may have to fetch the whole database.
  yield* call(Refuse, { name }, { timeout: "45 seconds" }).pipe(
    Effect.catchTag("Unavailable", ({ message }) =>
      failCommand(
        `the removal of ${node} has not completed (${message}); check with "distri nodes" that other nodes can vote, and repeat the command`
      )
    )
  )
  yield* report(
    { node, removed: true },
    `${node} is removed. Disable its service, and delete its address from DISTRI_NODES.\nNo node can join under this name until you run "distri allow ${name}".`
  )
  if (voters.filter((voter) => voter !== node).length === 2)
    yield* note("two voters remain, and writes need both until a third node votes")
})

const nodeArgument = Argument.String("NODE").pipe(
  Argument.withDescription("The node's name or address")
)

export const remove = Command.make("remove", { node: nodeArgument }, ({ node }) =>
  removeNode(node)
).pipe(
  describe(
    "Permanently removes a running or stopped node from the cloud. A leader first transfers leadership, and a running node exits. Fails if the remaining voters would have no quorum",
    "distri nodes remove 10.0.0.3:7400"
  ),
  withClient
)
