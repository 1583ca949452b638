/** Finds the range of a log archive that contains a moment, or explains why none does (CB11, CB13). */
import * as LiveChain from "./LiveChain.ts"
import { isAhead, lineage, type LogArchive, type Range, ranges, rangesOf } from "./LogArchive.ts"
import type { Position } from "./StoredBackups.ts"

/** Includes the entry with this version, or every entry whose log time is at most `timeMs`. */
export type Moment = { readonly version: number } | { readonly timeMs: number }

export interface Target {
  readonly range: Range
  readonly moment: Moment
}

/** A moment that can be restored in place of the wanted one. */
export interface Alternative {
  readonly label: string
  readonly range: Range
  readonly index: number
  readonly time: number
}

export interface Refusal {
  readonly issue: string
  readonly alternatives: ReadonlyArray<Alternative>
}

/** Positive if `position` is after the moment. */
export const compare = (position: Position, moment: Moment): number =>
  "version" in moment ? position.index - moment.version : position.time - moment.timeMs

export const alternative = (
  label: string,
  range: Range,
  { index, time }: Position
): Alternative => ({ label, range, index, time })

/** Like `ranges`, followed by those of clones. */
export const allRanges = (archive: LogArchive): ReadonlyArray<Range> =>
  [...new Set([...lineage(archive), ...archive.backups.map(({ cloud }) => cloud)])].flatMap(
    (cloud) => rangesOf(archive, cloud)
  )

/** A cloud uses versions again if its disk is set back. */
const diverges = (a: Range, b: Range) =>
  a.cloud !== b.cloud ||
  [[a, b] as const, [b, a] as const].some(
    ([{ chain, to }, { chain: next, from }]) =>
      (to.time < from.time && to.index >= from.index) ||
      (chain?.isAbandoned === true && chain.era < (next?.era ?? 0))
  )

const branchOf = ({ chain, cloud, from }: Range) => `${cloud}.${chain?.number ?? from.time}`

/** The name of a range's history, within which a version has one meaning. */
export const historyOf = (archive: LogArchive, range: Range): string =>
  rangesOf(archive, range.cloud).some((other) => diverges(range, other))
    ? branchOf(range)
    : range.cloud

/** The last range of each history that may have writes which the history of `range` lacks, the newest first (CB27). */
export const otherHistories = (archive: LogArchive, range: Range): ReadonlyArray<Range> => {
  const others = allRanges(archive).filter((other) => diverges(range, other))
  const names = others.map((other) => historyOf(archive, other))
  return others.filter(
    (other, at) => names.indexOf(names[at]!) === at && !continues(archive, range, other)
  )
}

/** Whether only restores without a loss lie between the end of `earlier` and `range`. */
const continues = (archive: LogArchive, range: Range, earlier: Range): boolean => {
  const all = allRanges(archive)
  const first = all.findLast((each) => each.chain?.startContent && !diverges(range, each))?.chain
  if (first === undefined) return false
  return all.some((source) => {
    const { chain, cloud, to } = source
    const end = chain?.last?.to
    // A backup after the last segment may have further writes.
    if (end?.index !== to.index || end.content !== first.startContent) return false
    if (cloud === range.cloud || chain!.number >= Math.min(first.number, range.chain?.number ?? 0))
      return false
    return chain!.name === earlier.chain?.name || continues(archive, source, earlier)
  })
}

/** `abandoned`: the current cloud was set back to a state before the end of the range. */
export const statusOf = (archive: LogArchive, range: Range) => {
  const rank = lineage(archive).indexOf(range.cloud)
  if (rank !== 0) return rank > 0 ? "replaced" : "clone"
  const own = rangesOf(archive, range.cloud)
  const at = own.findIndex(({ bases }) => bases[0]!.name === range.bases[0]!.name)
  return own.slice(0, at).some((newer) => diverges(range, newer)) ? "abandoned" : "current"
}

/** Without a moment, finds the latest one. A time after the end of a history stands for that end. */
export const find = (archive: LogArchive, moment?: Moment, history?: string): Target | Refusal => {
  const all =
    history === undefined
      ? ranges(archive)
      : allRanges(archive).filter((range) => history === range.cloud || history === branchOf(range))
  const [newest] = all
  if (newest === undefined)
    return {
      issue: `the storage has no readable backup${history === undefined ? "" : ` of the history "${history}"`}`,
      alternatives: allRanges(archive).map((range) =>
        alternative("the end of a range", range, range.to)
      )
    }
  const clouds = history === undefined ? lineage(archive) : [newest.cloud]
  if (moment === undefined)
    return (
      refuseBaseless(archive, clouds, newest, Infinity) ?? {
        range: newest,
        moment: { version: newest.to.index }
      }
    )
  const begun = all.filter(({ from }) => compare(from, moment) <= 0)
  const containing = begun.filter(({ to }) => compare(to, moment) >= 0)
  const range = containing[0] ?? begun[0]
  if (range === undefined)
    return {
      issue: "that moment is before the oldest backup in the storage",
      alternatives: [alternative("the earliest moment", all.at(-1)!, all.at(-1)!.from)]
    }
  if (containing.length > 0)
    return [begun[0]!, ...containing].some((other) => diverges(range, other))
      ? ambiguous(archive, [begun[0]!, ...containing])
      : { range, moment }
  const next = all.slice(0, all.indexOf(range)).findLast(({ cloud }) => cloud === range.cloud)
  if (next !== undefined)
    return {
      issue: "that moment is in a gap, for which the storage has no log",
      alternatives: [
        alternative("the last moment before the gap", range, range.to),
        alternative("the first moment after the gap", next, next.from)
      ]
    }
  if ("version" in moment || range.chain === undefined)
    return {
      issue: "the storage has no log up to that moment",
      alternatives: [alternative("the latest moment before it", range, range.to)]
    }
  return refuseBaseless(archive, clouds, range, moment.timeMs) ?? { range, moment }
}

const ambiguous = (archive: LogArchive, candidates: ReadonlyArray<Range>): Refusal => {
  const [newest, ...older] = new Set(candidates.map((range) => historyOf(archive, range)))
  return {
    issue: `that moment may belong to several histories, because a restore begins a new one; add --history ${newest} for the newest, or ${older.map((name) => `--history ${name}`).join(" or ")}`,
    alternatives: []
  }
}

/** The end of `range` is not the state at `timeMs` if a chain whose backup is missing has gone on. */
const refuseBaseless = (
  archive: LogArchive,
  clouds: ReadonlyArray<string>,
  range: Range,
  timeMs: number
): Refusal | undefined => {
  const all = allRanges(archive)
  const later = clouds
    .slice(0, clouds.indexOf(range.cloud) + 1)
    .flatMap((cloud) => LiveChain.rank(archive.chains, cloud))
    .filter((chain) => (chain.cloud === range.cloud ? isAhead(chain, range) : chain.last))
    .find(
      ({ name, start }) =>
        start.time <= timeMs &&
        !all.some(({ chain, from }) => chain?.name === name && from.time <= timeMs)
    )
  return (
    later && {
      issue: `the log continues in log/${later.name}, but the backup that it starts from is unfinished, missing or unreadable`,
      alternatives: [alternative("the last good moment", range, range.to)]
    }
  )
}
