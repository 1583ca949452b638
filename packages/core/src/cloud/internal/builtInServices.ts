/** The services that every node has. */
import { DatabaseServices } from "../../database/node/DatabaseServices.ts"
import { languageOfService } from "../../database/protocol/numberedServices.ts"
import { IndexStats } from "../../database/protocol/IndexStats.ts"
import { MissingIndexes } from "../../database/protocol/MissingIndexes.ts"
import { LogServices } from "../../log/LogServices.ts"
import { AccessServices } from "../AccessServices.ts"
import * as BackupService from "../BackupService.ts"
import { ConsumerServices } from "../ConsumerServices.ts"
import { Diagnosis } from "../Diagnosis.ts"
import { EngineStats } from "../EngineStats.ts"
import { ListFailures } from "../FailureService.ts"
import { MoveServices } from "../MoveServices.ts"
import { NodeRequest } from "../NodeRequests.ts"
import { DashboardStats, DetailedStats, PublicServices } from "../PublicServices.ts"
import { ReplicaStats } from "../ReplicaStats.ts"
import { WorkflowServices } from "../workflows/WorkflowServices.ts"
import { ListLimits } from "./capacity.ts"
import * as NodeList from "./nodeList.ts"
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
