/**
 * Decides whether a storage has a newer state than a cloud (CB24).
 *
 * Comparing versions is not enough, because a cloud that was set back uses them again. But log time never decreases
 * (RL7), so two positions of one history are ordered alike by version and by time.
 */
import * as LiveChain from "./LiveChain.ts"
import * as LogArchive from "./LogArchive.ts"
import type { Position, StoredBackup } from "./StoredBackups.ts"

/** The last state of a cloud that the storage has. */
export interface Latest extends Position {
  readonly cloud: string
  readonly chain: LogArchive.ListedChain | undefined
  /** The newest backup of that history. */
  readonly backup: StoredBackup | undefined
}

/** The state that a restore gives, or the end of the live chain if that still waits for its backup. */
export const latestOf = (archive: LogArchive.LogArchive, cloud: string): Latest | undefined => {
  const [live, [range]] = [LiveChain.of(archive.chains, cloud), LogArchive.rangesOf(archive, cloud)]
  if (live !== undefined && (range === undefined || LogArchive.isAhead(live, range)))
    return { cloud, chain: live, backup: undefined, ...positionOf(live.last!.to) }
  return range && { cloud, chain: range.chain, backup: range.bases[0], ...positionOf(range.to) }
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

export const positionOf = ({ index, time }: Position): Position => ({ index, time })
