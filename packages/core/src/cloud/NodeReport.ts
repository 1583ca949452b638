/**
 * What a node says about itself: its state, its `UpdateInfo` and its `Stats`.
 *
 * Handlers are built before the server that counts for Stats, so the answer to Stats is filled in
 * once the node is put together (`StatsSource`).
 */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Ref from "effect/Ref"
import { Database } from "../database/Database.ts"
import { LogMember, type LogStatus } from "../log/LogMember.ts"
import { ReplicatedLog } from "../log/ReplicatedLog.ts"
import { protocol, release } from "../rpc/Handshake.ts"
import { PeerIdentity } from "../rpc/Access.ts"
import { knowsCollections } from "../database/DatabaseServices.ts"
import { StatsService } from "./PublicServices.ts"
import { Server } from "../rpc/Server.ts"
import type { Address } from "../transport/Address.ts"
import { Load } from "../rpc/Load.ts"
import type { NodeTable } from "../nodes/NodeTable.ts"
import { moved } from "./pure/UpdateSchedule.ts"
import { Stats } from "./Stats.ts"
import {
  Incarnation,
  type LoadInfo,
  type NodeId,
  type NodeState,
  UpdateInfo
} from "../rpc/UpdateInfo.ts"

/**
 * Where the handler of Stats finds its answer.
 *
 * @category services
 * @since 0.1.0
 */
export class StatsSource extends Context.Service<
  StatsSource,
  Deferred.Deferred<Effect.Effect<Stats>>
>()("@distri/core/cloud/StatsSource") {
  static readonly layer = Layer.effect(StatsSource, Deferred.make<Effect.Effect<Stats>>())
}

/**
 * The handler of Stats.
 *
 * @category layers
 * @since 0.1.0
 */
export const layerStats = StatsService.toLayer(() =>
  Effect.flatMap(StatsSource, (source) => Effect.flatten(Deferred.await(source)))
)

/**
 * The answer to Stats, for the caller of the handler that runs: it names collections only if the caller may use them.
 *
 * @category combinators
 */
export const statsForCaller = (
  { mayCall }: Pick<Server["Service"], "mayCall">,
  stats: Effect.Effect<Stats>
): Effect.Effect<Stats> =>
  Effect.zipWith(stats, PeerIdentity, (all, identity) => {
    // Stats has no answer for anonymous callers where there is a key.
    const caller = { identity, isLocal: identity._tag === "Anonymous" }
    return knowsCollections(mayCall, caller) ? all : new Stats({ ...all, collections: [] })
  })

/**
 * Takes what the node `from` reports: about itself, or it is dropped.
 *
 * @category combinators
 * @since 0.1.0
 */
export const take =
  ({ report }: NodeTable["Service"]) =>
  (from: NodeId, info: UpdateInfo): Effect.Effect<void> =>
    from === info.node
      ? report(info)
      : Effect.logWarning(`a report of ${from} in the name of ${info.node} was dropped`)

/**
 * @category models
 * @since 0.1.0
 */
export interface NodeReport {
  readonly state: Effect.Effect<NodeState>
  readonly setState: (state: NodeState) => Effect.Effect<void>
  /** The report as of now. Each has a sequence number of its own. */
  readonly current: Effect.Effect<UpdateInfo>
  /** Whether `info`, an earlier report, still says what others act on. */
  readonly holds: (info: UpdateInfo) => Effect.Effect<boolean>
  readonly load: Effect.Effect<LoadInfo>
  readonly stats: Effect.Effect<Stats>
  /** Connections of clients. */
  readonly clients: () => number
  /** Counts a client's connection while `session` runs. */
  readonly counted: <A, E, R>(session: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

/**
 * What a node says of itself before it has begun: which process it is, and where.
 *
 * @category constructors
 * @since 0.1.0
 */
export const first = (node: NodeId, address: Address, startedAtMs: number): UpdateInfo =>
  new UpdateInfo({
    node,
    address,
    incarnation: Incarnation.make(startedAtMs),
    seq: 0,
    state: "starting",
    role: "replica",
    version: 0,
    load: { inFlight: 0, queued: 0, eventLoopP99Ms: 0, heapRatio: 0 },
    capacity: 1,
    services: [],
    protocol,
    clock: startedAtMs
  })

/**
 * @category constructors
 * @since 0.1.0
 */
export const make = Effect.fnUntraced(function* (options: {
  /** The first report, of before there was anything to tell. */
  readonly self: UpdateInfo
  /** Default: the number of cores. */
  readonly capacity: number | undefined
}) {
  const database = yield* Database
  const log = yield* ReplicatedLog
  const member = yield* LogMember
  const loadOfNode = yield* Load
  const server = yield* Server
  const startedMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
  const life = yield* makeLife
  const { address, incarnation, node } = options.self
  const identity = {
    node,
    address,
    incarnation,
    capacity: options.capacity ?? loadOfNode.cores
  }
  let seq = options.self.seq + 1

  const load = Effect.map(loadOfNode.sample, (sample): LoadInfo => {
    const { queued, running, waiting } = server.requestStats()
    return { ...sample, inFlight: running - waiting, queued }
  })
  const acting = { state: life.state, load, log: member.status }
  const { collections, digest, version } = database
  const observed = Effect.all({ ...acting, digest, collections })

  const current = Effect.gen(function* () {
    const { digest, log, ...rest } = yield* observed
    return UpdateInfo.fitting({
      ...identity,
      ...rest,
      seq: seq++,
      role: log.role,
      version: digest.version,
      digest: { index: digest.version, value: digest.digest },
      services: server.services(),
      protocol,
      clock: yield* Clock.currentTimeMillis
    })
  })

  const holds = (info: UpdateInfo) =>
    Effect.map(Effect.all({ ...acting, version }), ({ log: { role }, ...now }) =>
      saysTheSame(info, { ...now, role, services: info.services })
    )

  const stats = Effect.gen(function* () {
    const { counters, waiting: _, ...standing } = server.requestStats()
    const nowMs = Number(yield* Clock.monotonicTimeNanos) / 1e6
    return new Stats({
      ...identity,
      ...(yield* Effect.map(observed, ({ digest, log, ...rest }) => ({
        ...rest,
        ...digest,
        ...standingOf(log)
      }))),
      ...counters,
      ...standing,
      refused: { ...counters.refused },
      release,
      uptimeMs: nowMs - startedMs,
      ...life.counts(),
      durability: log.info.durability
    })
  })

  const { counts: _, ...rest } = life
  const report: NodeReport = { ...rest, current, holds, load, stats }
  return report
})

const saysTheSame = (before: UpdateInfo, now: Parameters<typeof UpdateInfo.substance>[0]) =>
  UpdateInfo.substance(before) === UpdateInfo.substance(now) && !moved(before.load, now.load)

const standingOf = ({ leader, role, survives, term, voters }: LogStatus) => ({
  role,
  survives,
  term,
  voters,
  ...(leader !== undefined && { leader })
})

/** The state of a node, and what is counted beside requests. */
const makeLife = Effect.gen(function* () {
  const ref = yield* Ref.make<NodeState>("starting")
  let clients = 0
  let outages = 0
  return {
    state: Ref.get(ref),
    setState: (next: NodeState) =>
      Ref.modify(ref, (before) => {
        if (before === "ready" && next !== "draining") outages++
        return [undefined, next]
      }),
    counted: <A, E, R>(session: Effect.Effect<A, E, R>) =>
      Effect.acquireUseRelease(
        Effect.sync(() => clients++),
        () => session,
        () => Effect.sync(() => clients--)
      ),
    clients: () => clients,
    counts: () => ({ connections: clients, outages })
  }
})
