/** Decides which backups and which parts of the log archive may be deleted (CB7). */
import { hourOf } from "./ArchiveKeys.ts"
import * as LiveChain from "./LiveChain.ts"
import * as LogArchive from "./LogArchive.ts"
import * as StoredBackups from "./StoredBackups.ts"

const extrasMin = 7

export interface Rotation {
  /** The backups from before the new one began. No other is deleted (BK12). */
  readonly earlier: Pick<LogArchive.LogArchive, "backups">
  readonly keep: number
  readonly isNewScheduled: boolean
  /** This cloud, if it has continuous backup. */
  readonly shipping: string | undefined
}

/**
 * What may go once a new backup is verified. The live chain keeps its newest backup, even if the new one does not fit it.
 *
 * Only scheduled backups count towards `keep`. The others stay while they are newer than the oldest of those, and have
 * a limit of their own, so that a storage that fails often neither shortens the history nor fills up.
 */
export const outdatedBackups = (
  archive: LogArchive.LogArchive,
  { earlier, isNewScheduled, keep, shipping }: Rotation
) => {
  const before = new Set(earlier.backups.map(({ name }) => name))
  const all = LogArchive.backupsInHistory(archive).filter(({ name }) => before.has(name))
  const scheduled = all.filter((each) => LogArchive.kindOf(archive, each) === "scheduled")
  const room = isNewScheduled ? keep - 1 : keep
  const outdated = StoredBackups.outdated(scheduled, room + 1)
  const clouds = LogArchive.lineage(archive)
  let [scheduledKept, extrasKept] = [0, isNewScheduled ? 0 : 1]
  for (const backup of all) {
    if (backup.isUnavailable || outdated.includes(backup)) continue
    const hasRoom = scheduledKept < room && extrasKept < Math.max(keep, extrasMin)
    if (scheduled.includes(backup)) scheduledKept += 1
    else if (hasRoom && backup.isVerified && clouds.includes(backup.cloud)) extrasKept += 1
    else outdated.push(backup)
  }
  const live = shipping === undefined ? undefined : LiveChain.of(archive.chains, shipping)
  const needed = live && LogArchive.basesOf(archive, live)[0]
  return outdated.filter((backup) => backup !== needed)
}

/**
 * The hours, links and markers that no backup needs, whoever has deleted the backups. The chain that `shipping` continues
 * or begins may still wait for its first backup. A chain that stays keeps its last segment.
 */
export const unneeded = (archive: LogArchive.LogArchive, shipping: string | undefined) => {
  const live = shipping === undefined ? undefined : LiveChain.of(archive.chains, shipping)
  const names = new Set(archive.backups.map(({ name }) => name))
  const isOpen = ({ cloud, last, name, number }: LogArchive.ListedChain) =>
    cloud === shipping && (last ? name === live?.name : number >= (live?.number ?? 0))
  const plans = archive.chains.map((chain) => {
    const backups = LogArchive.backupsOf(archive, chain)
    // It may belong to this chain by its position.
    const isUnknown = archive.backups.some(
      (each) => each.isUnavailable && each.cloud === chain.cloud
    )
    if (isUnknown || (backups.length === 0 && isOpen(chain))) return { chain, hours: [], links: [] }
    const firstHour = backups.length === 0 ? Infinity : firstNeededHour(chain, backups)
    const links = chain.links.filter(({ backup }) => !names.has(backup))
    return { chain, hours: chain.hours.filter((hour) => hour < firstHour), links }
  })
  const remaining = plans
    .filter(
      ({ chain, hours, links }) =>
        hours.length + links.length < chain.hours.length + chain.links.length
    )
    .map(({ chain }) => chain)
  return plans.map((plan) => {
    const { cloud, endsEra, number } = plan.chain
    // A marker also concerns the chains before its own.
    const isEraGone = !remaining.some((each) => each.cloud === cloud && each.number <= number)
    return { ...plan, hasUnneededMarker: endsEra === true && isEraGone }
  })
}

const firstNeededHour = (
  { hours, last, links }: LogArchive.ListedChain,
  backups: ReadonlyArray<StoredBackups.StoredBackup>
) =>
  Math.min(
    hourOf(last?.to.time ?? 0),
    ...backups.map(({ name, position }) => {
      const hour = hourOf(position?.time ?? 0)
      if (links.some(({ backup }) => backup === name)) return hour
      // Another chain's backup belongs to this one only while the hours show that the log reaches back to it.
      return hours.findLast((each) => each <= hour) ?? hour
    })
  )
