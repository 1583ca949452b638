/**
 * Decides whether a rolling restart may go on: the restarted node has caught up, and the next may stop.
 *
 * The state `ready` does not say so, because a node that reaches no other still serves what needs no
 * database. The check needs only `Stats`, so it works with the nodes of every release.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { StatsService } from "@distri/features/monitoring/StatsService"
import type { Stats } from "@distri/features/monitoring/Stats"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"
import { Client } from "../Client.ts"

/**
 * The next node must not stop yet. `reason` names no node, so it may be shown without a login.
 *
 * @category errors
 */
export class MustWait extends Schema.TaggedError<MustWait>()("MustWait", {
  reason: Schema.String
}) {
  override get message() {
    return `the next node must not stop yet: ${this.reason}`
  }
}

/** How long a node gets to reply, and to apply what the leader had applied. */
const replyTimeout = "2 seconds"

/**
 * Succeeds if the node at `address` is ready and has applied what the leader had, and if writes go on
 * without any one voter (CL31). A sole voter needs no spare, because it hands its vote over when it stops.
 * Takes 6 s at most.
 *
 * @category combinators
 */
export const check = Effect.fnUntraced(function* (
  address: Address
): Effect.fn.Return<void, MustWait, Client> {
  const client = yield* Client
  const mustWait = (reason: string) => new MustWait({ reason })
  const own = yield* statsOf(client, Effect.succeed(address))
  if (own === undefined) return yield* mustWait("this node does not answer")
  if (own.state !== "ready") return yield* mustWait(`this node is ${own.state}`)
  if (own.leader === undefined)
    return yield* mustWait("this node knows no leader; check that it reaches the other nodes")
  if (own.role === "learner") return yield* mustWait("this node has no vote yet")
  const locate = (node: string) =>
    node === own.node ? Effect.succeed(address) : addressOf(client, node)
  const leader = yield* statsOf(client, locate(own.leader))
  if (leader?.role !== "leader") return yield* mustWait("the leader does not answer")
  const others = leader.voters.filter((voter) => voter !== own.node)
  const [caughtUp, ...otherVoters] = yield* Effect.forEach(
    [own.node, ...others],
    (node) => statsOf(client, locate(node), leader.version),
    { concurrency: "unbounded" }
  )
  if (caughtUp === undefined)
    return yield* mustWait("this node is behind the leader; if this lasts, check its disk")
  const isVoter = others.length < leader.voters.length
  const readyCount = Number(isVoter) + otherVoters.filter((one) => one?.state === "ready").length
  const issue = spareIssue(leader, readyCount)
  if (issue !== undefined) return yield* mustWait(issue)
})

/** Why the cloud cannot spare a node. `readyCount`: the voters that are ready and have caught up. */
const spareIssue = ({ survives, voters }: Stats, readyCount: number): string | undefined => {
  if (survives < 0) return "writes have stopped; check the voters and their disks"
  // With an external engine there are no voters, and the log does not depend on the nodes.
  if (voters.length <= 1) return readyCount < voters.length ? "the only voter stops" : undefined
  if (voters.length === 2) return "writes need both of the two voters; start a third node"
  return survives > 0 && 2 * (readyCount - 1) > voters.length
    ? undefined
    : `writes would stop with it, because another of the ${voters.length} voters is down, is behind or has a full disk`
}

/** The stats of a node once it has applied `version`. Undefined if that takes longer than `replyTimeout`. */
const statsOf = (
  { call }: Client["Service"],
  locate: Effect.Effect<Address>,
  version = 0
): Effect.Effect<Stats | undefined> =>
  Effect.flatMap(locate, (node) => call(StatsService, undefined, { node })).pipe(
    Effect.repeat({
      until: (stats) => stats.version >= version,
      schedule: Schedule.spaced("50 millis")
    }),
    Effect.timeout(replyTimeout),
    Effect.orElseSucceed(() => undefined)
  )

/** Waits until the client has heard where `node` listens. */
const addressOf = ({ nodes }: Client["Service"], node: string): Effect.Effect<Address> =>
  nodes.pipe(
    Stream.map((views) => views.get(node as NodeId)?.info.address as Address | undefined),
    Stream.filter((address) => address !== undefined),
    Stream.runHead,
    Effect.flatMap(Option.match({ onNone: () => Effect.never, onSome: Effect.succeed }))
  )
