/** The service that streams a backup to a client. */
import * as Cause from "effect/Cause"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Database } from "@distri/database/node/Database"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { type Callers, requireCloudKey } from "@distri/rpc/request/Access"
import * as Service from "@distri/rpc/service/Service"
import { rawOf } from "@distri/database/node/RawDatabase"

/** When a cloud puts a backup into its storage. The first is taken at once. @category models */
export interface BackupSchedule {
  /** Minute, hour, day, month and weekday: `"0 3 * * *"`. A time that the cloud has missed is made up. */
  readonly cron: string
  /** The time zone of `cron`: `"UTC"` or `"Europe/Berlin"`. */
  readonly zone: string
  /** How many verified backups stay. The bytes of a deleted file stay as long as a backup has it. Default 7. */
  readonly keep?: number | undefined
  /**
   * Also uploads the log within seconds of each write, so that `distri restore --at` can restore any moment since the
   * oldest backup. Refused on PostgreSQL. Default false.
   */
  readonly continuous?: boolean | undefined
  /** Who may take a backup with `distri backup`. Default: holders of the cloud key. */
  readonly callers?: Callers | undefined
}

/**
 * Streams the whole database at one version, which includes every write acknowledged before the call. With
 * `local`, streams what the node has applied, which needs no leader.
 *
 * A backup contains the system collections and all callers' stored write results. So by default the service
 * needs the cloud key; the option `backup` of `CloudNode` changes that.
 *
 * @category protocols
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
    Database.useSync((database) => {
      const { backup, localBackup = backup } = rawOf(database)
      return local ? localBackup : backup
    })
  ).pipe(
    Stream.catchCause((cause) => {
      const error = Cause.squash(cause)
      return error instanceof Unavailable ? Stream.fail(error) : Stream.failCause(cause)
    })
  )
)
