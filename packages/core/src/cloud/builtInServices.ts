/** The services that every node has. */
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import { languageOfService } from "@distri/database/protocol/numberedServices"
import { IndexStats } from "@distri/database/protocol/IndexStats"
import { MissingIndexes } from "@distri/database/protocol/MissingIndexes"
import { LogServices } from "@distri/log/protocol/LogServices"
import { AccessServices } from "@distri/features/admin/AccessServices"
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
import { MoveServices } from "@distri/features/admin/MoveServices"
import { NodeRequest } from "@distri/features/node/NodeRequests"
import { WorkflowServices } from "@distri/features/admin/WorkflowServices"
import { ListLimits } from "./capacity.ts"
import * as NodeList from "./reports/nodeList.ts"
import * as OtherReplicas from "./otherReplicas.ts"

/** They give no access to documents. */
const statusServices = PublicServices.add(
  DetailedStats,
  DashboardStats,
  Diagnosis,
  EngineStats,
  IndexStats,
  ReplicaStats,
  MissingIndexes,
  ListLimits,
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

/** A node omits the services of later languages, which is how it reports its own. */
export const builtInServicesFor = (language: number) => {
  const later = [...builtInServices.requests.keys()].filter(
    (name) => languageOfService(name) > language
  )
  return builtInServices.omit(...(later as Array<never>))
}
