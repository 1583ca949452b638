/** The services that every node has, and the parts for those that belong to no feature. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import { IndexStats } from "@distri/database/protocol/IndexStats"
import { MissingIndexes } from "@distri/database/protocol/MissingIndexes"
import { LogServices } from "@distri/log/protocol/LogServices"
import { AccessServices } from "@distri/features/admin/services/AccessServices"
import * as BackupService from "@distri/features/backup/BackupService"
import { ConsumerServices } from "@distri/features/topics/ConsumerServices"
import {
  DashboardStats,
  DetailedStats,
  Diagnosis,
  EngineStats,
  PublicServices,
  ReplicaStats
} from "@distri/features/monitoring/StatusServices"
import { ListFailures } from "@distri/features/monitoring/failures/FailureService"
import { MoveServices } from "@distri/features/admin/services/MoveServices"
import { NodeRequest } from "@distri/features/node/NodeRequests"
import { WorkflowServices } from "@distri/features/admin/services/WorkflowServices"
import { type NodePart, type NodeSetup, servicesOf } from "@distri/features/node/NodePart"
import * as Presences from "@distri/features/presence/node"
import * as Functions from "@distri/functions/node/serve"
import { CurrentReferences } from "@distri/database/node/references/references"
import { CurrentTriggers } from "@distri/database/node/triggers/triggers"
import * as NodeList from "./reports/nodeList.ts"
import * as OtherReplicas from "./otherReplicas.ts"
import * as Capacity from "./capacity.ts"
import { kindsOf, ServiceKinds } from "./ServiceKinds.ts"
import { layerStats } from "./reports/statusHandlers.ts"

/** They give no access to documents. */
const statusServices = PublicServices.add(
  DetailedStats,
  DashboardStats,
  Diagnosis,
  EngineStats,
  IndexStats,
  ReplicaStats,
  MissingIndexes,
  Capacity.ListLimits,
  NodeList.ListNodes
)

/** A handler reaches these only through the gate. */
export const guardedServices = DatabaseServices.merge(
  LogServices,
  AccessServices,
  WorkflowServices,
  ConsumerServices,
  MoveServices
).add(BackupService.TakeBackup, ListFailures, NodeRequest, OtherReplicas.CopyReplica)

export const builtInServices = statusServices.merge(guardedServices)

/** The log and the database, and what their nodes ask each other. */
export const replicaPart = ({ references, triggers }: NodeSetup): NodePart => ({
  services: [...servicesOf(DatabaseServices, LogServices), NodeRequest, OtherReplicas.CopyReplica],
  database: Layer.merge(
    Layer.succeed(CurrentReferences, references),
    Layer.succeed(CurrentTriggers, triggers)
  ),
  handlers: Layer.mergeAll(DatabaseServices.layer, LogServices.layer, OtherReplicas.handlers)
})

/** The program's queries, mutations and presences. */
export const functionsPart = ({ node, services }: NodeSetup): NodePart => {
  const kinds = kindsOf(services.values())
  return {
    services: [
      ...servicesOf(Functions.servicesFor(services)),
      ...(kinds.length > 0 ? [ServiceKinds] : [])
    ],
    handlers: Layer.merge(
      Presences.withFunctions(services, node),
      ServiceKinds.toLayer(() => Effect.succeed(kinds))
    )
  }
}

export const statusPart: NodePart = {
  services: [...servicesOf(statusServices), ListFailures],
  handlers: Layer.mergeAll(layerStats, NodeList.layer, Capacity.handler)
}
