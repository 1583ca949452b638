/**
 * Names the backups in a storage, and decides which of them stay. The names are a stored format:
 * `backups/20270131T030000Z-CLOUD.backup`, and beside it an empty `.verified` once it has been read back.
 */
import * as Schema from "effect/Schema"
import type { StoredObject } from "../Storage.ts"

export const folder = "backups"

export interface StoredBackup {
  readonly name: string
  /** It has every write that was acknowledged before this time. */
  readonly atMs: number
  /** Another one after each restore. */
  readonly cloud: string
  readonly size: number
  readonly isVerified: boolean
}

export const nameOf = (isoTime: string, cloud: string) =>
  `${isoTime.replaceAll(/[-:]|\.\d+/g, "")}-${cloud}`

export const keysOf = (name: string) => ({
  bytes: `${folder}/${name}.backup`,
  verified: `${folder}/${name}.verified`
})

const pattern = /^backups\/((\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-(\w+))\.backup$/
const parseTime = Schema.decodeOption(Schema.DateFromString)

/** The newest first. Objects with other names are not ours. */
export const among = (objects: ReadonlyArray<StoredObject>): ReadonlyArray<StoredBackup> => {
  const keys = new Set(objects.map(({ key }) => key))
  return objects
    .filter(({ key }) => pattern.test(key))
    .flatMap(({ key, size }) => {
      const time = parseTime(key.replace(pattern, "$2-$3-$4:$5:$6"))
      if (time._tag === "None") return []
      const name = key.replace(pattern, "$1")
      const atMs = time.value.getTime()
      const cloud = key.replace(pattern, "$7")
      return { name, atMs, cloud, size, isVerified: keys.has(keysOf(name).verified) }
    })
    .toSorted((a, b) => b.atMs - a.atMs)
}

/** What may go once the backup of `latestMs` is verified (BK12). Later ones may be another leader's, and under way. */
export const outdated = (all: ReadonlyArray<StoredBackup>, latestMs: number, keep: number) => {
  const earlier = all.filter(({ atMs }) => atMs < latestMs)
  const kept = earlier.filter(({ isVerified }) => isVerified).slice(0, keep - 1)
  return earlier.filter((backup) => !kept.includes(backup))
}

/**
 * No backup points to a file that was deleted before this time (BK14). One from before a restore may point to any,
 * and so may the first of a schedule, which is not listed while it is written.
 */
export const retainedSinceMs = (
  all: ReadonlyArray<StoredBackup>,
  cloud: string,
  isScheduled: boolean
): number => {
  if (all.some((backup) => backup.cloud !== cloud)) return 0
  return all.at(-1)?.atMs ?? (isScheduled ? 0 : Infinity)
}
