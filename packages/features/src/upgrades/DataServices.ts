/**
 * The services with which an operator sees and runs migrations, and sees cascades. Callers need the cloud key. A node
 * offers them only if one of its `collections` has an upgrade, a default for decoding or a reference.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey, requireNodeOrCloudKey } from "@distri/rpc/request/Access"
import { bulkEditServices, ClassifyRows } from "../admin/services/BulkEditServices.ts"
import { editServices } from "../admin/services/EditServices.ts"
import { restoreServices } from "../admin/services/RestoreServices.ts"
import { ActionRefused } from "../node/OperatorError.ts"

/** @category models */
export const MigrationStatus = Schema.Struct({
  collection: Schema.String,
  /** Equal on nodes that have the same schema and upgrades. */
  fingerprint: Schema.String,
  documents: Schema.Natural,
  /** How many are not stored as reads show them. Absent until the node has counted them. */
  outdated: Schema.optionalKey(Schema.Natural),
  /** How many fit no schema, or make an upgrade throw. Absent likewise. */
  unfit: Schema.optionalKey(Schema.Natural),
  /** Only from the leader: when it will migrate them. */
  dueInMs: Schema.optionalKey(Schema.Finite)
})
/** @category models */
export type MigrationStatus = typeof MigrationStatus.Type

/** With `count`, waits for up to 20 s until the node has counted. @category protocols */
export class ListMigrations extends Service.make("distri/ListMigrations", {
  // Before a migration, a node asks the others for their schemas.
  callers: requireNodeOrCloudKey,
  repeat: "read",
  payload: Schema.Struct({ count: Schema.Boolean }),
  success: Schema.Array(MigrationStatus)
}) {}

/**
 * Rewrites the outdated documents of a collection. It is refused while a node has another schema, unless `force` is
 * set. Each item has the totals so far, and the documents that have failed since the last item.
 *
 * @category protocols
 */
export class Migrate extends Service.make("distri/Migrate", {
  callers: requireCloudKey,
  stream: true,
  payload: Schema.Struct({ collection: Schema.String, force: Schema.Boolean }),
  success: Schema.Struct({
    total: Schema.Natural,
    scanned: Schema.Natural,
    rewritten: Schema.Natural,
    undecodable: Schema.Natural,
    failed: Schema.Array(Schema.Struct({ id: Schema.String, issue: Schema.String }))
  }),
  error: ActionRefused
}) {}

/**
 * Returns the documents as `Migrate` would store them, and writes nothing. Both lists are encoded by `Packed` of the
 * store, which keeps dates and bytes. A document that fails stays as it is.
 *
 * @category protocols
 */
export class UpgradeDocuments extends Service.make("distri/UpgradeDocuments", {
  callers: requireCloudKey,
  repeat: "read",
  payload: Schema.Struct({ collection: Schema.String, documents: Schema.Uint8Array }),
  success: Schema.Uint8Array,
  error: ActionRefused
}) {}

/** The deleted documents whose cascade is under way, and how many documents still refer to them. @category models */
export const CascadeStatus = Schema.Struct({
  collection: Schema.String,
  /** At most 10 of `deleted`. */
  ids: Schema.Array(Schema.String),
  deleted: Schema.Natural,
  referring: Schema.Natural
})
/** @category models */
export type CascadeStatus = typeof CascadeStatus.Type

/** @category protocols */
export class ListCascades extends Service.make("distri/ListCascades", {
  callers: requireCloudKey,
  repeat: "read",
  success: Schema.Array(CascadeStatus)
}) {}

/** `path` of a document of `from` has the `key` of one of `to`, or with `isShared` of another collection. @category models */
export const ReferenceInfo = Schema.Struct({
  from: Schema.String,
  path: Schema.String,
  to: Schema.String,
  key: Schema.String,
  onDelete: Schema.String,
  /** How `clear` empties the field. */
  clearsBy: Schema.optional(Schema.Literals(["null", "unset", "pull"])),
  isShared: Schema.Boolean
})
/** @category models */
export type ReferenceInfo = typeof ReferenceInfo.Type

/** @category protocols */
export class ListReferences extends Service.make("distri/ListReferences", {
  callers: requireCloudKey,
  repeat: "read",
  success: Schema.Array(ReferenceInfo)
}) {}

export const upkeepServices = [
  ListMigrations,
  Migrate,
  UpgradeDocuments,
  ClassifyRows,
  ListCascades,
  ListReferences
] as const

/** All of the operator's services for documents. */
export class DataServices extends RpcGroup.make(
  ...upkeepServices,
  ...editServices,
  ...bulkEditServices,
  ...restoreServices
) {}
