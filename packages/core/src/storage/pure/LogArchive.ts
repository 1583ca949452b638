/**
 * Decides what the backups and the chains of a storage can restore, and which history is the newest (CB5, CB6).
 *
 * Each segment begins exactly where another ends. Two leaders, or a put that seemed to fail, add side branches, so a
 * chain is a tree, and a restore follows one path of it.
 */
import { type Chain, idOf, type Segment } from "./ArchiveKeys.ts"
import { type Ownership, succession } from "./Ownership.ts"
import type { Position, StoredBackup } from "./StoredBackups.ts"

export interface ListedChain extends Chain {
  /** The segment that reaches furthest. */
  readonly last: Segment | undefined
  /** The positions after which a segment is missing, ascending. Undefined unless `Archive.holes` has searched. */
  readonly holes?: ReadonlyArray<Position> | undefined
  /** The hash of the content with which it began. Undefined unless `Archive.withStarts` has found it. */
  readonly startContent?: string | undefined
}

export interface LogArchive {
  readonly ownership: Ownership | undefined
  /** As in `History`. */
  readonly backups: ReadonlyArray<StoredBackup>
  /** In the order of `newestFirst`. */
  readonly chains: ReadonlyArray<ListedChain>
}

export type Base = StoredBackup & { readonly position: Position }

/** Each moment from `from` to `to` can be restored. Without a chain, it is the one moment of a backup. */
export interface Range {
  readonly cloud: string
  readonly chain: ListedChain | undefined
  /** Verified, and the newest first. Never empty. */
  readonly bases: ReadonlyArray<Base>
  readonly from: Position
  readonly to: Position
}

/** If two leaders have each begun a chain, the one that went on is the newer. */
export const newestFirst = (chains: ReadonlyArray<ListedChain>) =>
  chains.toSorted(
    (a, b) => b.number - a.number || (b.last?.to.index ?? 0) - (a.last?.to.index ?? 0)
  )

/** The chain that a leader of `cloud` continues. */
export const currentChain = ({ chains }: Pick<LogArchive, "chains">, cloud: string) =>
  chains.find((chain) => chain.cloud === cloud && chain.last !== undefined)

const isBase = (backup: StoredBackup): backup is Base =>
  backup.isVerified && backup.position !== undefined

/**
 * The backups that were taken during a chain, verified or not. The position decides for one without a link, such as
 * that of a leader that does not ship.
 */
export const backupsOf = ({ backups, chains }: LogArchive, chain: ListedChain) => {
  const linked = new Set(chains.flatMap(({ links }) => links.map(({ backup }) => backup)))
  return backups.filter(({ cloud, name, position }) => {
    if (linked.has(name)) return chain.links.some(({ backup }) => backup === name)
    if (cloud !== chain.cloud || position === undefined || chain.last === undefined) return false
    return isAtOrBefore(chain.start, position) && isAtOrBefore(position, chain.last.to)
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
  const all = archive.chains.flatMap((chain): Array<Range> => {
    const bases = chain.cloud === cloud ? basesOf(archive, chain) : []
    if (bases.length === 0) return []
    const [newest, end = newest] = [bases[0]!.position, chain.last?.to]
    const to = isAtOrBefore(newest, end) || newest.time < end.time ? end : newest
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
    const at = all.findIndex(({ to }) => to.time < position.time || isAtOrBefore(to, position))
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
