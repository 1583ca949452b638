/**
 * Sets a node with `voter: false` apart, outside the log. `log/membership/pure/NonVoter.ts` has the log's side.
 *
 * Such a node may run a smaller program than the others. It then knows neither the schemas nor who may use the
 * database, so it leaves the calls that depend on them to the other nodes (LM31).
 */
import * as Effect from "effect/Effect"
import { DatabaseServices, DescribeCollection } from "@distri/database/node/DatabaseServices"
import { MissingIndexes } from "@distri/database/protocol/MissingIndexes"
import { languageOfService } from "@distri/database/protocol/numberedServices"
import * as Language from "@distri/store/command/Language"
import { bulkEditServices } from "@distri/features/admin/services/BulkEditServices"
import { editServices } from "@distri/features/admin/services/EditServices"
import { restoreServices } from "@distri/features/admin/services/RestoreServices"
import type { NodePart } from "@distri/features/node/NodePart"
import { ComputeOnly } from "@distri/features/node/ComputeOnly"
import type { CloudNodeOptions } from "./options/CloudNodeOptions.ts"
import { GateService } from "./GateService.ts"

export type Options = Pick<CloudNodeOptions, "collections" | "database" | "voter">

const collectionsOf = ({ collections }: Options) =>
  [collections ?? []].flat().map(({ collection }) => collection)

export const part = (options: Options): NodePart => {
  if (options.voter !== false) return {}
  const handlers = ComputeOnly.toLayer(() => Effect.succeed(collectionsOf(options)))
  return { services: [ComputeOnly], handlers }
}

/** Whether the node admits no client to the database, and lets the other nodes decide about them. */
export const defersAccess = ({ database, voter }: Options): boolean =>
  voter === false && database === undefined

/** The services that the node's reports omit, so that placement chooses other nodes for them. */
export const unreportedServices = (options: Options): ReadonlySet<string> => {
  if (options.voter !== false) return new Set()
  const edits = [...editServices, ...bulkEditServices, ...restoreServices].map(({ _tag }) => _tag)
  if (collectionsOf(options).length > 0) return new Set(edits)
  const ofDatabase = defersAccess(options)
    ? [...DatabaseServices.requests.keys(), MissingIndexes._tag]
    : []
  return new Set([...edits, GateService._tag, ...ofDatabase.filter((name) => !showsRelease(name))])
}

/** Other nodes tell its language by these. A node of 0.6.0 takes one without `DescribeCollection` for 0.0.0. */
const showsRelease = (service: string) =>
  service === DescribeCollection._tag || languageOfService(service) >= Language.floor
