/**
 * Decides what the backups and the chains of a storage can restore, and which history is the newest (CB5, CB6).
 *
 * Each segment begins exactly where another ends. Two leaders, or a put that seemed to fail, add side branches, so a
 * chain is a tree, and a restore follows one path of it.
 */
import { type Chain, hourOf, idOf, type Segment } from "./ArchiveKeys.ts"
import * as LiveChain from "./LiveChain.ts"
import { type Ownership, succession } from "./Ownership.ts"
import { inHistory, type Position, type StoredBackup } from "./StoredBackups.ts"

export interface ListedChain extends Chain {
  /** The segment that reaches furthest. */
  readonly last: Segment | undefined
  /** The positions after which a segment is missing, ascending. Undefined unless `Archive.holes` has searched. */
  readonly holes?: ReadonlyArray<Position> | undefined
  /** The hash of the content with which it began. Undefined unless `Archive.withStarts` has found it. */
  readonly startContent?: string | undefined
}

export type RankedChain = ListedChain & LiveChain.Rank

export interface LogArchive {
  readonly ownership: Ownership | undefined
  /** As in `History`. */
  readonly backups: ReadonlyArray<StoredBackup>
  /** By number, descending. `LiveChain.rank` orders those of one cloud. */
  readonly chains: ReadonlyArray<ListedChain>
}

export type Base = StoredBackup & { readonly position: Position }

/** Each moment from `from` to `to` can be restored. Without a chain, it is the one moment of a backup. */
export interface Range {
  readonly cloud: string
  readonly chain: RankedChain | undefined
  /** Verified, and the newest first. Never empty. */
  readonly bases: ReadonlyArray<Base>
  readonly from: Position
  readonly to: Position
}

const isBase = (backup: StoredBackup): backup is Base =>
  backup.isVerified && backup.position !== undefined

/**
 * Returns the function that finds the chain which continues a backup of `cloud`.
 *
 * A backup fits every chain of its era that has the log from its position on, and belongs to the newest of them. So a
 * deposed leader's backup serves the live chain, and keeps no dead one. A backup without a link, such as that of a
 * leader that does not ship, must lie within the chain.
 */
const chainFinder = (ranked: ReadonlyArray<RankedChain>) => {
  const links = new Map(ranked.flatMap((chain) => chain.links.map(({ backup }) => [backup, chain])))
  return ({ name, position }: StoredBackup) => {
    const linked = links.get(name)
    return ranked.find((chain) => {
      const { era, hours, last, start } = chain
      if (chain === linked) return true
      if (position === undefined || last === undefined || !isAtOrBefore(start, position))
        return false
      if (linked === undefined) return isAtOrBefore(position, last.to)
      return era === linked.era && hours[0]! <= hourOf(position.time)
    })
  }
}

/** The backups that belong to a chain, verified or not. */
export const backupsOf = ({ backups, chains }: LogArchive, { cloud, name }: ListedChain) => {
  const chainOf = chainFinder(LiveChain.rank(chains, cloud))
  return backups.filter((backup) => backup.cloud === cloud && chainOf(backup)?.name === name)
}

/** All backups, the newest first: by `lineage`, era and position (BK18). */
export const backupsInHistory = (archive: LogArchive): ReadonlyArray<StoredBackup> => {
  if (archive.chains.length === 0) return archive.backups
  const sorted = inHistory(archive.backups, lineage(archive))
  return [...new Set(sorted.map(({ cloud }) => cloud))].flatMap((cloud) => {
    const ranked = LiveChain.rank(archive.chains, cloud)
    const chainOf = chainFinder(ranked)
    const before = ({ atMs, position }: StoredBackup) =>
      ranked.find(({ start }) => start.time <= (position?.time ?? atMs))
    return sorted
      .filter((backup) => backup.cloud === cloud)
      .map((backup) => ({ backup, era: (chainOf(backup) ?? before(backup))?.era ?? 0 }))
      .toSorted((a, b) => b.era - a.era)
      .map(({ backup }) => backup)
  })
}

/** The backups from which a replay of the chain can start, the newest first. */
export const basesOf = (archive: LogArchive, chain: ListedChain) =>
  backupsOf(archive, chain).filter(isBase)

/** Where a replay from `base` stops before the end of its chain. */
export const holeAfter = ({ holes }: ListedChain, base: Base) =>
  holes?.find(({ index }) => index >= base.position.index)

/** A backup without a link is `scheduled`. */
export const kindOf = ({ chains }: Pick<LogArchive, "chains">, { name }: StoredBackup) =>
  chains.flatMap(({ links }) => links).find(({ backup }) => backup === name)?.kind ?? "scheduled"

/**
 * The clouds whose history counts, the latest first. A cloud that has never owned the storage is left out if its
 * original has answered it, or has shipped a segment since it began: it is a clone, or a restore drill.
 */
