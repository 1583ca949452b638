/** Decides which backups and which parts of the log archive may be deleted (CB7). */
import { hourOf } from "./ArchiveKeys.ts"
import * as LogArchive from "./LogArchive.ts"
import * as StoredBackups from "./StoredBackups.ts"

const extrasMin = 7

/**
 * What may go once a new backup is verified. `earlier` has the backups from before it began.
 *
 * Only scheduled backups count towards `keep`. The others stay while they are newer than the oldest of those, and have
 * a limit of their own, so that a storage that fails often neither shortens the history nor fills up.
 */
export const outdatedBackups = (
  earlier: LogArchive.LogArchive,
  keep: number,
  isNewScheduled: boolean
) => {
  const scheduled = earlier.backups.filter(
    (each) => LogArchive.kindOf(earlier, each) === "scheduled"
  )
  const room = isNewScheduled ? keep - 1 : keep
  const outdated = StoredBackups.outdated(scheduled, room + 1)
  const clouds = LogArchive.lineage(earlier)
  let [scheduledKept, extrasKept] = [0, isNewScheduled ? 0 : 1]
  for (const backup of StoredBackups.inHistory(earlier.backups, clouds)) {
    if (backup.isUnavailable || outdated.includes(backup)) continue
    const hasRoom = scheduledKept < room && extrasKept < Math.max(keep, extrasMin)
    if (scheduled.includes(backup)) scheduledKept += 1
    else if (hasRoom && backup.isVerified && clouds.includes(backup.cloud)) extrasKept += 1
    else outdated.push(backup)
  }
  return outdated
}

/**
 * The hours and links that no backup needs, whoever has deleted the backups. `shipping` is the cloud that ships now, if
 * one does: its chain may still wait for its first backup. A chain that stays keeps its last segment.
 */
export const unneeded = (archive: LogArchive.LogArchive, shipping: string | undefined) => {
  const current = shipping === undefined ? undefined : LogArchive.currentChain(archive, shipping)
  return archive.chains.flatMap((chain) => {
    // It may belong to this chain by its position.
    if (archive.backups.some(({ cloud, isUnavailable }) => isUnavailable && cloud === chain.cloud))
      return []
    const linked = LogArchive.backupsOf(archive, chain)
    const isOpen = chain.cloud === shipping && chain.number >= (current?.number ?? 0)
    if (linked.length === 0)
      return isOpen ? [] : [{ chain, hours: chain.hours, links: chain.links }]
    const sinceMs = Math.min(
      chain.last?.to.time ?? 0,
      ...linked.map(({ position }) => position?.time ?? 0)
    )
    const links = chain.links.filter(({ backup }) => !linked.some(({ name }) => name === backup))
    return [{ chain, hours: chain.hours.filter((hour) => hour < hourOf(sinceMs)), links }]
  })
}
