/** The services of `distri db keep`. A node offers them only if one of its `collections` has the option `keep`. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { ListMigrations } from "../upgrades/DataServices.ts"
import { ActionRefused } from "../node/OperatorError.ts"

/** `declared` and `inForce` describe a bound, as in "newest 100 by at per monitorId". */
export class ListBounds extends Service.make("distri/ListBounds", {
  // Before a bound is applied, a node asks the others for theirs.
  callers: Service.callersOf(Service.optionsOf(ListMigrations)),
  repeat: "read",
  success: Schema.Array(
    Schema.Struct({
      collection: Schema.String,
      declared: Schema.String,
      inForce: Schema.NullOr(Schema.String)
    })
  )
}) {}

/**
 * Counts the documents beyond the declared bound, or else puts that bound into force. That is refused while a node
 * declares another bound, unless `force` is set.
 */
export class ApplyBound extends Service.make("distri/ApplyBound", {
  callers: requireCloudKey,
  repeat: "pure",
  payload: Schema.Struct({
    collection: Schema.String,
    isDryRun: Schema.Boolean,
    force: Schema.Boolean
  }),
  success: Schema.Struct({
    declared: Schema.String,
    documents: Schema.Natural,
    /** The collections in which these deletes cascade, or clear references. */
    referrers: Schema.Array(Schema.String),
    /** Only a dry run counts them. */
    excess: Schema.optionalKey(Schema.Natural)
  }),
  error: ActionRefused
}) {}
