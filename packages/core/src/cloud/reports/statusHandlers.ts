/**
 * Answers the status services that every node offers.
 *
 * Handlers are built before the `Server` that counts requests, so they get their data through a `Deferred`
 * (`StatsSource`), which is completed at startup.
 */
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Hold from "@distri/store/apply/hold"
import { Database } from "@distri/database/node/Database"
import { LogMember } from "@distri/log/protocol/LogMember"
import { PeerIdentity as CallerIdentity } from "@distri/rpc/request/Access"
import { maySeeCollections } from "@distri/database/node/DatabaseServices"
import { IndexStats } from "@distri/database/protocol/IndexStats"
import { MissingIndexes } from "@distri/database/protocol/MissingIndexes"
import {
  DashboardStats,
  DetailedStats,
  Diagnosis,
  EngineStats,
  ReplicaStats
} from "@distri/features/monitoring/StatusServices"
import { StatsService } from "@distri/features/monitoring/StatsService"
import type { Server } from "@distri/rpc/server/Server"
import { type Detailed, Stats } from "@distri/features/monitoring/Stats"
import { SummarizeWork } from "@distri/features/admin/services/WorkflowServices"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"

/** Supplies the handlers with their data, once the node is assembled. @category services */
export class StatsSource extends Context.Service<StatsSource, Deferred.Deferred<StatsReaders>>()(
  "@distri/core/cloud/StatsSource"
) {
  static readonly layer = Layer.effect(StatsSource, Deferred.make<StatsReaders>())
}

interface StatsReaders {
  readonly server: Server["Service"]
  readonly detailedStats: Effect.Effect<Detailed>
  readonly diagnose: Effect.Effect<typeof Diagnosis.successSchema.Type>
}

/**
 * Here an anonymous caller is always local: a node that authenticates callers rejects anonymous Stats calls,
 * and a node that does not authenticate listens on loopback only.
 */
const currentCaller = Effect.zipWith(
  CallerIdentity,
  CurrentRequest,
  (identity, { isOperator }) => ({
    identity,
    isOperator: isOperator === true,
    isLocal: identity._tag === "Anonymous"
  })
)

const readers = Effect.flatMap(StatsSource, Deferred.await)
const readDetailedStats = Effect.flatMap(readers, ({ detailedStats }) => detailedStats)
const mayReadDatabase = Effect.zipWith(readers, currentCaller, ({ server }, caller) =>
  maySeeCollections(server.mayCall, caller)
)

/** @category layers */
export const layerStats = Layer.mergeAll(
  StatsService.toLayer(() => Effect.map(readDetailedStats, ({ stats }) => stats)),
  DetailedStats.toLayer(() => readDetailedStats),
  DashboardStats.toLayer(
    Effect.fnUntraced(function* () {
      const [{ server }, caller, { host }] = [yield* readers, yield* currentCaller, yield* Database]
      const title = host && (Hold.find(host.current())?.document["title"] as string | undefined)
      return {
        errors: server.errorCounts(),
        maySeeWork: server.mayCall(SummarizeWork._tag, caller),
        ...(title && { heldFor: maySeeCollections(server.mayCall, caller) ? title : "PostgreSQL" })
      }
    })
  ),
  Diagnosis.toLayer(() => Effect.flatMap(readers, ({ diagnose }) => diagnose)),
  EngineStats.toLayer(
    Effect.fnUntraced(function* () {
      const { servers } = yield* LogMember
      return (yield* mayReadDatabase) && servers !== undefined ? servers() : null
    })
  ),
  ReplicaStats.toLayer(
    Effect.fnUntraced(function* () {
      const { integrity } = yield* Database
      if (integrity === undefined) return null
      const log = yield* Effect.orElseSucceed((yield* LogMember).local.identity, () => "")
      const digests = yield* integrity.digests
      const { advice, ...status } = integrity.status()
      return { ...status, ...(advice !== undefined && { advice }), log, digests }
    })
  ),
  MissingIndexes.toLayer(
    Effect.fnUntraced(function* ({ declared }) {
      const { missingIndexes } = yield* Database
      if (!(yield* mayReadDatabase) || !missingIndexes) return []
      return declared ? yield* missingIndexes.report(declared) : missingIndexes.confirmed()
    })
  ),
  IndexStats.toLayer(
    Effect.fnUntraced(function* () {
      if (!(yield* mayReadDatabase)) return { slowQueries: [], builds: [] }
      const { documents, slowQueries } = yield* Database
      // A local read fails only while the replica is damaged.
      const builds = yield* Effect.orElseSucceed(
        documents.builds({ consistency: "local" }),
        () => []
      )
      return {
        slowQueries: slowQueries?.list() ?? [],
        builds: builds.map(({ failure, ...status }) => ({
          ...status,
          ...(failure !== undefined && { failure: failure.message })
        }))
      }
    })
  )
)

/** Returns the reply to the current caller, without the collections unless it may use the database. @category combinators */
export const detailedStats = (
  server: Server["Service"],
  report: { readonly stats: Effect.Effect<Stats> },
  cluster: string
): Effect.Effect<Detailed> =>
  Effect.zipWith(report.stats, currentCaller, (all, caller) => ({
    stats: maySeeCollections(server.mayCall, caller) ? all : new Stats({ ...all, collections: [] }),
    cluster,
    overloaded: { ...server.requestStats().counters.overloaded },
    latencies: server.recentLatencies()
  }))
