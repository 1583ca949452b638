/**
 * Serves the health checks `live`, `ready`, `writes` and `rollout`. A cloud without a majority stays `ready`: it
 * still serves calls and local reads, so its nodes should keep running and stay in the load balancer.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Client } from "@distri/core/Client"
import * as Rollout from "@distri/core/operator/Rollout"
import { CloudNode } from "@distri/core/CloudNode"
import { Diagnosis } from "@distri/features/monitoring/StatusServices"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { Database } from "@distri/database/node/Database"
import type { Documents } from "@distri/database/protocol/Documents"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"
import { jsonType } from "../http/exchange.ts"
import { type CloudError, Problem } from "../http/problem.ts"
import type { Resources } from "../http/resources.ts"
import type { ApiRoute } from "../http/route.ts"

/** A check fails with its reason. The routes need no login, so a reason must not name an address. */
type Check = Effect.Effect<void, string>

/** Checks the node in this process. If there is none, checks the cloud through the client. */
export const healthChecks = Effect.gen(function* () {
  const client = yield* Client
  const node = yield* Effect.serviceOption(CloudNode)
  const database = Option.getOrUndefined(yield* Effect.serviceOption(Database))
  const { documents } = database ?? client
  const writes = Effect.andThen(checkWritesCommit(documents, client), checkRoom(database, client))
  return {
    ready: Option.isSome(node) ? checkNodeReady(node.value) : checkSomeNodeReady(client),
    // Probes share a result, so their rate does not set the rate of log entries. The check is
    // uninterruptible: if all its probes were interrupted, the cache would start a new write for the next.
    writes: Effect.uninterruptible(yield* Effect.cachedWithTTL(writes, "500 millis")),
    rollout: Effect.uninterruptible(
      yield* Effect.cachedWithTTL(checkRollout(client, node), "500 millis")
    )
  }
})

const checkNodeReady = (node: CloudNode["Service"]): Check =>
  Effect.flatMap(node.state, (state) =>
    state === "ready" ? Effect.void : Effect.fail(`the node is ${state}`)
  )

const checkSomeNodeReady = ({ nodes }: Client["Service"]): Check =>
  Stream.runForEach(Stream.take(nodes, 1), (views) =>
    Array.from(views.values()).some(({ info, status }) => status === "up" && info.state === "ready")
      ? Effect.void
      : Effect.fail("the gateway reaches no node that is ready")
  )

/** Checks the node in this process. If there is none, checks any node that is ready. */
const checkRollout = (
  client: Client["Service"],
  node: Option.Option<CloudNode["Service"]>
): Check =>
  Effect.gen(function* () {
    const views = Option.getOrUndefined(yield* Stream.runHead(client.nodes))?.values() ?? []
    const ready = Array.from(views).find(
      ({ info, status }) => status === "up" && info.state === "ready"
    )
    const address = Option.isSome(node)
      ? node.value.address
      : (ready?.info.address as Address | undefined)
    if (address === undefined)
      return yield* Effect.fail("the gateway reaches no node that is ready")
    return yield* Effect.mapError(Rollout.check(address), ({ message }) => message)
  }).pipe(Effect.provideService(Client, client))

/**
 * Commits a log entry that changes nothing: it deletes a document that does not exist, and the refusal proves
 * the commit. A read barrier is not enough: voters whose disks hang still confirm their leader.
 */
const checkWritesCommit = (documents: Documents<CloudError>, client: Client["Service"]): Check =>
  documents.execute({ _tag: "DeleteDocument", collection: "distri-health", id: "probe" }).pipe(
    Effect.catchIf(
      ({ _tag }) => _tag === "NotAuthorized",
      () => checkLeaderHasMajority(client)
    ),
    Effect.timeout("1 second"),
    Effect.catch((error) => {
      const { _tag } = error
      if (_tag === "CollectionNotFound" || _tag === "DocumentNotFound") return Effect.void
      return Effect.fail(
        "reason" in error && error.reason === "NotWriter"
          ? heldForMove
          : `no write was committed within 1 s (${_tag}); check that a majority of the voters runs, and their disks`
      )
    })
  )

/** A full database still commits the probe. If no node tells its size, the probe alone decides. */
const checkRoom = Effect.fnUntraced(function* (
  database: Database["Service"] | undefined,
  { call }: Client["Service"]
) {
  const usage = database?.usage
    ? database.usage()
    : (yield* Effect.orElseSucceed(
        call(Diagnosis, undefined, { timeout: "500 millis" }),
        () => undefined
      ))?.database
  if (usage?.isFull)
    return yield* Effect.fail(
      'the database is full, so writes that add data fail; see "distri stats"'
    )
})

const heldForMove =
  'writes are held for a move to PostgreSQL; once "distri engine move" has finished, restart all nodes with DISTRI_ENGINE. If it was interrupted, repeat it, or add --cancel'

/** For a gateway that may not use the database: asks the leader, since only it tracks all voters. */
const checkLeaderHasMajority = Effect.fnUntraced(function* ({ call, nodes }: Client["Service"]) {
  let stats = yield* call(StatsService, undefined)
  const views = Option.getOrThrow(yield* Stream.runHead(nodes))
  const address = views.get(stats.leader as NodeId)?.info.address
  if (stats.role !== "leader" && address !== undefined)
    stats = yield* call(StatsService, undefined, { node: address as Address })
  if (stats.role !== "leader" || stats.survives < 0) return yield* Effect.fail({ _tag: "NoLeader" })
})

const failIfStopping = (resources: Resources): Check =>
  Effect.suspend(() =>
    resources.isStopping ? Effect.fail("the gateway is shutting down") : Effect.void
  )

export const healthRoutes = (resources: Resources) =>
  Effect.map(healthChecks, ({ ready, rollout, writes }) => [
    // Exempt from `requestsMax`: a failed liveness probe would restart a gateway that is only busy.
    { ...route("live", "Whether the process runs", Effect.void), isUnlimited: true },
    route("ready", "Whether requests are served", Effect.andThen(failIfStopping(resources), ready)),
    route("writes", "Whether writes are committed", writes),
    route("rollout", "Whether the next node may stop", rollout)
  ])

const route = (name: string, summary: string, check: Check): ApiRoute => ({
  method: "GET",
  path: `/health/${name}`,
  allowsAnyHost: true,
  handle: (exchange) =>
    Effect.andThen(
      Effect.mapError(check, (reason) => new Problem(503, reason)),
      exchange.sendJson('{"status":"ok"}')
    ),
  operation: {
    id: `health.${name}`,
    tag: "monitoring",
    summary,
    responses: { 200: { type: jsonType, schema: Schema.Struct({ status: Schema.Literal("ok") }) } }
  }
})
