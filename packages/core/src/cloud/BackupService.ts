/** The service that streams a backup to a client. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Database } from "../database/node/Database.ts"
import { Unavailable } from "../log/ReplicatedLog.ts"
import * as Service from "../rpc/Service.ts"
import { requireCloudKey } from "./AccessServices.ts"

/**
 * Streams the whole database at one version, which includes every write acknowledged before the call. With
 * `local`, streams what the node has applied, which needs no leader.
 *
 * A backup contains the system collections and all callers' stored write results. So by default the service
 * needs the cloud key; the option `backup` of `CloudNode` changes that.
 *
 * @category protocols
 * @since 0.1.0
 */
export class TakeBackup extends Service.make("distri/TakeBackup", {
  payload: Schema.Struct({ local: Schema.optionalKey(Schema.Boolean) }),
  success: Schema.Uint8Array,
  error: Unavailable,
  stream: true,
  callers: requireCloudKey,
  access: "database",
  repeat: "read",
  // Each backup keeps one version of the database in memory.
  concurrency: 2
}) {}

export const layer = TakeBackup.toLayer(({ local }) =>
  Stream.unwrap(
    Effect.map(Database, ({ backup, localBackup = backup }) => (local ? localBackup : backup))
  ).pipe(
    Stream.catchCause((cause) => {
      const error = Cause.squash(cause)
      return error instanceof Unavailable ? Stream.fail(error) : Stream.failCause(cause)
    })
  )
)
