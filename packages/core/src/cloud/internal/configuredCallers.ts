/** The access rules that the options of a node set for its built-in services. */
import type { Gate } from "../../database/caller/Gate.ts"
import { DatabaseServices } from "../../database/node/DatabaseServices.ts"
import type { Callers } from "../../rpc/Access.ts"
import * as BackupService from "../BackupService.ts"
import { ConsumerServices } from "../ConsumerServices.ts"
import { DataServices } from "../DataServices.ts"
import { ListFailures } from "../FailureService.ts"
import { GetMove, SetMove, TakeMoveCopy } from "../MoveServices.ts"
import * as NodePart from "../NodePart.ts"
import { UserServices } from "../UserServices.ts"
import { WorkflowServices } from "../workflows/WorkflowServices.ts"

const operatorServices = WorkflowServices.merge(ConsumerServices, DataServices, UserServices).add(
  ListFailures,
  GetMove,
  SetMove
)

const backupServices = [BackupService.TakeBackup._tag, TakeMoveCopy._tag]

/** Clients of the database pass by rules, so a node that has some admits only those that it is told of (AC8). */
export const databaseCallers = (given: Callers | undefined, { options }: Gate) => {
  const [ruled] = options.ruled
  if (given === undefined && NodePart.provided().some((part) => part.isPrivate)) return "nodes"
  if ((ruled === undefined && !options.isClosed) || typeof given === "function") return given
  if (given === undefined || given === "nodes") return "nodes"
  throw new TypeError(
    `database: "${given}" would let them skip ${ruled ? `the rules of ${ruled}` : "the gate of this closed node"}; remove the option, or give a function that admits only the keys that may use all documents`
  )
}

/**
 * By service name. Without a cloud key, `database: "nodes"` makes
 * `backup` default to `nodes` too, because any client could otherwise read the database through a backup. It
 * closes the services for workflows, consumers and accounts likewise.
 */
export const configuredCallers = (
  options: { readonly database?: Callers | undefined; readonly backup?: Callers | undefined },
  { hasCloudKey }: { readonly hasCloudKey: boolean }
) => {
  const { database } = options
  const backupDefault = !hasCloudKey && database === "nodes" ? database : undefined
  const { backup = backupDefault } = options
  const callers = new Map<string, Callers>()
  if (database !== undefined)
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
