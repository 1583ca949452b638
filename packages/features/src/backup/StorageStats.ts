/** Defines the service that reports on storage and backups. It is apart, because `Stats` cannot gain fields. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"

const Period = Schema.Struct({ fromMs: Schema.Number, toMs: Schema.Number })

/**
 * What a node has seen within the last minute. Only nodes that have files or a schedule of backups offer it.
 *
 * @category services
 */
export class StorageStats extends Service.make("distri/StorageStats", {
  success: Schema.Struct({
    /** The age of the newest verified backup. Null if the node knows none, and absent without a schedule. */
    backupAgeMs: Schema.optional(Schema.NullOr(Schema.Number)),
    /** Why the storage cannot be used, or that a backup has failed or is overdue. */
    problem: Schema.optional(Schema.String),
    /** The age of the oldest application write that is not in the storage, or 0. Absent without continuous backup. */
    archiveLagMs: Schema.optional(Schema.Number),
    /** The first and the last moment of this cloud that can be restored, in log time. Absent before its first backup. */
    restorable: Schema.optional(Period),
    /** The latest period within `restorable` that cannot be restored. */
    gap: Schema.optional(Period)
  }),
  repeat: "read",
  always: true
}) {}
