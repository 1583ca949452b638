/** Checks the options `storage` and `backup` of a node. */
import * as Cron from "effect/Cron"
import * as Layer from "effect/Layer"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import * as Options from "@distri/rpc/base/Options"
import { type Callers, isCallers } from "@distri/rpc/request/Access"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import type { BackupSchedule } from "./BackupService.ts"

/** The options of a node that concern its storage. `CloudNodeOptions` documents them. */
export interface StorageOptions {
  readonly storage?: Layer.Layer<Storage, unknown> | undefined
  readonly backup?: BackupSchedule | Callers | undefined
  readonly abandon?: string | undefined
  readonly restore?: string | undefined
  readonly data?: string | undefined
  readonly engine?: object | undefined
  readonly voter?: boolean | undefined
}

export const isSchedule = (backup: unknown): backup is BackupSchedule => Predicate.isObject(backup)

export const backupCallers = ({ backup }: StorageOptions): Callers | undefined =>
  isSchedule(backup) ? backup.callers : backup

export const storageIssue = ({ backup, storage }: StorageOptions): string | undefined => {
  if (storage !== undefined && !Layer.isLayer(storage))
    return `storage must be a layer, such as FolderStorage.layer(path) or S3.layer({ bucket }); for the folder of the database, did you mean "data"?`
  return isSchedule(backup) ? (findInSchedule(backup) ?? cronIssue(backup)) : undefined
}

const findInSchedule = Options.issueFinder<BackupSchedule>(
  "the option backup of CloudNode.layer",
  {
    cron: Options.text,
    zone: Options.text,
    keep: (value) => (Number.isInteger(value) && Number(value) >= 1) || "a whole number from 1",
    continuous: (value) => typeof value === "boolean" || "true or false",
    callers: (value) => isCallers(value) || `"anyone", "clients", "nodes", or a function`
  },
  { synonyms: { schedule: "cron", timeZone: "zone", retain: "keep" } }
)

const cronIssue = ({ cron, zone }: BackupSchedule) => {
  const cure = `write backup: { cron: "0 3 * * *", zone: "UTC" } for 3:00 each day`
  if (!cron || !zone) return `a schedule of backups needs cron and zone; ${cure}`
  const next = Result.try(() => Cron.next(Cron.parseUnsafe(cron, zone), 0))
  return Result.isFailure(next)
    ? `no backup can be taken at "${cron}" in "${zone}" (${(next.failure as Error).message}); ${cure}`
    : undefined
}
