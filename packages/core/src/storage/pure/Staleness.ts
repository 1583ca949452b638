/**
 * Decides whether a storage has a newer state than a cloud (CB24).
 *
 * Comparing versions is not enough, because a cloud that was set back uses them again. But log time never decreases
 * (RL7), so two positions of one history are ordered alike by version and by time.
 */
import * as LogArchive from "./LogArchive.ts"
import type { Position } from "./StoredBackups.ts"

/** The last state of a cloud that the storage has. */
export interface Latest extends Position {
  readonly cloud: string
  readonly chain: LogArchive.ListedChain | undefined
}

/** Ignores the cloud's earlier chains and their backups, which may be of a history that was abandoned. */
export const latestOf = (archive: LogArchive.LogArchive, cloud: string): Latest | undefined => {
  const current = LogArchive.currentChain(archive, cloud)
  const earlier = archive.chains.flatMap((chain) =>
    chain === current ? [] : LogArchive.backupsOf(archive, chain)
  )
  const backup = archive.backups.find(
    (each) => each.cloud === cloud && each.isVerified && each.position && !earlier.includes(each)
  )
  const end = current?.last?.to
  if (backup === undefined || (end !== undefined && !isLater(backup.position!, end)))
    return end && { cloud, chain: current, ...positionOf(end) }
  const isInChain = current && LogArchive.backupsOf(archive, current).includes(backup)
  return { cloud, chain: isInChain ? current : undefined, ...positionOf(backup.position!) }
}

/** The last state of the newest history. */
export const latest = (archive: LogArchive.LogArchive): Latest | undefined =>
  LogArchive.lineage(archive).flatMap((cloud) => latestOf(archive, cloud) ?? [])[0]

/** The last state of the restored cloud that has taken the storage over from `cloud`, if one has. */
export const successorOf = (archive: LogArchive.LogArchive, cloud: string): Latest | undefined => {
  const [owner, clouds] = [archive.ownership?.owner, LogArchive.lineage(archive)]
  return owner !== undefined && clouds.indexOf(cloud) > clouds.indexOf(owner)
    ? latestOf(archive, owner)
    : undefined
}

/** Whether `stored` cannot be part of the history that has passed through `known`. */
export const differs = (stored: Position, known: ReadonlyArray<Position>): boolean =>
  known.some(
    ({ index, time }) =>
      (index <= stored.index && time > stored.time) || (index >= stored.index && time < stored.time)
  )

export const isLater = (a: Position, b: Position): boolean =>
  (a.time - b.time || a.index - b.index) > 0

export const positionOf = ({ index, time }: Position): Position => ({ index, time })
