/** Defines the service that tells whether a node's replica is right. It is apart, because `Stats` cannot gain fields. */
import * as Schema from "effect/Schema"
import * as Service from "@distri/rpc/service/Service"

/**
 * The fields of `IntegrityStatus`, and the digests that the nodes compare. Null if an engine keeps the documents.
 *
 * @category services
 */
export class ReplicaStats extends Service.make("distri/ReplicaStats", {
  success: Schema.NullOr(
    Schema.Struct({
      /** `ok`, `disputed`, `damaged`, or a word of a later release. */
      state: Schema.String,
      advice: Schema.optionalKey(Schema.String),
      alarms: Schema.Number,
      repairs: Schema.Number,
      /** The id of the log that the versions refer to. */
      log: Schema.String,
      digests: Schema.Array(Schema.Struct({ version: Schema.Number, digest: Schema.String }))
    })
  ),
  repeat: "read",
  always: true
}) {}