export const lineage = (archive: LogArchive): ReadonlyArray<string> => {
  const { backups, chains, ownership } = archive
  const hasOwned = (cloud: string) =>
    ownership === undefined ||
    cloud === ownership.owner ||
    backups.some((backup) => backup.cloud === cloud && kindOf(archive, backup) !== "heir")
  const clones = new Set(ownership?.copies.filter((cloud) => !hasOwned(cloud)))
  const firstChains = chains.filter(
    (chain) => chain === chains.findLast(({ cloud }) => cloud === chain.cloud)
  )
  const originals = new Set<string>()
  for (const { cloud, createdMs } of firstChains.toReversed()) {
    const isOutlived = chains.some(
      (other) => originals.has(other.cloud) && (other.last?.modifiedMs ?? 0) > createdMs
    )
    if (isOutlived && !hasOwned(cloud)) clones.add(cloud)
    if (!clones.has(cloud)) originals.add(cloud)
  }
  const heirs = ownership?.heir === undefined ? [] : [ownership.heir.cloud]
  const order = [...heirs, ...succession(ownership)].filter((cloud) => !clones.has(cloud))
  // The record forgets an heir when the next one enters itself, which may not have begun a chain yet.
  let at =
    heirs.length > 0 || ownership === undefined
      ? heirs.filter((cloud) => !clones.has(cloud)).length
      : undefined
  for (const { cloud } of firstChains) {
    if (clones.has(cloud)) continue
    if (!order.includes(cloud) && at !== undefined) order.splice(at, 0, cloud)
    if (order.includes(cloud)) at = order.indexOf(cloud) + 1
  }
  return [...new Set([...order, ...backups.map(({ cloud }) => cloud).filter(hasOwned)])]
}

/** The newest first. Versions are used again after a restore, so the first range that has a moment decides. */
export const ranges = (archive: LogArchive): ReadonlyArray<Range> =>
  lineage(archive).flatMap((cloud) => rangesOf(archive, cloud))

export const rangesOf = (archive: LogArchive, cloud: string): ReadonlyArray<Range> => {
  const own = archive.backups.filter((backup) => backup.cloud === cloud)
  const all = LiveChain.rank(archive.chains, cloud).flatMap((chain): Array<Range> => {
    const bases = basesOf(archive, chain)
    if (bases.length === 0) return []
    const [newest, end = newest] = [bases[0]!.position, chain.last?.to]
    const to = LiveChain.isLater(newest, end) ? newest : end
    return Array.from(new Set(bases.map((base) => holeAfter(chain, base))), (hole) => {
      const before = bases.filter((base) => holeAfter(chain, base) === hole)
      return { cloud, chain, bases: before, from: before.at(-1)!.position, to: hole ?? to }
    })
  })
  for (const base of own.filter(isBase)) {
    const { position } = base
    const has = ({ bases, from, to }: Range) =>
      bases.includes(base) || (isAtOrBefore(from, position) && isAtOrBefore(position, to))
    if (all.some(has)) continue
    const at = all.findIndex(({ to }) => !LiveChain.isLater(to, position))
    all.splice(at < 0 ? all.length : at, 0, {
      cloud,
      chain: undefined,
      bases: [base],
      from: position,
      to: position
    })
  }
  return all
}

/** Whether a chain has a later state than a range of the same cloud. */
export const isAhead = ({ era, last }: RankedChain, { chain, to }: Range): boolean =>
  last !== undefined &&
  (chain === undefined || chain.era === era ? LiveChain.isLater(last.to, to) : era > chain.era)

export const isAtOrBefore = (a: Position, b: Position) => a.index <= b.index && a.time <= b.time

/** The periods between the logged ranges of one cloud, the newest first. `own` is from `rangesOf`. */
export const gaps = (own: ReadonlyArray<Range>) => {
  const chained = own.filter(({ chain }) => chain !== undefined)
  return chained.slice(1).flatMap(({ to }, at) => {
    const { index, time } = chained[at]!.from
    // The log's time may stand still after a clock was set back.
    const isGap = to.time < time || (to.time === time && to.index + 1 < index)
    return isGap ? [{ fromMs: to.time, toMs: time }] : []
  })
}

/**
 * The segments that lead furthest from a backup's position, in order. The first may begin before that position.
 * `segments` are of one chain, in the order of their ends. If the path ends before they do, a segment is missing.
 */
export const pathFrom = (
  base: Position,
  segments: ReadonlyArray<Segment>
): ReadonlyArray<Segment> => {
  const hasBase = ({ from, to }: Segment) => isAtOrBefore(from, base) && isAtOrBefore(base, to)
  const reached = new Map<string, Segment>()
  let last: Segment | undefined
  for (const segment of segments) {
    if (segment.to.index <= Math.max(base.index, segment.from.index)) continue
    if (hasBase(segment) || reached.has(idOf(segment.from)))
      reached.set(idOf(segment.to), (last = segment))
  }
  const path: Array<Segment> = []
  for (; last !== undefined; last = reached.get(idOf(last.from))) path.push(last)
  return path.toReversed()
}
