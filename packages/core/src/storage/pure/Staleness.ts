/**
 * Decides whether a storage has a newer state than a cloud (CB24).
 *
 * Comparing versions is not enough, because a cloud that was set back uses them again. But log time never decreases
 * (RL7), so two positions of one history are ordered alike by version and by time.
 */
import * as LogArchive from "./LogArchive.ts"
import type { Position, StoredBackup } from "./StoredBackups.ts"

/** The last state of a cloud that the storage has. */
export interface Latest extends Position {
  readonly cloud: string
  readonly chain: LogArchive.ListedChain | undefined
  /** The newest backup of that history. */
  readonly backup: StoredBackup | undefined
}

/** Ignores the cloud's earlier chains and their backups, which may be of a history that was abandoned. */
export const latestOf = (archive: LogArchive.LogArchive, cloud: string): Latest | undefined => {
  const current = leadingChain(archive, cloud)
  const earlier = archive.chains.flatMap((chain) =>
    chain === current ? [] : LogArchive.backupsOf(archive, chain)
  )
  const backup = archive.backups.find(
    (each) => each.cloud === cloud && each.isVerified && each.position && !earlier.includes(each)
  )
  const end = current?.last?.to
  const isInChain = backup && current && LogArchive.backupsOf(archive, current).includes(backup)
  if (backup === undefined || (end !== undefined && !isLater(backup.position!, end)))
    return (
      end && { cloud, chain: current, backup: isInChain ? backup : undefined, ...positionOf(end) }
    )
  return { cloud, chain: isInChain ? current : undefined, backup, ...positionOf(backup.position!) }
}

/**
 * The newest chain, unless that has no backup and an earlier chain has overtaken it. That happens if the uploads of a
 * deposed leader arrive late, and its successor has continued another chain.
 */
const leadingChain = (archive: LogArchive.LogArchive, cloud: string) => {
  let leading: LogArchive.ListedChain | undefined
  for (const chain of archive.chains) {
    if (chain.cloud !== cloud || chain.last === undefined) continue
    const [end, leadingEnd] = [chain.last.to, leading?.last?.to]
    if (!leadingEnd || (end.index > leadingEnd.index && end.time >= leadingEnd.time))
      leading = chain
    if (LogArchive.basesOf(archive, chain).length > 0) break
  }
  return leading
}

/** The last state of the newest history. */
export const latest = (archive: LogArchive.LogArchive): Latest | undefined =>
  LogArchive.lineage(archive).flatMap((cloud) => latestOf(archive, cloud) ?? [])[0]

/**
 * The last state of the restored cloud that has replaced `cloud`, if one has. An heir may be a restore drill. It counts
 * only if it has uploaded writes, and nothing shows that `cloud` has run beside it.
 */
export const successorOf = (
  archive: LogArchive.LogArchive,
  cloud: string,
  runsSinceMs: number
): Latest | undefined => {
  if (archive.ownership === undefined) return undefined
  const [{ heir, owner }, clouds] = [archive.ownership, LogArchive.lineage(archive)]
  const later = clouds.slice(0, Math.max(0, clouds.indexOf(cloud)))
  if (later.includes(owner)) return latestOf(archive, owner)
  if (heir === undefined || runsSinceMs <= heir.sinceMs) return undefined
  const written = archive.chains.find(
    (chain) => later.includes(chain.cloud) && (chain.last?.to.index ?? 0) > chain.start.index
  )
  return written && latestOf(archive, written.cloud)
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
