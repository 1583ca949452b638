/** The access rules that the options of a node set for its built-in services. */
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import type { Callers, Identity } from "@distri/rpc/request/Access"
import { closedDatabase } from "@distri/rpc/server/admit"
import * as BackupService from "@distri/features/backup/BackupService"
import { ConsumerServices } from "@distri/features/topics/ConsumerServices"
import { DataServices } from "@distri/features/upgrades/DataServices"
import { ListFailures } from "@distri/features/monitoring/failures/FailureService"
import { GetMove, SetMove, TakeMoveCopy } from "@distri/features/admin/services/MoveServices"
import { UserServices } from "@distri/features/admin/services/UserServices"
import { WorkflowServices } from "@distri/features/admin/services/WorkflowServices"
import type { CloudNodeOptions } from "./CloudNodeOptions.ts"

const operatorServices = WorkflowServices.merge(ConsumerServices, DataServices, UserServices).add(
  ListFailures,
  GetMove,
  SetMove
)

const backupServices = [BackupService.TakeBackup._tag, TakeMoveCopy._tag]

const isNode = ({ _tag }: Identity) => _tag === "Node"
const isOfCloud = ({ _tag }: Identity) => _tag === "Node" || _tag === "Cloud"

/** Clients of the database bypass services and rules, so only a function of the program adds to the default (AC8). */
export const databaseCallers = (
  given: CloudNodeOptions["database"],
  hasUsers: boolean
): Callers => {
  if (given === "nodes" || (given === undefined && hasUsers)) return "nodes"
  const isAdmitted = hasUsers ? isNode : isOfCloud
  return (caller) => isAdmitted(caller) || (given ? given(caller) : closedDatabase)
}

/**
 * By service name. Without a cloud key, `database: "nodes"` makes
 * `backup` default to `nodes` too, because any client could otherwise read the database through a backup. It
 * closes the services for workflows, consumers and accounts likewise.
 */
export const configuredCallers = (
  options: { readonly database: Callers; readonly backup?: Callers | undefined },
  { hasCloudKey }: { readonly hasCloudKey: boolean }
) => {
  const { database } = options
  const backupDefault = !hasCloudKey && database === "nodes" ? database : undefined
  const { backup = backupDefault } = options
  const callers = new Map<string, Callers>()
  for (const name of DatabaseServices.requests.keys()) callers.set(name, database)
  if (backupDefault !== undefined)
    for (const name of operatorServices.requests.keys()) callers.set(name, backupDefault)
  if (backup !== undefined) for (const name of backupServices) callers.set(name, backup)
  return callers
}

/** The services to which the operator is admitted in any case (AC11). Only the option `backup` can refuse that one. */
export const forOperator = (backup: Callers | undefined): ReadonlySet<string> =>
  new Set([
    ...DatabaseServices.merge(operatorServices).requests.keys(),
    ...(backup === undefined ? backupServices : [])
  ])
