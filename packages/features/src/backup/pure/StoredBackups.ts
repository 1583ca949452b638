/**
 * Names the backups in a storage, orders them, and decides which of them stay. The names are a stored format:
 * `backups/20270131T030000Z-CLOUD.backup`, and beside it an empty `.verified` once it has been read back.
 *
 * The date in a name is from some node's clock, and serves only people and the schedule. The order comes from the
 * succession of the storage's owners, and from each backup's position in the log of its cloud (BK18).
 */
import * as Schema from "effect/Schema"
import type { StoredObject } from "@distri/database/protocol/storage/Storage"

export const folder = "backups"

export interface StoredBackup {
  readonly name: string
  /** When it was begun, by the clock of the node that took it. */
  readonly atMs: number
  /** Another one after each restore. */
  readonly cloud: string
  readonly size: number
  readonly isVerified: boolean
  /** Of its last log entry. Absent if the backup's header has not been read, or cannot be. */
  readonly position?: Position | undefined
  /** The position is absent because of a failure that may pass. */
  readonly isUnavailable?: boolean
  /** Why the storage did not return the header. */
  readonly issue?: string
}

export interface Position {
  readonly index: number
  /** Log time, which never decreases (RL7). */
  readonly time: number
}

export const nameOf = (isoTime: string, cloud: string) =>
  `${isoTime.replaceAll(/[-:]|\.\d+/g, "")}-${cloud}`

export const keysOf = (name: string) => ({
  bytes: `${folder}/${name}.backup`,
  verified: `${folder}/${name}.verified`
})

const pattern = /^backups\/((\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\dZ)-(\w+))\.backup$/
const parseTime = Schema.decodeOption(Schema.DateFromString)

/** The latest date first. Objects with other names are not ours. */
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

/**
 * The newest first. `owners` has the latest first, and a cloud that it lacks was before them all.
 *
 * Log time goes before the index, which is used again if the disk or the server of a cloud is set back.
 */
export const inHistory = (all: ReadonlyArray<StoredBackup>, owners: ReadonlyArray<string>) => {
  const rank = ({ cloud }: StoredBackup) =>
    owners.includes(cloud) ? owners.indexOf(cloud) : owners.length
  const time = ({ atMs, position }: StoredBackup) => position?.time ?? atMs
  const index = ({ position }: StoredBackup) => position?.index ?? 0
  return all.toSorted(
    (a, b) => rank(a) - rank(b) || time(b) - time(a) || index(b) - index(a) || b.atMs - a.atMs
  )
}

/** The date of the newest verified backup, and that from which the schedule counts. */
export interface Dates {
  readonly newestMs?: number | undefined
  readonly ownMs?: number | undefined
}

const aheadMaxMs = 3_600_000

/**
 * `all` has the newest first. A backup from a clock that was far ahead must not stop the schedule. The one that this
 * node has `taken` counts in any case, so that no fault in the order lets it take backups without end.
 */
export const datesOf = (
  all: ReadonlyArray<StoredBackup>,
  cloud: string,
  taken: string | undefined,
  nowMs: number
): Dates => {
  const usable = all.filter(({ atMs, isVerified }) => isVerified && atMs < nowMs + aheadMaxMs)
  const own = usable
    .filter((backup) => backup.cloud === cloud)
    .filter(({ name }, at) => at === 0 || name === taken)
  const ownMs = own.length === 0 ? undefined : Math.max(...own.map(({ atMs }) => atMs))
  return { newestMs: ownMs ?? usable[0]?.atMs, ownMs }
}

/** The first second from `atMs` on that no backup has in its name. A clock that was set back repeats them. */
export const freeSecondMs = (all: ReadonlyArray<StoredBackup>, atMs: number): number => {
  let secondMs = atMs - (atMs % 1000)
  const taken = new Set(all.map((backup) => backup.atMs))
  while (taken.has(secondMs)) secondMs += 1000
  return secondMs
}

/**
 * What may go once a new backup is verified (BK12). `earlier` was listed before that began, the newest first. So two
 * leaders never delete each other's. One that is unavailable may be the newest, and waits for the next rotation.
 */
export const outdated = (earlier: ReadonlyArray<StoredBackup>, keep: number) => {
  const placed = earlier.filter(({ isUnavailable }) => !isUnavailable)
  const kept = placed.filter(({ isVerified }) => isVerified).slice(0, keep - 1)
  return placed.filter((backup) => !kept.includes(backup))
}

/**
 * No backup points to a file that was deleted before this log time (BK14). One from before a restore may point to
 * any, and so may one that cannot be read, and the first of a schedule, which is not listed while it is written.
 */
export const retainedSinceMs = (
  all: ReadonlyArray<StoredBackup>,
  cloud: string,
  isScheduled: boolean
): number => {
  if (all.length === 0) return isScheduled ? 0 : Infinity
  return all.reduce(
    (since, backup) => Math.min(since, backup.cloud === cloud ? (backup.position?.time ?? 0) : 0),
    Infinity
  )
}
